package membership

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// An intended removal stays in the ledger while any step may still be working towards it.
func TestIntendedRemovalIsWithdrawnOnlyWhenIdle(t *testing.T) {
	for _, tt := range []struct {
		name string
		out  state.Outcome
		want int
	}{
		{"idle", state.Outcome{}, 0},
		{"a step is busy, and has no text", state.Outcome{Activity: state.Activity{InProgress: true}}, 1},
		{"a step has failed", state.Outcome{Failures: []v1alpha1.Problem{{Code: v1alpha1.ErrRemoveMember}}}, 1},
	} {
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Status: v1alpha1.EtcdStatus{ClusterID: "c1"}}
		s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Clock: clocktesting.NewFakePassiveClock(time.Unix(1e9, 0))}
		slot := s.Names.Slots(1)[0]
		s.View = &etcdclient.View{Members: []guard.Member{{ID: 1, Name: slot.Name, PeerURLs: slot.PeerURLs, Started: true, Healthy: true}}}
		e.Status.RemovedMembers, _ = guard.Ledger{}.Intend(etcdclient.FormatID(1), "c1", slot.Name, time.Unix(1, 0))
		tt.out.Status = &e.Status
		r := &Reconciler{State: s, Out: &tt.out, Act: &act.Actor{}}
		if err := r.FinishScaleOperation(t.Context()); err != nil || len(e.Status.RemovedMembers) != tt.want {
			t.Errorf("%s: the ledger is %v, want %d entries (error: %v)", tt.name, e.Status.RemovedMembers, tt.want, err)
		}
	}
}
