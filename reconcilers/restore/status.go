package restore

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// writeStatus is WriteStatus for the generation that the cycle has read.
func (c *restoreCycle) writeStatus(ctx context.Context) error {
	c.op.Status.ObservedGeneration = c.op.Generation
	return c.WriteStatus(ctx)
}

// rest writes the status and ends the cycle. The next one is due after again.
func (c *restoreCycle) rest(ctx context.Context, again time.Duration) error {
	c.Again = again
	if err := c.writeStatus(ctx); err != nil {
		return err
	}
	return cycle.ErrOver
}

// setProgress writes into the status what is being done or waited for.
func (c *restoreCycle) setProgress(reason, message string) {
	c.restoring().Message = conditions.Cut(message, conditions.MaxMessage)
	c.SetCondition(v1alpha1.ConditionReady, false, reason, message)
	c.SetCondition(v1alpha1.ConditionReconciling, true, reason, message)
	c.RemoveConditions(v1alpha1.ConditionStalled)
}

// setStalled writes into the status what stands in the way.
func (c *restoreCycle) setStalled(reason, message string) {
	c.restoring().Message = conditions.Cut(message, conditions.MaxMessage)
	c.SetCondition(v1alpha1.ConditionReady, false, reason, message)
	c.SetCondition(v1alpha1.ConditionStalled, true, reason, message)
	c.RemoveConditions(v1alpha1.ConditionReconciling)
}

// pause stops the operation for good, or until a person has it go on.
func (c *restoreCycle) pause(ctx context.Context, why string) error {
	if c.Stored.Status.Phase != v1alpha1.PhasePaused {
		c.Warn(v1alpha1.ReasonRestorePaused, why)
	}
	c.op.Status.Phase, c.op.Status.FailureReason = v1alpha1.PhasePaused, conditions.Cut(why, conditions.MaxMessage)
	c.setStalled(v1alpha1.ReasonRestorePaused, why)
	return c.rest(ctx, blocked)
}

func (c *restoreCycle) restoring() *v1alpha1.EtcdRestoreStatus {
	if c.op.Status.EtcdRestore == nil {
		c.op.Status.EtcdRestore = &v1alpha1.EtcdRestoreStatus{}
	}
	return c.op.Status.EtcdRestore
}

// copyMarkerToStatus makes the status agree with the marker, which a rewind does not touch.
func (c *restoreCycle) copyMarkerToStatus() {
	m, s := c.marker, c.restoring()
	c.op.Status.Phase, c.op.Status.FailureReason = v1alpha1.PhaseRunning, ""
	s.Step, s.Target, s.ReconcileRequest = m.Step, m.Target, m.ReconcileRequest
	s.SnapshotTime, s.RequestedAt = stamp(m.Snapshot.Time), stamp(m.RequestedAt)
	c.copyWipesToStatus()
}

// copyWipesToStatus sets a condition for each machine that was wiped again because it had data of
// the old etcd.
func (c *restoreCycle) copyWipesToStatus() {
	for _, n := range c.marker.Nodes {
		if n.StaleWipeAt == nil {
			continue
		}
		at := "It had data of the old etcd and was wiped again at " + clockTime(*n.StaleWipeAt) + "."
		c.SetCondition(v1alpha1.ConditionStaleWipeSentPrefix+n.Machine, true, v1alpha1.ReasonStaleData, at)
	}
}

func stamp(t time.Time) *metav1.Time {
	if t.IsZero() {
		return nil
	}
	out := metav1.NewTime(t)
	return &out
}
