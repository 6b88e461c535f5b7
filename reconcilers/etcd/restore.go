package etcd

import (
	"context"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Gate holds up what cannot be undone while a restore is on its way.
type Gate cycle.Gate

// wait is what a cycle left undone, and why.
type wait struct{ reason, text string }

// untouched tells whether what cannot be undone is left undone in this cycle: while a
// restore is on its way, and as long as the Etcd is held by one. Each step asks before
// it removes a member, moves leadership, or deletes or lowers anything; all else goes
// on.
func (c *etcdCycle) untouched(ctx context.Context) (bool, error) {
	w := wait{v1alpha1.ReasonHeldByRestore, gate.HeldText("Etcd", c.etcd)}
	if w.text == "" && c.Gate != nil {
		why, err := c.Gate.Wait(ctx, c.etcd.Namespace, "")
		if err != nil {
			return true, err
		}
		w = wait{v1alpha1.ReasonRestoreInProgress, why}
	}
	if w.text == "" {
		return false, nil
	}
	c.waiting, c.doing = w, w.text
	c.AgainWithin(blocked)
	return true, nil
}

// sayWaiting sets the condition that goes with what was left undone: a restore ends by
// itself, and what it holds waits for a person.
func (c *etcdCycle) sayWaiting() {
	set, drop := v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled
	if c.waiting.reason == v1alpha1.ReasonHeldByRestore || c.waiting.reason == v1alpha1.ReasonDeadlineExceeded {
		set, drop = drop, set
	}
	c.RemoveConditions(drop)
	c.SetCondition(set, true, c.waiting.reason, c.waiting.text)
}
