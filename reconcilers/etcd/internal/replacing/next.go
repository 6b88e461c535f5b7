// Package replacing is the state machine that replaces an Etcd's cluster, for a restore or a quorum
// recovery. It does no I/O. The controller calls Next, takes the action, adds the result to the facts,
// and repeats that until a decision is the last one.
//
//	Pending ──▶ Stopping ──▶ Seeding ──▶ Rejoining ──▶ Completed
//	   │           │  └─── staged data ─────▲
//	   └───────────┴────────────┴──▶ Paused, and the old cluster serves again
//
// One write of the status, which names the new cluster, is the point of no return. Before that write,
// every volume still has the old cluster. After it, no agent starts the old cluster again.
package replacing

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

const (
	// maxRestarts keeps a fault that comes and goes from causing write stops or snapshots without end.
	maxRestarts = 3
	// lostAnswerGrace is how long a write stop waits for an answer that a check had before.
	lostAnswerGrace = 30 * time.Second
)

// Next returns what to do now.
func Next(f *Facts) Decision {
	if f.hasError() {
		return afterError(f)
	}
	d := decide(f)
	if d.IsLast() && !d.KeepsWritesStopped {
		if action, isDue := endWriteStop(f); isDue {
			return Decision{Action: action}
		}
	}
	return d
}

func decide(f *Facts) Decision {
	switch {
	case f.Job == NoJob:
		return cleanUp(f)
	case f.isDone(Commit):
		return waitFor(f.Results[Commit])
	case f.isDone(ReturnToPending):
		return wait(v1alpha1.ReasonPreparing, "Repeating the checks, because the quorum may have changed before the members were stopped.")
	case f.isOverdue():
		return fail(f, fmt.Sprintf("the write stop has reached its deadline of %s", f.WriteStop.Limit), Remedy{WriteStop: 2 * f.WriteStop.Limit})
	case f.Step == "" && f.Restarts >= maxRestarts:
		return fail(f, fmt.Sprintf("it has started over %d times just before the members would have stopped. Check the Etcd's events and status", f.Restarts), Remedy{})
	case f.IsInterrupted:
		return interrupted(f)
	case f.Step == "":
		return prepare(f)
	case f.Step == v1alpha1.RecoveryRejoining:
		return rejoin(f)
	}
	d := replace(f)
	d.KeepsWritesStopped = true
	return d
}

// afterError takes no further step, because the facts may be wrong. But a status that cannot be written must not
// keep the writes stopped. Resuming them is safe, because a safety snapshot counts only while they are seen to be stopped.
func afterError(f *Facts) Decision {
	hasEnded := f.Job == NoJob && f.isDone(FindJob)
	isEnding := f.hasRun(WithdrawRequest) || f.hasRun(Pause) || f.IsInterrupted
	mayResume := f.isOverdue() || hasEnded || isEnding && !f.isReplacing()
	switch {
	case f.isOverdue() && f.isReplacing() && !f.hasRun(Commit) && !f.hasRun(StartOldMembers):
		return Decision{Action: StartOldMembers}
	case mayResume && f.Writes == WritesRejected && !f.hasRun(ResumeWrites):
		return Decision{Action: ResumeWrites}
	}
	return Decision{KeepsWritesStopped: !mayResume}
}

// endWriteStop returns the next action that undoes a write stop.
func endWriteStop(f *Facts) (_ Action, isDue bool) {
	switch request := f.Safety.Request; {
	case f.Writes == WritesUnknown:
	case request != NoRequest && request != FirstPart: // Only a first part stays valid while clients write.
		return WithdrawRequest, true
	case f.Writes == WritesRejected:
		return ResumeWrites, !f.hasRun(ResumeWrites)
	case f.WriteStop.HasDeadline && f.Step == "":
		// A call that has timed out may still stop the writes.
		return ClearDeadline, !f.hasRun(StopWrites)
	}
	return Idle, false
}

// cleanUp follows the end of a job. The members start with the cluster in status.clusterID.
func cleanUp(f *Facts) Decision {
	switch {
	case f.isReplacing() && !f.hasRun(StartOldMembers):
		return Decision{Action: StartOldMembers}
	case f.Step != "":
		return Decision{Action: ClearRecovery}
	}
	return Decision{}
}

