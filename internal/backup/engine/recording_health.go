package engine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

const (
	// lateAfter is how far beyond two intervals a recording may be behind, so that an election changes no condition.
	lateAfter = 15 * time.Second
	// ClusterStart is how long the pods of a stopped cluster may take to serve again.
	ClusterStart = 2 * time.Minute
	// ReasonStarting is a reason of the condition Recording that is no failure.
	ReasonStarting = "Starting"
)

// recordingState is all that decisions about a recording need.
type recordingState struct {
	recorder.State
	interval time.Duration
	// quota is the cluster's, in bytes, and key the fingerprint of the current key.
	quota int64
	key   string
	// held is why nothing is recorded, or the zero value.
	held Problem
	// isClusterDown is set if the last cycle has found no member that serves.
	isClusterDown bool
	// survey is nil until the store was listed.
	survey *survey
	// startingUntil is when a new recorder that has stored nothing becomes late.
	startingUntil time.Time
	// isClosed is set while no recorder runs, once the store has every time that was listed.
	isClosed bool
	// isFinal is set once the store was listed after the recording was held.
	isFinal bool
	// leasesSaved is the highest revision of the snapshots that were taken for the recorder's cluster.
	leasesSaved int64
	// suspect is the newest snapshot at the time of a failed verification.
	suspect string
	// mismatch is the last second in which a snapshot may have been requested from a member with wrong data, or zero.
	mismatch time.Time
	// note describes the last gap or damage.
	note string
	// snapshotCommand and names are those of the settings.
	snapshotCommand string
	names           backup.Names
	// baseAt is the earliest time of another snapshot for the recording.
	baseAt time.Time
	// isBaseWithheld is set while that snapshot waits for the Etcd's request to end.
	isBaseWithheld bool
	// snapshotFailed is set while the last attempt to take one has failed.
	snapshotFailed bool
}

// survey is what a listing of the store showed. It is small, unlike the listing. It is replaced and never changed.
type survey struct {
	at       time.Time
	ranges   []changes.Range
	segments int
	// seen is the recorder's state before the listing. It is complete if the store had every change by then.
	seen     recorder.State
	complete bool
	// base is the newest snapshot that the recorder's chain can be replayed on, or nil.
	base *snapshot.Meta
	// replay is the size of the chain after base, in bytes.
	replay         int64
	replaySegments int
	// isGrowing is set if the newest range is the recorder's.
	isGrowing bool
	// returnsAt is the revision from which a snapshot could show that the cluster has a predecessor's data after all, or 0.
	returnsAt int64
}

func (s *survey) withoutRecorder() *survey {
	if s == nil {
		return nil
	}
	return &survey{ranges: s.ranges, segments: s.segments}
}

// update takes in the recorder's progress. Uploads that simply continue the newest range need no listing.
func (r *recordingState) update(current recorder.State) {
	r.State = current
	continuesRange := r.survey != nil && r.survey.isGrowing && current.Breaks == r.survey.seen.Breaks
	if !continuesRange || !current.Stored.Until.After(r.survey.ranges[0].To) {
		return
	}
	grown := *r.survey
	grown.ranges = slices.Clone(grown.ranges)
	grown.ranges[0].To = current.Stored.Until
	grown.ranges[0].ToRevision = current.Stored.Revision
	r.survey = &grown
}

func (r recordingState) isHeld() bool { return r.held.Reason != "" }

// isSurveyed reports whether the last listing saw the chain that is being recorded.
func (r recordingState) isSurveyed() bool {
	return r.survey != nil && r.survey.seen.Gaps == r.Gaps && r.survey.seen.Source == r.Source
}

// mayBeWrong reports whether a snapshot is not known to be newer than a mismatch. Both times are in whole seconds.
func mayBeWrong(m snapshot.Meta, mismatch time.Time) bool {
	return !mismatch.IsZero() && !m.Time.After(mismatch)
}

