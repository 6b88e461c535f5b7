package controlplane

import (
	"errors"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/talos"
)

// A TalosCluster stands for one Talos cluster for good: a bundle of another one is refused,
// and so is that of the cluster that another object beside it stands for.
func TestBundleOfAnotherCluster(t *testing.T) {
	own := loaded(t).ClusterID()
	beside := func(namespace, id string) *v1alpha1.TalosCluster {
		other := theCluster()
		other.Namespace, other.Name, other.Status.TalosClusterID = namespace, "pier", id
		return other
	}
	const secret = "Secret default/quay-talos: the secrets bundle is unusable: it belongs to a different Talos cluster ("
	for _, c := range []struct {
		name, pinned string
		beside       client.Object
		want         string
	}{
		{"not known yet", "", beside("default", "another"), ""},
		{"the same", own, beside("default", own), ""},
		{"another", "another", beside("default", ""), secret + own + "), but TalosCluster quay manages another; put the original secrets bundle back, or create a separate TalosCluster for the other cluster"},
		{"that of an object beside it", "", beside("default", own), secret + own + "), which TalosCluster pier already manages; use that TalosCluster, or delete it first"},
		{"that of an object elsewhere", "", beside("other", own), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := theCluster()
			cluster.Status.TalosClusterID = c.pinned
			server := apiServer(t, nil, cluster, c.beside, theSecret("1", map[string][]byte{"bundle": realBundle(t)}))
			b, err := New(server, talos.Timeouts{}).Bundle(t.Context(), cluster)
			switch {
			case c.want == "" && (err != nil || b == nil):
				t.Errorf("got %v", err)
			case c.want != "" && (err == nil || err.Error() != c.want || !errors.Is(err, ErrForeignBundle) || !errors.Is(err, talos.ErrBundle)):
				t.Errorf("got  %v\nwant %s", err, c.want)
			}
		})
	}
}
