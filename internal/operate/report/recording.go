package report

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Recording is what a continuous backup can restore.
type Recording struct {
	State   State
	Message string
	// Until is when the store last had every change, and Verified when a replay was last checked. Both may be nil.
	Until, Verified *metav1.Time
	Ranges          []Range
	// Older is the number of ranges that are not listed.
	Older int
}

// Range is a period of recorded changes.
type Range struct {
	v1alpha1.RestorableRange
	// GapSince is the end of the range before this one, if there is one.
	GapSince *metav1.Time
}

// RecordingOf lists at most limit ranges. It returns nil if the backup neither records nor has recorded changes.
func RecordingOf(b v1alpha1.Backup, limit int) *Recording {
	status, wanted := b.BackupStatus(), b.BackupSpec().Continuous != nil
	if !wanted && status.Continuous == nil {
		return nil
	}
	recorded := cmp.Or(status.Continuous, &v1alpha1.ContinuousStatus{})
	r := &Recording{Until: recorded.RecordedUntil, Verified: recorded.Verified, Older: max(0, len(recorded.Ranges)-limit)}
	switch c := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionRecording); {
	case !wanted:
		r.State, r.Message = State{Off, "Not recording"}, "spec.continuous is not set."
	case c == nil:
		r.State = State{Busy, "Starting to record"}
	case c.Status != metav1.ConditionTrue:
		r.State, r.Message = State{Warn, "Not recording"}, c.Message
		if c.Reason == v1alpha1.ReasonHibernated || c.Reason == v1alpha1.ReasonRestoreInProgress {
			r.State.Severity = Off
		}
	case r.Until != nil &&
		Now().Sub(r.Until.Time) > cmp.Or(b.BackupSpec().Continuous.Interval.Duration, v1alpha1.DefaultContinuousInterval)+behindAfter:
		// The condition stays True if no manager runs.
		r.State, r.Message = recordingBehind, "Recent changes have not reached the object store."
	default:
		r.State = State{Good, "Recording"}
	}
	for i, span := range recorded.Ranges[:len(recorded.Ranges)-r.Older] {
		if r.Ranges = append(r.Ranges, Range{RestorableRange: span}); i+1 < len(recorded.Ranges) {
			r.Ranges[i].GapSince = &recorded.Ranges[i+1].To
		}
	}
	return r
}

var recordingBehind = State{Warn, "Recording is behind"}

// behindAfter is how much later than its interval an upload may be reported.
const behindAfter = 5 * time.Minute
