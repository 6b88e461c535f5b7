package cluster

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/talos"
)

// A node that rejects the call has not passed it to etcd, so the next node is tried. After any
// other error etcd may have acted, and only the next member list can show that.
func TestNextSurvivorAfterARejectedCall(t *testing.T) {
	for failure, want := range map[error][]uint64{talos.ErrDenied: {0xe4}, talos.ErrFailed: nil} {
		w := rejoin(t)
		w.broken["remove cp-1"] = failure
		w.reconcile()
		if !slices.Equal(w.removals, want) {
			t.Errorf("after %q: removals %x, want %x; calls %q", failure, w.removals, want, w.calls)
		}
	}
}

// The interlock is checked once more after the ledger was written.
func TestRestoreBeginsJustBeforeTheRemoval(t *testing.T) {
	w := rejoin(t)
	w.r.Gate = &gates{w: w, why: []string{"", "", restoreText}}
	w.reconcile()
	w.says(v1alpha1.ConditionReconciling, "True RestoreInProgress: "+restoreText)
	if len(w.removals) > 0 || w.ledgerText() != intended {
		t.Errorf("removals %x, ledger %s", w.removals, w.ledgerText())
	}
}
