package restore

import (
	"context"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// status writes the status, the events and the metadata of one TalosOperation.
type status struct {
	cycle.Frame[*v1alpha1.TalosOperation]
	op  *v1alpha1.TalosOperation
	log logr.Logger
}

// writeStatus is WriteStatus for the generation that this reconcile has read.
func (s *status) writeStatus(ctx context.Context) error {
	s.op.Status.ObservedGeneration = s.op.Generation
	return s.WriteStatus(ctx)
}

// endCycle writes the status and ends the reconcile. The next one is due after again.
func (s *status) endCycle(ctx context.Context, again time.Duration) error {
	s.Again = again
	if err := s.writeStatus(ctx); err != nil {
		return err
	}
	return cycle.ErrOver
}

// setProgress writes into the status what is being done or waited for.
func (s *status) setProgress(reason, message string) {
	s.restoring().Message = conditions.Cut(message, conditions.MaxMessage)
	s.Report(v1alpha1.ConditionReady, metav1.ConditionFalse, reason, v1alpha1.Problem{Severity: v1alpha1.SeverityInfo, Cause: message})
	s.SetCondition(v1alpha1.ConditionReconciling, true, reason, message)
	s.RemoveConditions(v1alpha1.ConditionStalled)
}

// setStalled writes into the status what stands in the way.
func (s *status) setStalled(reason string, p v1alpha1.Problem) {
	s.restoring().Message = s.Report(v1alpha1.ConditionReady, metav1.ConditionFalse, reason, p)
	s.Report(v1alpha1.ConditionStalled, metav1.ConditionTrue, reason, p)
	s.RemoveConditions(v1alpha1.ConditionReconciling)
}

// pause stops the operation for good, or until a person has it go on.
func (s *status) pause(ctx context.Context, p v1alpha1.Problem) error {
	s.setStalled(v1alpha1.ReasonRestorePaused, p)
	why := s.restoring().Message
	if s.Stored.Status.Phase != v1alpha1.PhasePaused {
		s.Warn(v1alpha1.ReasonRestorePaused, why)
	}
	s.op.Status.Phase, s.op.Status.FailureReason = v1alpha1.PhasePaused, why
	return s.endCycle(ctx, blocked)
}

// pauseUnchanged pauses before anything was changed. Why comes last, since it may end with the
// command that does it all the same.
func (s *status) pauseUnchanged(ctx context.Context, why string) error {
	const cause = "Nothing was changed. Fix the following problem, then delete this operation and request the restore again."
	return s.pause(ctx, conditions.Quote(cause, why))
}

// progressWriter writes what is being prepared into the status. That it cannot be written stops
// nothing.
func (s *status) progressWriter(ctx context.Context) func(string) {
	return func(what string) {
		s.setProgress(v1alpha1.ReasonPreparing, "Nothing has been changed yet: "+what+".")
		if err := s.writeStatus(ctx); err != nil {
			s.log.Info("failed to update the status", "why", err.Error())
		}
	}
}

func (s *status) restoring() *v1alpha1.EtcdRestoreStatus {
	if s.op.Status.EtcdRestore == nil {
		s.op.Status.EtcdRestore = &v1alpha1.EtcdRestoreStatus{}
	}
	return s.op.Status.EtcdRestore
}

// copyMarker makes the status agree with the marker, which a rewind does not touch.
func (s *status) copyMarker(m *restore.Marker) {
	r := s.restoring()
	s.op.Status.Phase, s.op.Status.FailureReason = v1alpha1.PhaseRunning, ""
	r.Step, r.Target, r.ReconcileRequest = m.Step, m.Target, m.ReconcileRequest
	r.SnapshotTime, r.RequestedAt = stamp(m.Snapshot.Time), stamp(m.RequestedAt)
	// A node that had data of the old etcd was wiped again.
	for _, n := range m.Nodes {
		if n.StaleWipeAt == nil {
			continue
		}
		at := "The node had stale etcd data and was wiped again at " + conditions.Time(*n.StaleWipeAt) + "."
		s.SetCondition(v1alpha1.ConditionStaleWipeSentPrefix+n.Machine, true, v1alpha1.ReasonStaleData, at)
	}
}

// warnOnce sends an event unless the status has its reason already.
func (s *status) warnOnce(reason, text string) {
	before := s.Condition(v1alpha1.ConditionDeletion)
	if before == nil || before.Reason != reason {
		s.Warn(reason, text)
	}
	s.SetCondition(v1alpha1.ConditionDeletion, false, reason, text)
}

// removeFinalizer lets the operation be deleted.
func (s *status) removeFinalizer(ctx context.Context) error {
	return s.RemoveFinalizer(ctx, v1alpha1.FinalizerEtcdRestore)
}

// stayHeld waits for a person.
func (s *status) stayHeld(ctx context.Context) error {
	text := gate.HeldText("TalosOperation", s.op)
	s.SetCondition(v1alpha1.ConditionReady, false, v1alpha1.ReasonHeldByRestore, text)
	s.SetCondition(v1alpha1.ConditionStalled, true, v1alpha1.ReasonHeldByRestore, text)
	s.RemoveConditions(v1alpha1.ConditionReconciling)
	return s.endCycle(ctx, 0)
}

// release restarts an operation that a person has released. Its status dates from the snapshot.
func (s *status) release(ctx context.Context) error {
	s.op.Status.Phase, s.op.Status.FailureReason, s.op.Status.EtcdRestore = v1alpha1.PhasePending, "", nil
	s.RemoveConditions(v1alpha1.ConditionStalled)
	s.Inform(v1alpha1.ReasonReleased, "A user released this operation.")
	if err := s.writeStatus(ctx); err != nil {
		return err
	}
	return s.unannotate(ctx)
}

// unannotate removes the annotations that held the operation and that released it.
func (s *status) unannotate(ctx context.Context) error {
	s.Again = soonest
	return s.Patch(ctx, func(o *v1alpha1.TalosOperation) {
		delete(o.Annotations, v1alpha1.AnnotationRelease)
		delete(o.Annotations, v1alpha1.AnnotationHeldByRestore)
		delete(o.Annotations, v1alpha1.AnnotationResumes) // Whoever released it has the verb override.
	})
}

func stamp(t time.Time) *metav1.Time {
	if t.IsZero() {
		return nil
	}
	out := metav1.NewTime(t)
	return &out
}
