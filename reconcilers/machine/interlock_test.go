package machine

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
)

// closingGate reports a restore from its nth check on.
type closingGate struct {
	process *mortal
	nth     int
	// closedAt is how many calls the process had made by then.
	closedAt int
}

func (g *closingGate) Wait(context.Context, string, string) (string, error) {
	synctest.Wait() // A leave that was started earlier has made its call.
	if g.nth--; g.nth > 0 {
		return "", nil
	}
	if g.nth == 0 {
		g.closedAt = len(g.process.calls)
	}
	return restoreText, nil
}

// A restore that begins at any check of the interlock stops the removal there, and frees the lock.
func TestRestoreBeginsAtAnyCheck(t *testing.T) {
	engine := newEngine(t)
	for _, way := range append(slices.Clone(ways), unowned) {
		for nth, closed := 1, true; closed; nth++ {
			synctest.Test(t, func(t *testing.T) {
				p, m := way.world(t, engine), immortal()
				r, gate := p.reconciler(m), &closingGate{process: m, nth: nth}
				r.Gate = gate
				var removal *metav1.Condition
				for began := time.Now(); gate.nth > 0 && !p.gone(types.NamespacedName{Namespace: "default", Name: way.goes}) && time.Since(began) < patience; {
					removal = p.goes(t, r, way.goes)
				}
				if closed = gate.nth <= 0; !closed {
					return
				}
				synctest.Wait()
				says(t, removal, metav1.ConditionTrue, v1alpha1.ReasonRestoreInProgress, restoreText)
				if late := m.calls[gate.closedAt:]; slices.ContainsFunc(late, destructive) || memoryOf(r, types.UID(way.goes)).hold != nil {
					t.Errorf("%s, check %d: the lock is held, or a destructive call is among %q", way.name, nth, late)
				}
			})
		}
	}
}
