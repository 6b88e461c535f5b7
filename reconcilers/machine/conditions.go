package machine

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// told are the reasons of Removal that are events too, when they come.
var told = map[string]string{
	v1alpha1.ReasonRemovalApproved:         corev1.EventTypeNormal,
	v1alpha1.ReasonRemovalRefused:          corev1.EventTypeWarning,
	v1alpha1.ReasonNodeNameUnresolved:      corev1.EventTypeWarning,
	v1alpha1.ReasonEtcdMemberRemovalFailed: corev1.EventTypeWarning,
	v1alpha1.ReasonHeldByRestore:           corev1.EventTypeWarning,
}

// onward says how far the removal has come.
func (c *machineCycle) onward(reason, message string) {
	c.removal(true, reason, message)
	c.SetCondition(v1alpha1.ConditionReconciling, true, reason, message)
	c.RemoveConditions(v1alpha1.ConditionStalled)
}

// stuck says what stands in the removal's way, and ends the cycle.
func (c *machineCycle) stuck(ctx context.Context, reason, message string) error {
	c.removal(false, reason, message)
	c.SetCondition(v1alpha1.ConditionStalled, true, reason, message)
	c.RemoveConditions(v1alpha1.ConditionReconciling)
	c.letGo(ctx)
	return c.over(ctx, blocked)
}

// fail is stuck for want of anybody who removes the member.
func (c *machineCycle) fail(ctx context.Context, message string) error {
	return c.stuck(ctx, v1alpha1.ReasonEtcdMemberRemovalFailed, message)
}

func (c *machineCycle) removal(is bool, reason, message string) {
	before := c.Condition(v1alpha1.ConditionRemoval)
	kind, tell := told[reason]
	if tell && (before == nil || before.Reason != reason) {
		c.Record(kind, reason, message)
	}
	c.SetCondition(v1alpha1.ConditionRemoval, is, reason, message)
}

// reason is how far the removal has come, by the last thing that was said of it.
func (c *machineCycle) reason() string {
	if r := c.Condition(v1alpha1.ConditionRemoval); r != nil {
		return r.Reason
	}
	return ""
}

// over writes what is to be said and ends the cycle; the next is due after a time.
func (c *machineCycle) over(ctx context.Context, again time.Duration) error {
	c.Again = again
	c.echo()
	if err := c.WriteStatus(ctx); err != nil {
		return err
	}
	return cycle.ErrOver
}
