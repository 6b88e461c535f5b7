package backup

import (
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/store"
)

const (
	// lateAfter is how far beyond two intervals a recording may be behind, so that an election changes no condition.
	lateAfter = 15 * time.Second
	// The pause between two snapshots for a recording doubles from firstBasePause to lastBasePause with each one in basePeriod.
	firstBasePause = 15 * time.Second
	lastBasePause  = 30 * time.Minute
	basePeriod     = 6 * time.Hour
	// maxBases bounds the snapshots that a recording keeps, so that the status can list the scheduled ones.
	maxBases = 200
)

// recordingState is all that decisions about a recording need.
type recordingState struct {
	recorder.State
	interval time.Duration
	// quota is the cluster's, in bytes, and key the fingerprint of the current key.
	quota int64
	key   string
	// held is why nothing is recorded, or the zero value.
	held trouble
	// survey is nil until the store was listed.
	survey *survey
	// suspect is the newest snapshot at the time of a failed verification.
	suspect string
	// mismatch is the last second in which a snapshot may have been requested from a member with wrong data, or zero.
	mismatch time.Time
	// note describes the last gap or damage.
	note string
	// backup is the backup's name, and baseAt the earliest time of another snapshot for the recording.
	backup types.NamespacedName
	baseAt time.Time
}

// survey is what a listing of the store showed. It is small, unlike the listing. It is replaced and never changed.
type survey struct {
	ranges   []changes.Range
	segments int
	// seen is the recorder's state before the listing. It is complete if the store had every change by then.
	seen     recorder.State
	complete bool
	// base is the newest snapshot that the recorder's chain can be replayed on, or nil. replay is the size of that chain.
	base   *snapshot.Meta
	replay int64
	// isGrowing is set if the newest range is the recorder's.
	isGrowing bool
}

func (s *survey) withoutRecorder() *survey {
	if s == nil {
		return nil
	}
	return &survey{ranges: s.ranges, segments: s.segments}
}

// update takes in the recorder's progress. Uploads that simply continue the newest range need no listing.
func (r *recordingState) update(is recorder.State) {
	r.State = is
	if s := r.survey; s != nil && s.isGrowing && is.Breaks == s.seen.Breaks && is.Stored.Until.After(s.ranges[0].To) {
		grown := *s
		grown.ranges = slices.Clone(s.ranges)
		grown.ranges[0].To, grown.ranges[0].ToRevision = is.Stored.Until, is.Stored.Revision
		r.survey = &grown
	}
}

// isSurveyed reports whether the last listing saw the chain that is being recorded.
func (r recordingState) isSurveyed() bool {
	return r.survey != nil && r.survey.seen.Gaps == r.Gaps && r.survey.seen.Source == r.Source
}

// needsSnapshot returns why the recording needs a new snapshot, or "".
func (r recordingState) needsSnapshot() string {
	if !r.isSurveyed() || !r.survey.complete || r.held.reason != "" {
		return ""
	}
	base, growth := r.survey.base, snapshot.ReplayGrowth*(r.survey.replay+r.Bytes-r.survey.seen.Bytes)
	switch {
	case base == nil:
		return "the recorded changes follow no snapshot"
	// If etcd's data was replaced, an older snapshot may have the right revision and the wrong data.
	case base.Time.Before(r.GapFound.Truncate(time.Second)):
		return "the last snapshot is older than a gap"
	case mayBeWrong(*base, r.mismatch):
		return "the last snapshot may be of a member with wrong data"
	case base.Name == r.suspect:
		return "the recorded changes failed their verification"
	case base.KeyFingerprint != r.key:
		return "the encryption key has changed"
	case base.AuthRevision < r.AuthRevision:
		return "users or roles have changed"
	// A new snapshot does not help a database that is nearly full by itself.
	case base.PlainSize+growth > r.quota/10*8 && growth > r.quota/20:
		return "replaying the changes could soon exceed the quota"
	}
	return ""
}

// mayBeWrong reports whether a snapshot is not known to be newer than a mismatch. Both times are in whole seconds.
func mayBeWrong(m snapshot.Meta, mismatch time.Time) bool {
	return !mismatch.IsZero() && !m.Time.After(mismatch)
}

// noteMismatch never goes back in time.
func (r *recordingState) noteMismatch(at time.Time) {
	if at.After(r.mismatch) {
		r.mismatch = at.Truncate(time.Second)
	}
}

