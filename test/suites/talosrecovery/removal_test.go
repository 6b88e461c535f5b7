package talosrecovery

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/faketalos"
	"github.com/quorate/quorate/test/harness/restoreworld"
)

// The API server of a node that has left etcd accepts connections and hangs, until its grace period is over.
// The manager's load balancer prefers cp-1, so the manager loses its lease in the middle of the removal.
func TestRemovalOutlastsAHangingAPIServer(t *testing.T) {
	s := on(t, &shape{"slow API servers", restoreworld.Options{ControlPlanes: 3, Outside: true, Timing: faketalos.Timing{PodGrace: faketalos.TalosTiming.PodGrace}}})
	patch := func(o client.Object, text string) {
		must(t, s.Client.Patch(within(t), o, client.RawPatch(types.MergePatchType, []byte(text))))
	}
	leaving := &v1alpha1.TalosMachine{ObjectMeta: restoreworld.Named("cp-1")}
	patch(&v1alpha1.TalosCluster{ObjectMeta: restoreworld.Named(restoreworld.Cluster)}, `{"spec":{"controlPlane":{"count":1}}}`)
	patch(leaving, fmt.Sprintf(`{"metadata":{"annotations":{%q:"true"}}}`, v1alpha1.AnnotationAllowDelete))
	must(t, s.Client.Delete(within(t), leaving))
	s.gone(t, leaving)
	if calls := s.Calls("EtcdLeaveCluster", "EtcdRemoveMemberByID"); len(calls) != 1 {
		t.Errorf("want the member to be removed once, got %+v", calls)
	}
}
