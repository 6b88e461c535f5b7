package guard

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Answered reports whether one of the snapshots was begun after the request. One of a clock that
// was ahead does not count. A request in parts is answered only at its last revision.
func Answered(r *v1alpha1.SnapshotRequest, snapshots []v1alpha1.Snapshot, now time.Time) bool {
	return slices.ContainsFunc(snapshots, func(s v1alpha1.Snapshot) bool {
		if r.InParts { // Its name may be a second ahead, because nothing waits for a free one.
			return r.LastRevision > 0 && max(s.Revision, 1) == r.LastRevision && !s.Time.Before(&r.Since) && s.UndoOf == r.UndoOf
		}
		return s.Time.After(r.Since.Time) && !s.Time.After(now) && s.UndoOf == r.UndoOf && !s.InParts
	})
}

// SafetyProgress returns how far a backup is with a safety snapshot in two parts. It is zero until
// the backup has noticed the request.
func SafetyProgress(r *v1alpha1.SnapshotRequest, b *v1alpha1.EtcdBackup) v1alpha1.SafetyStatus {
	if s := b.Status.Safety; s != nil && s.Requested.Equal(&r.Since) {
		return *s
	}
	return v1alpha1.SafetyStatus{}
}

// noticeWithin is the time that a backup has to notice a request. Until then, a failure in its
// status may be that of an earlier attempt.
const noticeWithin = 15 * time.Second

// SnapshotFailure says why a backup has not answered a request. It returns nothing while the
// snapshot is worth waiting for.
func SnapshotFailure(b *v1alpha1.EtcdBackup, waited, deadline time.Duration) string {
	ready := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionReady)
	switch {
	case waited >= noticeWithin && !IsTakingSnapshot(b) && ready != nil && ready.Status == metav1.ConditionFalse &&
		ready.Reason != v1alpha1.ReasonNoSnapshot && ready.Reason != v1alpha1.ReasonNotRecording:
		return fmt.Sprintf("EtcdBackup %s is not ready: %s", b.Name, ready.Message)
	case waited >= deadline && !IsTakingSnapshot(b): // The backup gives up by itself if it makes no progress.
		return fmt.Sprintf("EtcdBackup %s has not produced a verified snapshot within %s.", b.Name, deadline)
	}
	return ""
}

// IsTakingSnapshot reports whether a backup is at work.
func IsTakingSnapshot(b *v1alpha1.EtcdBackup) bool {
	working := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionReconciling)
	return working != nil && working.Reason == v1alpha1.ReasonTakingSnapshot
}
