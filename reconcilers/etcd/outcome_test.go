package etcd

import (
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Members that catch up or elect a leader cause no Kubernetes event, so only the requeue
// makes the controller notice them soon.
func TestOutcomeRequeuesWhileWorkIsInProgress(t *testing.T) {
	for _, tt := range []struct {
		name, doing string
		ready       bool
		want        time.Duration
	}{
		{"ready", "", true, 0},
		{"not ready", "", false, busy},
		{"a step is waiting", "Waiting for a learner to catch up.", true, busy},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newDestroyedObjects().cycle(&Reconciler{})
			c.etcd.Status.LastOperation = &v1alpha1.LastOperation{}
			c.SetCondition(v1alpha1.ConditionReady, tt.ready, "Test", "")
			c.doing = tt.doing
			c.outcome()
			if c.Again != tt.want {
				t.Errorf("requeued after %s, want %s", c.Again, tt.want)
			}
		})
	}
}
