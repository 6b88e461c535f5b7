package restore

import (
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
)

// GitOps tools create a deleted operation again, also one that a later restore has rewound.
func TestOperationRunsOnce(t *testing.T) {
	const earlier = "0123456789abcdef"
	w := newWorld(t)
	w.look()
	w.edit(func(m *restore.Marker) { m.Step, m.Done, m.Completed = v1alpha1.StepRejoining, true, []string{earlier} })
	w.look()
	w.echo()
	w.look()
	w.ended()
	var cluster v1alpha1.TalosCluster
	w.must(w.api.Get(t.Context(), client.ObjectKeyFromObject(quay()), &cluster))
	if got := cluster.Status.CompletedOperations; len(got) != 3 || !slices.Contains(got, earlier) {
		t.Errorf("the cluster has %v, want both fingerprints of this operation, and the one from before the rewind", got)
	}

	w.remove(w.op())
	edited := order() // A forced apply recreates an operation for any change of its spec.
	edited.Spec.EtcdRestore.Reason = "edited"
	w.must(w.api.Create(t.Context(), edited))
	w.look()
	if s := w.op().Status; s.Phase != v1alpha1.PhasePaused || !strings.Contains(s.FailureReason, "has already completed") || w.loaded() != nil {
		t.Errorf("the second time it is %s: %s", s.Phase, s.FailureReason)
	}
}
