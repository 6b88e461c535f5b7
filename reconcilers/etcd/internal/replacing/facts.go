package replacing

import (
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Job is what an EtcdOperation or the Etcd's spec asks for.
type Job uint8

// The jobs. NoJob includes an operation that has ended or was deleted.
const (
	NoJob Job = iota
	Restore
	RecoverQuorum
	RestoreFrom
)

// Writes says whether etcd accepts writes. Only etcd records that, so any manager can end a write stop.
type Writes uint8

// The states of the writes. They are unknown without a linearizable member list.
const (
	WritesUnknown Writes = iota
	WritesAccepted
	WritesRejected
)

// Staging is the state of the data that a restore builds beside the running members.
type Staging uint8

// The states of the staging.
const (
	StagingNotStarted Staging = iota
	StagingInProgress
	StagingComplete
	StagingSkipped
)

// Request is the safety snapshot that status.snapshotRequest asks for.
type Request uint8

const (
	// NoRequest includes the request for a snapshot before another change.
	NoRequest Request = iota
	// VoidRequest belongs to another operation, or writes may have followed it.
	VoidRequest
	// FirstPart is taken while writes continue.
	FirstPart
	// SecondPart has the changes from the first part up to the write stop.
	SecondPart
	// WholeSnapshot begins after the write stop.
	WholeSnapshot
	// SnapshotWithoutQuorum has the data of the member that is furthest ahead.
	SnapshotWithoutQuorum
)

// Answer is what the backup has done about the Request.
type Answer uint8

const (
	// NoAnswer means that the snapshot is still worth waiting for.
	NoAnswer Answer = iota
	// Saved means that the requested snapshot or part is stored and verified.
	Saved
	// PartsFailed means that only a whole snapshot can still be taken.
	PartsFailed
	// BackupFailed means that the backup will not take the snapshot.
	BackupFailed
	// Doubtful means that the snapshot may be of a member that had wrong data, or was behind.
	Doubtful
	// LacksDeletions means that etcd 3.5 has raised NOSPACE during the write stop, and has accepted deletions again.
	LacksDeletions
	// FoundQuorum means that the backup has found the quorum that the controller has not, so writes may have followed.
	FoundQuorum
)

// Safety is the state of the safety snapshot.
type Safety struct {
	Request Request
	// Age is that of the request. It is 0 if another manager has made the request, because the backup has not been at work all that time.
	Age    time.Duration
	Answer Answer
	// Why explains PartsFailed, BackupFailed and Doubtful.
	Why string
	// WasRepeated is set once a snapshot has lacked deletions.
	WasRepeated bool
}

// WriteStop has the clock of the time without writes.
type WriteStop struct {
	// HasDeadline is set once the deadline is recorded. Elapsed is the time since then.
	HasDeadline bool
	Elapsed     time.Duration
	// Limit is how long the write stop may last, and Needed estimates the part of it that follows the members' stop.
	Limit, Needed time.Duration
}

// Facts are all that Next decides on.
type Facts struct {
	Job Job
	// WithUndo is set for a restore with a safety snapshot.
	WithUndo bool
	// Step is that of status.recovery. It is empty while the operation is Pending.
	Step    v1alpha1.RecoveryStep
	Staging Staging
	// IsScaledDown is set if the StatefulSet has no replicas.
	IsScaledDown bool

	Writes Writes
	// IsServing is set if clients may be using the cluster, whether or not the manager reaches it.
	IsServing bool
	// HasNoQuorum is set if nothing but a lost quorum explains why the writes are unknown.
	HasNoQuorum bool
	// UnlistedFor is how long the safety snapshot has been waiting for a member list.
	UnlistedFor time.Duration

	Safety           Safety
	WriteStop        WriteStop
	ProgressDeadline time.Duration
	// Restarts counts how often the operation has ended a write stop or returned to Pending.
	Restarts int

	// IsInterrupted is set if an earlier step of the reconcile keeps the job from continuing.
	IsInterrupted bool
	// IsRefused is set if that will not end soon, and Refusal says why.
	IsRefused bool
	Refusal   string

	// Results has the result of each action of this reconcile. No result outlasts the reconcile, so
	// a check counts only if it has just passed.
	Results [Actions]Result
}

// Verdict is how an action has ended.
type Verdict uint8

const (
	// NotRun is the verdict of an action that this reconcile has not taken.
	NotRun Verdict = iota
	// Done means that the work is complete, or that the check has passed.
	Done
	// Working means that the work continues, within a time limit of its own.
	Working
	// Stalled means that an obstacle may pass by itself. The progress deadline limits the wait.
	Stalled
	// Failed means that a retry would not help.
	Failed
	// Errored means that a call has failed, and may or may not have taken effect. The next reconcile finds out.
	Errored
)

// Result is what an action reports.
type Result struct {
	Verdict Verdict
	// Reason and Text describe a wait. Cause completes the sentence "The operation cannot start:".
	Reason, Text, Cause string
	// StalledFor is how long the action has been Stalled.
	StalledFor time.Duration
	Remedy     Remedy
	// Err is set if the action has Errored.
	Err error
}

// Remedy says how the command in a paused operation's message differs from the one that created the operation.
type Remedy struct {
	// Without has more members to exclude.
	Without []string
	// WriteStop is a longer limit for the write stop, or 0.
	WriteStop time.Duration
	// WithoutUndo skips a safety snapshot that no member can provide.
	WithoutUndo bool
	// AllowOutdated gives up the writes that a backup has and the surviving member lacks.
	AllowOutdated bool
	// PlanOnly is for an operation that should perhaps not be repeated.
	PlanOnly bool
}

func (f *Facts) hasRun(a Action) bool { return f.Results[a].Verdict != NotRun }

func (f *Facts) isDone(a Action) bool { return f.Results[a].Verdict == Done }

func (f *Facts) hasError() bool {
	for a := range Actions {
		if f.Results[a].Verdict == Errored {
			return true
		}
	}
	return false
}

// isReplacing reports whether the job may have stopped members, and has not passed the point of no return.
func (f *Facts) isReplacing() bool { return f.Step != "" && f.Step != v1alpha1.RecoveryRejoining }

// TimeLeft returns the time until the deadline, if there is one and the old cluster can still serve again. It also
// applies after the writes have resumed, so that an operation that could not be paused does not stop them again.
func (f *Facts) TimeLeft() (_ time.Duration, isLimited bool) {
	return f.WriteStop.Limit - f.WriteStop.Elapsed, f.WriteStop.HasDeadline && f.Step != v1alpha1.RecoveryRejoining
}

func (f *Facts) isOverdue() bool {
	left, isLimited := f.TimeLeft()
	return isLimited && left <= 0
}
