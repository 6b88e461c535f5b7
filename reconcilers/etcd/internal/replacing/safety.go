package replacing

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// A safety snapshot has the data that a restore replaces. The backup takes a snapshot while writes
// continue, and records the later changes. etcd then rejects writes until its members stop, because a
// write in between would be acknowledged and then exist nowhere, and the backup saves the last changes.
// If that fails, etcd rejects writes for a whole snapshot.
//
// Two rules make such a snapshot complete after any history. It counts only in a reconcile that sees etcd
// reject writes. And the writes are never stopped while the request of an earlier write stop is stored.

const (
	// WithoutSafetySnapshot ends the message about a safety snapshot that cannot be taken.
	WithoutSafetySnapshot = "To restore without it, pass --without-undo (spec.restore.withoutUndo)"

	takingSafetySnapshot = "Taking a safety snapshot of the current data before the restore."
	awaitingMemberList   = "Waiting for a member list, because etcd may still accept writes that the safety snapshot would lack."

	// lastChangesTimeout bounds the wait for the second part. The backup reports its own failures sooner.
	lastChangesTimeout = 90 * time.Second
	// requestAgainAfter spaces out the snapshots of a backup that keeps finding a quorum. Each one is stored.
	requestAgainAfter = time.Minute
)

// saveCurrentData decides about the safety snapshot until it has every acknowledged write.
func saveCurrentData(f *Facts) (_ Decision, isSaved bool) {
	followsWriteStop := f.Safety.Request == SecondPart || f.Safety.Request == WholeSnapshot
	switch {
	case f.hasRun(NoteRepetition): // The writes resume. The next write stop follows NOSPACE, so it holds.
		return wait(v1alpha1.ReasonTakingSnapshot, "The safety snapshot starts again, because etcd has accepted deletions after it raised NOSPACE."), false
	case f.Writes == WritesUnknown:
		return saveWithoutQuorum(f)
	case f.Writes == WritesRejected && followsWriteStop:
		return saveDuringWriteStop(f)
	case f.Safety.Request == FirstPart:
		return saveFirstPart(f), false
	}
	if action, isDue := endWriteStop(f); isDue {
		return Decision{Action: action}, false
	}
	if f.Writes == WritesRejected {
		d, _ := require(f, ResumeWrites) // It has failed in this reconcile.
		return d, false
	}
	return Decision{Action: RequestFirstPart}, false
}

// saveFirstPart stops the writes only once the first part is verified, or cannot be used.
func saveFirstPart(f *Facts) Decision {
	switch {
	case f.Safety.Answer == NoAnswer:
		return wait(v1alpha1.ReasonTakingSnapshot, takingSafetySnapshot+" etcd still accepts writes.")
	case f.Safety.Answer == BackupFailed:
		return failForBackup(f)
	case f.Safety.Answer == PartsFailed && lacksTime(f, f.Safety.Age): // A whole snapshot takes as long as the first part.
		return failForTime(f, f.Safety.Age)
	case f.hasRun(ResumeWrites): // One reconcile does not both end and begin a write stop.
		return wait(v1alpha1.ReasonTakingSnapshot, takingSafetySnapshot)
	case needsDeadline(f):
		return Decision{Action: RecordDeadline}
	case f.Writes == WritesAccepted:
		d, _ := require(f, StopWrites) // Once it is done, the writes are rejected.
		return d
	case f.Safety.Answer != Saved:
		return Decision{Action: RequestWholeSnapshot, Text: f.Safety.Why}
	case f.hasRun(RequestSecondPart):
		return Decision{Action: RequestWholeSnapshot, Text: f.Results[RequestSecondPart].Cause}
	}
	return Decision{Action: RequestSecondPart}
}

func saveDuringWriteStop(f *Facts) (_ Decision, isSaved bool) {
	// Another whole snapshot would take as long as the last one, or as the first part.
	text, expected := takingSafetySnapshot, f.Safety.Age
	if f.Safety.Request == SecondPart {
		expected = max(0, expected-f.WriteStop.Elapsed)
	}
	isLate := f.Safety.Request == SecondPart && f.WriteStop.Elapsed >= lastChangesTimeout
	switch safety := f.Safety; {
	case needsDeadline(f): // An earlier release has stopped the writes.
		return Decision{Action: RecordDeadline}, false
	case safety.Answer == Saved:
		return Decision{}, true
	case safety.Answer == BackupFailed:
		return failForBackup(f), false
	case safety.Answer == LacksDeletions && safety.WasRepeated:
		return fail(f, "etcd has raised NOSPACE, and its revision is ahead of the safety snapshot again. "+WithoutSafetySnapshot, Remedy{}), false
	case safety.Answer == LacksDeletions:
		return Decision{Action: NoteRepetition}, false
	case (safety.Answer != NoAnswer || isLate) && lacksTime(f, expected):
		return failForTime(f, expected), false
	case safety.Answer != NoAnswer:
		return Decision{Action: RequestWholeSnapshot, Text: safety.Why}, false
	case isLate:
		return Decision{Action: RequestWholeSnapshot, Text: fmt.Sprintf("The EtcdBackup has not saved the last changes within %s.", lastChangesTimeout)}, false
	case safety.Request == SecondPart:
		text = "Saving the last changes for the safety snapshot."
	}
	d := wait(v1alpha1.ReasonTakingSnapshot, text+" etcd rejects writes until the restore ends.")
	d.KeepsWritesStopped = true
	return d, false
}

// saveWithoutQuorum is for a restore without a member list, which cannot stop the writes. That is safe only
// if nobody finds a quorum, because nothing is written then. The controller and the backup share a network, so the
// pods' readiness is the only independent witness.
func saveWithoutQuorum(f *Facts) (_ Decision, isSaved bool) {
	safety, mayHaveQuorum := f.Safety, !f.HasNoQuorum || f.IsServing
	mayAcceptWrites := mayHaveQuorum || safety.Answer == FoundQuorum
	switch {
	case mayAcceptWrites && f.UnlistedFor >= f.ProgressDeadline:
		return fail(f, "etcd may still accept writes, and Quorate cannot list its members to stop them for the safety snapshot. "+WithoutSafetySnapshot, Remedy{}), false
	case mayHaveQuorum, safety.Answer == FoundQuorum && safety.Age < requestAgainAfter:
		return wait(v1alpha1.ReasonTakingSnapshot, awaitingMemberList), false
	case safety.Request != SnapshotWithoutQuorum:
	case safety.Answer == Saved:
		return Decision{}, true
	case safety.Answer == BackupFailed:
		return failForBackup(f), false
	case safety.Answer == NoAnswer:
		return wait(v1alpha1.ReasonTakingSnapshot, takingSafetySnapshot), false
	}
	return Decision{Action: RequestWithoutQuorum}, false
}

func failForBackup(f *Facts) Decision {
	return fail(f, "the safety snapshot of the current data failed. "+f.Safety.Why+" "+WithoutSafetySnapshot, Remedy{WithoutUndo: !f.IsServing})
}
