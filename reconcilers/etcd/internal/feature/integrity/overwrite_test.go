package integrity

import (
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func TestSecondOverwriteKeepsTheFirst(t *testing.T) {
	s := healthy()
	find := func(f guard.DataFinding) {
		s.Etcd.Status.Repair = withFinding(s, f)
		s.Clock = clocktesting.NewFakePassiveClock(s.Clock.Now().Add(time.Hour))
	}
	report := func(acknowledged string) string {
		s.Etcd.Annotations = map[string]string{v1alpha1.AnnotationAcknowledgeOverwrite: acknowledged}
		r := Reconciler{State: s, Out: &state.Outcome{Status: &s.Etcd.Status}}
		if err := r.ReportOverwrite(t.Context()); err != nil || len(r.Out.Failures) == 0 {
			return ""
		}
		return r.Out.Failures[0].Message
	}
	for range 2 {
		find(guard.DataFinding{DataVerdict: guard.DataVerdict{Disputed: true}, Groups: [][]uint64{{1}, {2, 3}}})
		find(guard.DataFinding{DataVerdict: guard.DataVerdict{Disputed: true}, Groups: [][]uint64{{1, 2}, {3}}})
		find(guard.DataFinding{DataVerdict: guard.DataVerdict{Identical: true}, Confirmed: []uint64{1, 2, 3}})
	}
	// The command of the first loss must not acknowledge the second.
	got := report("1000003600")
	for _, want := range []string{"first at 2001-09-09T01:46:40Z and last at 2001-09-09T05:46:40Z", "acknowledge-overwrite=1000014400"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
	if got, left := report("1000014400"), s.Etcd.Status.Repair; got != "" || !left.FirstOverwrittenDispute.IsZero() {
		t.Errorf("after the acknowledgement, the error is %q, and the status is %+v", got, left)
	}
}
