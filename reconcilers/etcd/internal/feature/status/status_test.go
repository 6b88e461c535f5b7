package status

import (
	"testing"
	"time"

	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Members that catch up or elect a leader cause no Kubernetes event, so only the requeue
// makes the controller notice them soon.
func TestRequeuesWhileWorkIsInProgress(t *testing.T) {
	for _, tt := range []struct {
		name        string
		busy, ready bool
		want        time.Duration
	}{
		{"ready", false, true, 0},
		{"not ready", false, false, state.RequeueWaiting},
		{"a step is waiting", true, true, state.RequeueWaiting},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e := &v1alpha1.Etcd{Status: v1alpha1.EtcdStatus{LastOperation: &v1alpha1.LastOperation{}}}
			out := &state.Outcome{Frame: cycle.New(e, cycle.Options{Clock: clock.RealClock{}}), Status: &e.Status, Activity: state.Activity{InProgress: tt.busy}}
			out.SetCondition(v1alpha1.ConditionReady, tt.ready, "Test", "")
			(&Reconciler{State: &state.Observed{Etcd: e, Clock: clock.RealClock{}}, Out: out}).setLastOperation()
			if out.Again != tt.want {
				t.Errorf("requeued after %s, want %s", out.Again, tt.want)
			}
		})
	}
}
