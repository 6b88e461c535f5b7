package diagnose

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Four of six voters would remain, but admission also requires a majority of the Etcd's own three.
func TestRestartIsNotAdvisedIfASharedClusterNeedsTheMember(t *testing.T) {
	e := &v1alpha1.Etcd{
		ObjectMeta: metav1.ObjectMeta{Name: "main"},
		Spec:       v1alpha1.EtcdSpec{Replicas: new(int32(3)), Etcd: &v1alpha1.EtcdConfig{}},
	}
	s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, View: &etcdclient.View{}}
	for i := range 6 {
		m := guard.Member{ID: uint64(i + 1), Name: fmt.Sprint("foreign-", i), Started: true, Healthy: true}
		if i < 3 {
			slot := render.Slot(s.Names, i)
			m.Name, m.PeerURLs = slot.Name, slot.PeerURLs
		}
		s.View.Members = append(s.View.Members, m)
	}
	if hold := restartHold(s, 0); hold != "" {
		t.Errorf("got %q while all voters are healthy, want no hold", hold)
	}
	s.View.Members[2].Healthy = false
	if hold := restartHold(s, 0); !strings.Contains(hold, "shared cluster") {
		t.Errorf("got %q while main-2 is down, want a hold that names the shared cluster", hold)
	}
	if hold := restartHold(s, 2); hold != "" {
		t.Errorf("got %q for the member that is down, want no hold", hold)
	}
}
