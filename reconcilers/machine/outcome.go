package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// outcome is what one reconcile reports, and what it leaves for the next one.
type outcome struct {
	cycle.Frame[*v1alpha1.TalosMachine]
	log     logr.Logger
	machine *v1alpha1.TalosMachine
	// memory is nil unless the machine is being deleted.
	memory *memory
}

// memory is what a removal keeps between reconciles. A new process can continue without it.
type memory struct {
	hold      cycle.Hold
	departure *removal.Departure
	// approved is set once this process has reported that all checks passed.
	approved bool
	drained  bool
	// failures counts the consecutive removals through a surviving node that returned an error.
	failures int
}

// eventTypes has the reasons of the condition Removal that are also sent as events.
var eventTypes = map[string]string{
	v1alpha1.ReasonRemovalApproved:         corev1.EventTypeNormal,
	v1alpha1.ReasonRemovalRefused:          corev1.EventTypeWarning,
	v1alpha1.ReasonNodeNameUnresolved:      corev1.EventTypeWarning,
	v1alpha1.ReasonEtcdMemberRemovalFailed: corev1.EventTypeWarning,
	v1alpha1.ReasonHeldByRestore:           corev1.EventTypeWarning,
}

// removalReason returns the last reported reason of the condition Removal.
func (o *outcome) removalReason() string {
	if c := o.Condition(v1alpha1.ConditionRemoval); c != nil {
		return c.Reason
	}
	return ""
}

// setRemoval sets the condition Removal, and with it either Reconciling or Stalled.
func (o *outcome) setRemoval(progressing bool, reason string, p v1alpha1.Problem) {
	if eventType, ok := eventTypes[reason]; ok && o.removalReason() != reason {
		o.Record(eventType, reason, cmp.Or(p.Message, conditions.Describe(p)))
	}
	set, unset := v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling
	if progressing {
		set, unset = unset, set
	}
	o.Report(v1alpha1.ConditionRemoval, conditions.StatusOf(progressing), reason, p)
	o.Report(set, metav1.ConditionTrue, reason, p)
	o.RemoveConditions(unset)
}

// wait reports what the removal waits for, and ends the reconcile. It keeps the lock.
func (o *outcome) wait(ctx context.Context, again time.Duration, reason, message string) error {
	o.setRemoval(true, reason, conditions.Plain(message))
	return o.end(ctx, again)
}

// stall reports what prevents the removal, releases the lock, and ends the reconcile.
func (o *outcome) stall(ctx context.Context, reason string, p v1alpha1.Problem) error {
	o.setRemoval(false, reason, p)
	o.releaseLock(ctx)
	return o.end(ctx, blocked)
}

// fail stalls because the etcd member cannot be removed.
func (o *outcome) fail(ctx context.Context, p v1alpha1.Problem) error {
	return o.stall(ctx, v1alpha1.ReasonEtcdMemberRemovalFailed, p)
}

// errorProblem returns a problem whose detail is an error. Talos' errors end with their remedy.
func errorProblem(cause string, err error) v1alpha1.Problem {
	return v1alpha1.Problem{Cause: cause, Detail: conditions.OneLine(err)}
}

// reportRefusal turns a refused destructive call into conditions. It returns any other error unchanged.
func (o *outcome) reportRefusal(ctx context.Context, err error) error {
	refusal, ok := errors.AsType[*removal.Refusal](err)
	switch {
	case !ok || refusal.Reason == "":
		return err
	case refusal.Reason == v1alpha1.ReasonHeldByRestore:
		return o.stall(ctx, refusal.Reason, conditions.Plain(refusal.Error()))
	case refusal.Reason == v1alpha1.ReasonLockHeld:
		o.memory.hold = nil
		return o.wait(ctx, busy, refusal.Reason, fmt.Sprintf("Waiting to reacquire the cluster's lock: %s.", conditions.OneLine(refusal)))
	}
	o.releaseLock(ctx)
	return o.wait(ctx, blocked, refusal.Reason, refusal.Error())
}

// end is the last write of a reconcile. Only that acknowledges a request to reconcile, so that an
// interrupted reconcile acknowledges none.
func (o *outcome) end(ctx context.Context, again time.Duration) error {
	o.Again = again
	o.machine.Status.ObservedReconcileRequest = conditions.Request(o.machine, v1alpha1.AnnotationReconcileRequested)
	if err := o.WriteStatus(ctx); err != nil {
		return err
	}
	return cycle.ErrOver
}

func (o *outcome) releaseLock(ctx context.Context) {
	if o.memory.hold != nil {
		o.Unlock(ctx, o.memory.hold)
		o.memory.hold = nil
	}
}
