package status

import (
	"testing"

	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func TestOnlyAnAlarmIsCriticalWhileChangesAreHeld(t *testing.T) {
	for want, view := range map[v1alpha1.ProblemSeverity]*etcdclient.View{
		v1alpha1.SeverityCritical: {Alarms: map[uint64][]string{1: {"NOSPACE"}}},
		v1alpha1.SeverityInfo:     {Frozen: true},
	} {
		e := &v1alpha1.Etcd{}
		out := &state.Outcome{Frame: cycle.New(e, cycle.Options{Clock: clock.RealClock{}}), Status: &e.Status, ChangesHeld: true}
		out.Wait.Reason = v1alpha1.ReasonTakingSnapshot
		r := Reconciler{State: &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, View: view}, Out: out}
		if r.setReady(); out.Problems[0].Severity != want {
			t.Errorf("the severity is %s, want %s", out.Problems[0].Severity, want)
		}
	}
}