// interrupted pauses a refused operation that has not stopped the members. It would otherwise start by
// itself, perhaps days later, and replace all writes since.
func interrupted(f *Facts) Decision {
	hasStoppedNothing := f.Step == "" || f.isReplacing() && !f.IsScaledDown
	if f.IsRefused && f.Job != RestoreFrom && hasStoppedNothing {
		return Decision{Action: Pause, Text: f.Refusal}
	}
	return Decision{KeepsWritesStopped: f.isReplacing()}
}

// prepare does all that can be done while the members run. The safety snapshot comes last, because it stops the writes.
func prepare(f *Facts) Decision {
	if f.Job == RestoreFrom {
		if d, isDone := require(f, Admit); !isDone {
			return d
		}
		return Decision{Action: RecordSeeding}
	}
	if d, isDone := require(f, preparations(f)...); !isDone {
		d.KeepsWritesStopped = hasJustLostAnAnswer(f)
		return d
	}
	if lacksTime(f, 0) {
		return failForTime(f, 0)
	}
	if f.WithUndo {
		if d, isSaved := saveCurrentData(f); !isSaved {
			return d
		}
	}
	if needsDeadline(f) {
		return Decision{Action: RecordDeadline}
	}
	return Decision{Action: RecordStopping}
}

// hasJustLostAnAnswer reports whether a write stop is worth keeping although a check could not be repeated.
func hasJustLostAnAnswer(f *Facts) bool {
	isRecent := func(a Action) bool {
		return f.Results[a].Verdict == Stalled && f.Results[a].StalledFor < lostAnswerGrace
	}
	return f.Writes == WritesRejected && f.WriteStop.HasDeadline && (isRecent(CheckNodes) || isRecent(CheckRoom))
}

// preparations lists what must be done before the writes stop. Stopping a cluster that does not serve
// costs nothing, so the checks that only protect availability are left out then.
func preparations(f *Facts) []Action {
	if f.Job == RecoverQuorum {
		return []Action{Admit, CheckInterlock, CheckSuccessors, CheckRoom}
	}
	actions := []Action{Admit, CheckInterlock, BuildTarget}
	if f.Staging == StagingInProgress { // The checks have passed before the staging, and are repeated after it.
		actions = append(actions, Stage)
	}
	actions = append(actions, VerifySnapshot)
	if f.IsServing {
		actions = append(actions, CheckNodes)
	}
	actions = append(actions, CheckSuccessors, Stage)
	if f.Staging != StagingComplete {
		actions = append(actions, CheckRoom)
		if f.IsServing {
			actions = append(actions, CheckStore)
		}
	}
	return actions
}

// needsDeadline reports whether the clock of a write stop has yet to be started. If etcd accepts writes, a
// deadline from an earlier reconcile belongs to a write stop that has ended or never began.
func needsDeadline(f *Facts) bool {
	return f.IsServing && !f.hasRun(RecordDeadline) && (!f.WriteStop.HasDeadline || f.Writes == WritesAccepted)
}

// lacksTime reports whether stopping the members of a serving cluster would probably end at the deadline.
// snapshot is how long a safety snapshot would take first.
func lacksTime(f *Facts, snapshot time.Duration) bool {
	left := f.WriteStop.Limit
	if f.Writes != WritesAccepted || f.Step != "" {
		left -= f.WriteStop.Elapsed
	}
	return f.IsServing && left < snapshot+f.WriteStop.Needed
}

func failForTime(f *Facts, snapshot time.Duration) Decision {
	limit, needed := f.WriteStop.Limit, f.WriteStop.Needed
	cause := fmt.Sprintf("the write stop would exceed its deadline of %s, because replacing the cluster takes about %s after the members have stopped", limit, needed)
	if snapshot > 0 {
		cause += fmt.Sprintf(", and a whole safety snapshot about %s before that. %s", snapshot.Round(time.Second), f.Safety.Why)
	}
	return fail(f, cause, Remedy{WriteStop: (2 * max(limit, snapshot+needed)).Round(time.Minute)})
}