// noteSavedLeases counts only the recording's own snapshots, because the retention can delete any other one while
// the window needs its leases. The revision outlasts them, so that their expiry causes no new snapshot.
func (r *recordingState) noteSavedLeases(snapshots []snapshot.Meta, source changes.Source) {
	for _, m := range snapshots {
		isOfSource := m.EtcdUID == source.EtcdUID && m.EtcdClusterID == source.EtcdClusterID
		if isOfSource && m.Kind() == snapshot.KindRecordingBase {
			r.leasesSaved = max(r.leasesSaved, m.Revision)
		}
	}
}

// noteMismatch never goes back in time.
func (r *recordingState) noteMismatch(at time.Time) {
	if at.After(r.mismatch) {
		r.mismatch = at.Truncate(time.Second)
	}
}

// verdict returns the reason and the message of the condition Recording.
func (r recordingState) verdict(now time.Time) Problem {
	problem := r.diagnose(now)
	if r.note == "" {
		return problem
	}
	parts := problem.Described()
	parts.Detail = conditions.Sentences(parts.Detail, r.note)
	return problem.With(parts)
}

func (r recordingState) diagnose(now time.Time) Problem {
	lag := now.Sub(r.Stored.Until)
	isLate := lag > 2*r.interval+lateAfter
	// While the recording is ahead of the clock, the lag cannot show that it has stopped.
	isAhead := lag < -lateAfter
	mayHaveStopped := isLate || isAhead
	need := r.needsSnapshot()
	baseIsDelayed := r.snapshotFailed || r.baseAt.Sub(now) > lateAfter
	accessIsOutdated := (need == authenticationChanged || need == usersChanged) && baseIsDelayed
	switch {
	case r.isHeld():
		return r.held
	case errors.Is(r.UploadError, ErrRestoring):
		return Problem{Reason: v1alpha1.ReasonRestoreInProgress, Text: "Nothing is uploaded until the restore ends."}
	case mayHaveStopped && r.UploadError != nil:
		return diagnoseUpload(r.UploadError, r.names)
	case r.isStarting(now):
		return Problem{Reason: ReasonStarting, Text: "The recording is starting, and waits for etcd."}
	case mayHaveStopped && r.WatchError != nil:
		return diagnoseWatch(r.WatchError, r.names)
	case r.isClusterDown:
		return Problem{Reason: v1alpha1.ReasonWatchFailed, Text: "The recording is waiting for etcd, because no member can be used. " + Retrying}
	case isAhead:
		return Problem{Reason: changes.ReasonClockSetBack}.With(v1alpha1.Problem{
			Cause: "The " + r.names.Process + "'s clock was set back.",
			Risk: "Changes are recorded, and can be restored by revision or as the latest state, " +
				"but not by time until " + conditions.Time(r.Stored.Until) + ".",
			Steps: conditions.Do("Check " + r.names.Clocks),
		})
	case isLate:
		return Problem{Reason: v1alpha1.ReasonWatchFailed, Text: "The recording is waiting for etcd or for the object store. " + Retrying}
	case !r.isSurveyed() || r.survey.base == nil:
		return r.awaitingSnapshot("Changes are recorded, but cannot be restored until Quorate has taken a snapshot.", now)
	case accessIsOutdated:
		return r.awaitingSnapshot("Users, roles or authentication have changed. A restore has those of "+r.survey.base.Name+" until Quorate has taken a snapshot.", now)
	}
	return Problem{Reason: v1alpha1.ReasonRecording, Text: fmt.Sprintf("Every change is recorded, and uploaded every %s.", r.interval)}
}

// isStarting reports whether a new recorder still has time for its first upload, and for the listing that finds it.
func (r recordingState) isStarting(now time.Time) bool {
	hasListedUpload := r.survey != nil && !r.survey.seen.Stored.Until.IsZero()
	return now.Before(r.startingUntil) && !hasListedUpload
}

