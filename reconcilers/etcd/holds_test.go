package etcd

import (
	"context"
	"slices"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

// skippedDuring runs the list of steps and one more, all without their work, and returns those that did not run.
// The step with the given name holds the changes.
func skippedDuring(t *testing.T, holder string) (skipped []string) {
	t.Helper()
	f, ran := (&Reconciler{}).newFeatures(&v1alpha1.Etcd{}), map[string]bool{}
	steps := append(f.steps(), step("a new step", nil))
	for i, s := range steps {
		steps[i].do = func(context.Context) error {
			ran[s.name] = true
			if s.name == holder {
				f.out.HoldChanges(v1alpha1.ReasonTakingSnapshot, v1alpha1.Problem{})
			}
			return nil
		}
	}
	noError(t, f.withHolds(steps).Run(t.Context()))
	for _, s := range steps {
		if !ran[s.name] {
			skipped = append(skipped, s.name)
		}
	}
	return skipped
}

func TestStepsAreHeldUnlessExempt(t *testing.T) {
	for holder, want := range map[string][]string{
		"nobody": nil,
		"replace cluster": {"snapshot before change", "start downgrade", "scale in", "replace deleted volumes", "repair",
			"replace small volumes", "replace large volumes", "a new step"},
		"snapshot before change": {"start downgrade", "scale in", "replace deleted volumes", "repair", "replace small volumes",
			"replace large volumes", "a new step"},
		"hold hibernation": {"replace deleted volumes", "repair", "replace small volumes", "replace large volumes", "a new step"},
	} {
		if got := skippedDuring(t, holder); !slices.Equal(got, want) {
			t.Errorf("a hold by %s skips %q, want %q", holder, got, want)
		}
	}
}
