package restore

import (
	"context"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/internal/epoch"
)

// over has nothing to do; what a finalizer would hold up is over too.
func (c *restoreCycle) over(ctx context.Context) error {
	return c.RemoveFinalizer(ctx, v1alpha1.FinalizerEtcdRestore)
}

// nothing leaves an operation as it is.
func (c *restoreCycle) nothing(context.Context) error { return nil }

// stayHeld waits for a person.
func (c *restoreCycle) stayHeld(ctx context.Context) error {
	text := epoch.HeldText("TalosOperation", c.op)
	c.SetCondition(v1alpha1.ConditionReady, false, v1alpha1.ReasonHeldByRestore, text)
	c.SetCondition(v1alpha1.ConditionStalled, true, v1alpha1.ReasonHeldByRestore, text)
	c.RemoveConditions(v1alpha1.ConditionReconciling)
	return c.rest(ctx, 0)
}

// release has an operation begin anew that a person has let go on: what its status says
// is of another time.
func (c *restoreCycle) release(ctx context.Context) error {
	c.op.Status.Phase, c.op.Status.FailureReason, c.op.Status.EtcdRestore = v1alpha1.PhasePending, "", nil
	c.RemoveConditions(v1alpha1.ConditionStalled)
	c.Inform(v1alpha1.ReasonReleased, "A person has let this operation go on.")
	if err := c.writeStatus(ctx); err != nil {
		return err
	}
	return c.unannotate(ctx)
}

// unannotate removes the annotations that held the operation and that released it.
func (c *restoreCycle) unannotate(ctx context.Context) error {
	c.Again = soonest
	return c.Patch(ctx, func(o *v1alpha1.TalosOperation) {
		delete(o.Annotations, v1alpha1.AnnotationRelease)
		delete(o.Annotations, v1alpha1.AnnotationHeldByRestore)
		delete(o.Annotations, v1alpha1.AnnotationResumes) // Whoever released it has the verb override.
	})
}

func oneLine(err error) string { return conditions.OneLine(err) }