// timeToStart returns how long a new recorder may store nothing. before is the condition Recording, and may be nil.
// A recording that was failing gets no time, so that a restart of the manager does not hide the failure.
func timeToStart(before *metav1.Condition, interval time.Duration) time.Duration {
	allowedLag := 2*interval + lateAfter
	if before == nil {
		return allowedLag
	}
	switch before.Reason {
	case v1alpha1.ReasonRecording:
		return allowedLag
	case v1alpha1.ReasonHibernated, v1alpha1.ReasonRestoreInProgress, v1alpha1.ReasonEtcdNotRunning, v1alpha1.ReasonClusterNotFound,
		ReasonStarting:
		return allowedLag + ClusterStart
	}
	return 0
}

func (r recordingState) awaitingSnapshot(text string, now time.Time) Problem {
	problem, parts := Problem{Reason: v1alpha1.ReasonAwaitingSnapshot}, v1alpha1.Problem{Cause: text}
	if r.snapshotFailed {
		parts.Detail = "The last attempt failed; the " + r.names.Status + " says why. " + Retrying
		return problem.With(parts)
	}
	if r.baseAt.After(now) {
		parts.Detail = "That waits until " + conditions.Time(r.baseAt) + ", because the recording has needed one recently."
	}
	if r.snapshotCommand != "" {
		parts.Steps = conditions.Run("To take it now, run", r.snapshotCommand)
	}
	return problem.With(parts)
}

func diagnoseWatch(err error, names backup.Names) Problem {
	switch {
	case errors.Is(err, recorder.ErrNoScratch):
		return Problem{Reason: v1alpha1.ReasonRecordingLimit}.Because("Changes are not recorded", err, "Check "+names.Scratch)
	case login.IsDenied(err):
		return Problem{Reason: v1alpha1.ReasonWatchFailed}.With(v1alpha1.Problem{
			Cause: "etcd denies the " + names.Process + " access, so authentication was enabled or changed outside Quorate.",
			Risk:  "Nothing is recorded, and a restore has the users and the authentication of the last snapshot.",
			Steps: conditions.Do("Undo that change, " + names.FixLogin + ". " + Retrying),
		})
	}
	return Problem{Reason: v1alpha1.ReasonWatchFailed}.Because("No member sends its changes", err,
		"Check that the cluster has a quorum, and that the "+names.Process+" can reach etcd's client port", Retrying)
}

func diagnoseUpload(err error, names backup.Names) Problem {
	problem, remedy := Problem{Reason: v1alpha1.ReasonStoreUnreachable}, ""
	for _, f := range storeFailures {
		if errors.Is(err, f.kind) {
			problem.Reason, remedy = f.reason, storeRemedy(f.kind, names)
			break
		}
	}
	return problem.Because("Changes wait in the "+names.Process+"'s scratch space, because they cannot be uploaded", plain(err),
		remedy, Retrying)
}

// IsIdle reports whether a reason of Recording means that there is nothing to record.
func IsIdle(reason string) bool {
	return reason == v1alpha1.ReasonHibernated || reason == v1alpha1.ReasonRestoreInProgress
}

// continuousStatus returns status.continuous with the current ranges. It keeps the listed ones until the store was read.
func (r recordingState) continuousStatus(listed *v1alpha1.ContinuousStatus, isContinuous bool) *v1alpha1.ContinuousStatus {
	status := cmp.Or(listed.DeepCopy(), &v1alpha1.ContinuousStatus{})
	switch {
	case r.survey == nil && isContinuous:
		return status
	case r.survey == nil:
		return listed
	case r.survey.segments == 0 && !isContinuous:
		return nil
	}
	status.Ranges = changes.StatusRanges(r.survey.ranges)
	if len(r.survey.ranges) > 0 {
		status.RecordedUntil = new(metav1.NewTime(r.survey.ranges[0].To.Truncate(time.Second)))
	}
	return status
}
