package backup

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// A recording must be reported while a reconcile spends minutes on a snapshot, and so must the second part of a
// safety snapshot. Each works on its own copy of the backup, and writes only through the backup's statusWriter.

// writeTimeout bounds how long one write keeps the others waiting.
const writeTimeout = 30 * time.Second

// statusWriter runs the status writes of one backup one after the other.
type statusWriter struct{ mu sync.Mutex }

func (w *statusWriter) write(ctx context.Context, write func(context.Context) error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	return write(ctx)
}

// SaveStatus writes the status with the recording's latest state. A report since the backup was read is no conflict.
func (h *host) SaveStatus(ctx context.Context) error {
	return h.state.writer.write(ctx, func(ctx context.Context) error {
		h.reporter().DescribeRecording()
		err := h.frame.WriteStatus(ctx)
		if apierrors.IsConflict(err) && h.skipReports(ctx) {
			return h.frame.WriteStatus(ctx)
		}
		return err
	})
}

// skipReports moves on to the backup's current version, and returns false if more than reports have changed it.
func (h *host) skipReports(ctx context.Context) bool {
	live := emptyLike(h.backup)
	if err := h.reconciler.Live.Get(ctx, client.ObjectKeyFromObject(h.backup), live); err != nil {
		return false
	}
	if !equality.Semantic.DeepEqual(withoutReport(live), withoutReport(h.stored)) {
		return false
	}
	h.stored.SetResourceVersion(live.GetResourceVersion())
	*h.stored.BackupStatus() = *live.BackupStatus()
	// The audit of AdmissionRules owns this condition, and the write would otherwise undo its change.
	own := &h.backup.BackupStatus().Conditions
	meta.RemoveStatusCondition(own, v1alpha1.ConditionRulesViolated)
	if c := meta.FindStatusCondition(live.BackupStatus().Conditions, v1alpha1.ConditionRulesViolated); c != nil {
		*own = append(*own, *c)
	}
	return true
}

// withoutReport returns what a reconcile's decisions depend on.
func withoutReport(b v1alpha1.Backup) []any {
	status := b.BackupStatus().DeepCopy()
	meta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionRecording)
	meta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionRulesViolated)
	status.Problems = nil
	if status.Continuous != nil {
		status.Continuous.Ranges, status.Continuous.RecordedUntil = nil, nil
	}
	if equality.Semantic.DeepEqual(status.Continuous, &v1alpha1.ContinuousStatus{}) {
		status.Continuous = nil
	}
	return []any{b.GetUID(), b.GetGeneration(), b.GetAnnotations(), b.GetDeletionTimestamp(), status}
}