// replace stops the members, and builds and commits the new cluster.
func replace(f *Facts) Decision {
	if d, isDone := require(f, KeepVolumes, CheckInterlock); !isDone {
		return d
	}
	if f.Job != RestoreFrom && !f.IsScaledDown && !f.hasRun(RecordStopping) && !f.hasRun(StopMembers) {
		if d, mayStop := recheck(f); !mayStop {
			return d
		}
	}
	next := AwaitVolume
	if f.Staging == StagingComplete {
		next = ConfirmStaged
	}
	if d, isDone := require(f, StopMembers, next); !isDone {
		return d
	}
	if f.Staging != StagingComplete {
		if f.Step == v1alpha1.RecoveryStopping {
			return Decision{Action: RecordSeeding}
		}
		if d, isDone := require(f, BuildTarget, Seed); !isDone {
			return d
		}
	}
	d, _ := require(f, Commit) // Once it is done, decide does not come here.
	return d
}

// recheck is for members that still run, although an earlier reconcile has decided to stop them. Anything may have happened since.
func recheck(f *Facts) (_ Decision, mayStop bool) {
	// The operation was prepared for a cluster that did not serve. Releases without staging recorded no deadline in any case.
	wasNotServing := !f.WriteStop.HasDeadline && f.Writes != WritesRejected && f.Staging != StagingNotStarted
	switch {
	case f.Job == RecoverQuorum && f.IsServing, wasNotServing && (f.IsServing || f.WithUndo):
		return Decision{Action: ReturnToPending}, false
	case f.WithUndo && f.Writes == WritesAccepted:
		return fail(f, "no member was stopped, because etcd accepts writes that the safety snapshot lacks", Remedy{}), false
	case f.WithUndo && f.Writes == WritesUnknown && !f.WriteStop.HasDeadline:
		return Decision{Action: ReturnToPending}, false
	case f.WithUndo && f.Writes == WritesUnknown:
		return wait(v1alpha1.ReasonRestoreInProgress, awaitingMemberList), false
	case f.IsServing && !f.WriteStop.HasDeadline:
		return Decision{Action: RecordDeadline}, false
	case lacksTime(f, 0):
		return failForTime(f, 0), false
	case f.Results[CheckSuccessors].Verdict == Stalled: // Waiting for a person would keep the writes stopped.
		return fail(f, "no member was stopped, because "+f.Results[CheckSuccessors].Cause, Remedy{}), false
	case f.IsServing:
		return require(f, CheckNodes, CheckSuccessors)
	}
	return require(f, CheckSuccessors)
}

// rejoin only reports. Later steps of the reconcile start the members.
func rejoin(f *Facts) Decision {
	if d, isDone := require(f, AwaitMembers); !isDone {
		return d
	}
	return Decision{Action: Complete, Text: f.Results[AwaitMembers].Text}
}

// require decides about the first of the actions that is not done.
func require(f *Facts, actions ...Action) (_ Decision, isDone bool) {
	for _, a := range actions {
		switch r := &f.Results[a]; {
		case r.Verdict == Done:
		case r.Verdict == NotRun:
			return Decision{Action: a}, false
		case r.Verdict == Working, r.Verdict == Stalled && r.StalledFor < f.ProgressDeadline:
			return waitFor(*r), false
		case a == Admit && f.Job != RestoreFrom: // A refusal consists of whole sentences.
			return Decision{Action: Pause, Text: r.Cause, Remedy: r.Remedy}, false
		default:
			return fail(f, r.Cause, r.Remedy), false
		}
	}
	return Decision{}, true
}

func wait(reason, text string) Decision { return Decision{Action: Wait, Reason: reason, Text: text} }

func waitFor(r Result) Decision { return wait(r.Reason, r.Text) }

// fail ends an operation at once, so that it cannot start by itself in a later outage.
func fail(f *Facts, cause string, remedy Remedy) Decision {
	cause = strings.TrimSuffix(cause, ".")
	switch {
	case f.Job == RestoreFrom && f.hasRun(ReportFailure):
		return Decision{}
	case f.Job == RestoreFrom:
		return Decision{Action: ReportFailure, Text: cause}
	case f.Step == "":
		return Decision{Action: Pause, Text: "The operation cannot start: " + cause, Remedy: remedy}
	}
	return Decision{Action: Pause, Text: "The operation was aborted: " + cause, Remedy: remedy}
}