// nextBase returns when a recording may have another snapshot. snapshots are sorted newest first.
func nextBase(snapshots []snapshot.Meta, now time.Time) time.Time {
	recent := slices.DeleteFunc(slices.Clone(snapshots), func(m snapshot.Meta) bool {
		return m.Kind() != snapshot.KindRecordingBase || now.Sub(m.Time) > basePeriod
	})
	if len(recent) == 0 {
		return time.Time{}
	}
	return recent[0].Time.Add(min(firstBasePause<<min(len(recent)-1, 10), lastBasePause))
}

// cutoff returns the earliest time that must stay restorable. Without spec.continuous, the changes
// stay for as long as the retention keeps a snapshot before them.
func (c Catalog) cutoff(spec v1alpha1.TalosEtcdBackupSpec, now time.Time) time.Time {
	at, scheduled, bases := now, 0, 0
	if spec.Continuous != nil {
		at = now.Add(-orDefault(spec.Continuous.Window, v1alpha1.DefaultContinuousWindow))
	}
	for _, m := range c.earlier(now) {
		if m.ForRecording {
			if bases++; bases == maxBases && m.Time.After(at) {
				return m.Time
			}
		} else if scheduled++; spec.Continuous == nil && scheduled <= int(spec.Retention) {
			at = m.Time
		}
	}
	if spec.Continuous == nil && scheduled < int(spec.Retention) {
		return time.Time{} // The retention has not deleted anything yet.
	}
	return at
}

func orDefault(d metav1.Duration, otherwise time.Duration) time.Duration {
	if d.Duration <= 0 {
		return otherwise
	}
	return d.Duration
}

// verdict returns the reason and the message of the condition Recording.
func (r recordingState) verdict(now time.Time) trouble {
	t := trouble{reason: v1alpha1.ReasonRecording, text: fmt.Sprintf("Every change is recorded, and uploaded every %s.", r.interval)}
	switch late := now.Sub(r.Stored.Until) > 2*r.interval+lateAfter; {
	case r.held.reason != "":
		t = r.held
	case errors.Is(r.UploadError, errRestoring):
		t = trouble{reason: v1alpha1.ReasonRestoreInProgress, text: "Nothing is uploaded until the restore ends."}
	case late && r.UploadError != nil:
		t = diagnoseUpload(r.UploadError)
	case late && errors.Is(r.WatchError, recorder.ErrNoScratch):
		t = trouble{reason: v1alpha1.ReasonRecordingLimit, text: "Changes are not recorded: " + conditions.Sentence(r.WatchError) +
			" Check the object stores of this namespace's backups, and the manager's disk."}
	case late && r.WatchError != nil:
		t = trouble{reason: v1alpha1.ReasonWatchFailed, text: "No member sends its changes: " + conditions.Cut(conditions.Sentence(r.WatchError), maxLogged) +
			" Check that the cluster has a quorum, and that the manager can reach etcd's client port. " + retrying}
	case late:
		t = trouble{reason: v1alpha1.ReasonWatchFailed, text: "The recording is waiting for etcd or for the object store. " + retrying}
	case !r.isSurveyed() || r.survey.base == nil:
		t = trouble{reason: v1alpha1.ReasonAwaitingSnapshot, text: "Changes are recorded, but cannot be restored until Quorate has taken a snapshot."}
		if r.baseAt.After(now) {
			t.text += " That waits until " + conditions.Time(r.baseAt) + ", because the recording has needed one recently."
		}
		t.text += " To take it now, run " + shell.Command("quorate", "backup", "now", r.backup.Name, "-n", r.backup.Namespace) + "."
	}
	if r.note != "" {
		t.text += " " + r.note
	}
	return t
}

func diagnoseUpload(err error) trouble {
	t, cause, remedy := trouble{reason: v1alpha1.ReasonStoreUnreachable}, err, ""
	if text := store.Cause(err); text != "" {
		cause = errors.New(text)
	}
	for _, f := range storeFailures {
		if errors.Is(err, f.kind) {
			t.reason, remedy = f.reason, f.remedy
			break
		}
	}
	t.text = "Changes wait in the manager's scratch space, because they cannot be uploaded: " + conditions.Sentence(cause) + " " + remedy + retrying
	return t
}

// isIdle reports whether a reason of Recording means that there is nothing to record.
func isIdle(reason string) bool {
	return reason == v1alpha1.ReasonHibernated || reason == v1alpha1.ReasonRestoreInProgress
}

// describe sets the ranges in a status, rounded inwards to seconds. It leaves them alone until the store was listed.
func (r recordingState) describe(status *v1alpha1.ContinuousStatus) {
	if r.survey == nil {
		return
	}
	if status.Ranges = changes.StatusRanges(r.survey.ranges); len(r.survey.ranges) > 0 {
		status.RecordedUntil = new(metav1.NewTime(r.survey.ranges[0].To.Truncate(time.Second)))
	}
}
