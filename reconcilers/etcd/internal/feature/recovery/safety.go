package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// A safety snapshot has the data that a restore replaces. The backup takes a snapshot while writes
// continue, and records the later changes. etcd then rejects writes until its members stop, because a
// write in between would be acknowledged and then exist nowhere, and the backup saves the last changes.
// If that fails, etcd rejects writes for a whole snapshot. Only etcd records that it is frozen, so any
// manager can end that.

const (
	withoutSafetySnapshot = "To restore without it, pass --without-undo (spec.restore.withoutUndo)"
	takingSafetySnapshot  = "Taking a safety snapshot of the current data before the restore."
	writesRejected        = " etcd rejects writes until the restore ends."
	permissionsUnchecked  = "While its writes are stopped for the safety snapshot, etcd 3.5 lets any client that can connect change users and roles. " +
		"Check them if the restore does not complete, or if you undo it. etcd 3.6 does not have this fault."

	// These end the stored values of status.snapshotRequest.before. A request without a quorum has neither.
	inParts       = " in two parts"
	withoutWrites = " without writes"

	// lastChangesTimeout bounds the wait for the second part. The backup reports its own failures sooner.
	lastChangesTimeout = 90 * time.Second
	// interruptedStopTimeout bounds a write stop that no reconcile attends to. A few conflicts must not end it.
	interruptedStopTimeout = 90 * time.Second
	// requestAgainAfter spaces out the snapshots of a backup that keeps finding a quorum. Each one is stored.
	requestAgainAfter = time.Minute
)

// safetyMemory has the clocks of one operation's safety snapshot. The operation's own age says nothing, because
// the staging and the first part may take longer than the progress deadline.
type safetyMemory struct {
	operation types.UID
	// refusedSince is when etcd first failed to stop its writes, and frozenSince when the second part was requested.
	refusedSince, frozenSince time.Time
	// unlistedSince is when the wait for a member list began.
	unlistedSince time.Time
	// isRepeated is set once a snapshot has lacked deletions.
	isRepeated bool
}

// awaitSafetySnapshot reports whether the restore has to wait for its safety snapshot.
func (r *Reconciler) awaitSafetySnapshot(ctx context.Context, b *v1alpha1.EtcdBackup) (waits bool, _ error) {
	if waits, err := r.awaitAnswer(ctx, b); waits || err != nil || !r.lacksDeletions(b) {
		return waits, err
	}
	if r.Memory.safety.isRepeated {
		return false, errors.New("etcd has raised NOSPACE, and its revision is ahead of the safety snapshot again. " + withoutSafetySnapshot)
	}
	// Without keepsFrozen, the request is withdrawn and the writes resume. The next write stop follows NOSPACE, so it holds.
	r.Memory.safety.isRepeated = true
	r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, "The safety snapshot starts again, because etcd has accepted deletions after it raised NOSPACE.")
	return true, nil
}

// lacksDeletions reports whether the revision has moved past the snapshot that answers the request. etcd 3.5 allows that
// if it raises NOSPACE during the write stop. Without that alarm, a higher revision is that of a member with wrong data.
func (r *Reconciler) lacksDeletions(b *v1alpha1.EtcdBackup) bool {
	view := r.State.View
	if view == nil || !view.Frozen {
		return false
	}
	for _, alarms := range view.Alarms {
		if slices.Contains(alarms, etcdserverpb.AlarmType_NOSPACE.String()) {
			return !r.isAnsweredBy(r.Out.Status.SnapshotRequest, b, func(taken v1alpha1.Snapshot) bool { return max(taken.Revision, 1) >= view.Revision })
		}
	}
	return false
}

// awaitAnswer reports whether the backup has yet to list the safety snapshot.
func (r *Reconciler) awaitAnswer(ctx context.Context, b *v1alpha1.EtcdBackup) (waits bool, _ error) {
	s, before, last := r.State, "restore "+string(r.operation.UID), cmp.Or(r.Out.Status.SnapshotRequest, &v1alpha1.SnapshotRequest{})
	if r.Memory.safety.operation != r.operation.UID {
		r.Memory.safety = safetyMemory{operation: r.operation.UID}
	}
	isWhole, isInParts := last.Before == before+withoutWrites, last.Before == before+inParts
	hasResumed := last.Done || last.Since.Time.Equal(r.Memory.voidRequest) || s.View != nil && !s.View.Frozen
	isOutdated := followsWriteStop(last) && hasResumed // Writes have been possible since that request.
	if isOutdated {
		r.Out.Status.SnapshotRequest = nil
		if err := r.Out.WriteStatus(ctx); err != nil {
			return false, err
		}
	}
	switch {
	case s.View != nil:
		r.Memory.safety.unlistedSince = time.Time{}
	case !isOutdated && isInParts && last.InParts && guard.Answered(last, b.Status.Snapshots, s.Clock.Now()):
		return false, nil
	case !isOutdated && isWhole: // The alarm outlasts the member list.
		return r.awaitWholeSnapshot(b, last.Before)
	default:
		return r.awaitSnapshotWithoutQuorum(b, before)
	}
	if isWhole || s.View.Frozen && !isInParts {
		return r.stopWritesForSnapshot(ctx, b, before, "")
	}
	return r.awaitParts(ctx, b, before)
}

// awaitSnapshotWithoutQuorum is for a restore without a member list, which cannot stop the writes. That is safe only
// if neither the controller nor the backup finds a quorum, because nothing is written then.
func (r *Reconciler) awaitSnapshotWithoutQuorum(b *v1alpha1.EtcdBackup, before string) (waits bool, _ error) {
	s, memory := r.State, &r.Memory.safety
	if diagnose.Quorum(s, true).Status == metav1.ConditionFalse {
		request := r.requestSnapshot(before, r.operation.Name)
		if !r.isAnsweredBy(request, b, func(taken v1alpha1.Snapshot) bool { return !taken.WithoutQuorum }) {
			return r.awaitWholeSnapshot(b, before)
		}
		if s.Clock.Since(request.Since.Time) >= requestAgainAfter { // The quorum may have been lost since.
			r.Out.Status.SnapshotRequest = nil
		}
	}
	if memory.unlistedSince = cmp.Or(memory.unlistedSince, s.Clock.Now()); s.Clock.Since(memory.unlistedSince) >= s.ProgressDeadline() {
		return false, errors.New("etcd may still accept writes, and Quorate cannot list its members to stop them for the safety snapshot. " + withoutSafetySnapshot)
	}
	r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, "Waiting for a member list, because etcd may still accept writes that the safety snapshot would lack.")
	return true, nil
}

// isAnsweredBy reports whether one of the snapshots that match answers a request.
func (r *Reconciler) isAnsweredBy(request *v1alpha1.SnapshotRequest, b *v1alpha1.EtcdBackup, matches func(v1alpha1.Snapshot) bool) bool {
	return slices.ContainsFunc(b.Status.Snapshots, func(taken v1alpha1.Snapshot) bool {
		return matches(taken) && guard.Answered(request, []v1alpha1.Snapshot{taken}, r.State.Clock.Now())
	})
}

// followsWriteStop reports whether a request's snapshot is complete only for as long as writes stay stopped.
func followsWriteStop(r *v1alpha1.SnapshotRequest) bool {
	return r != nil && (r.LastRevision > 0 || strings.HasSuffix(r.Before, withoutWrites))
}

// awaitParts stops the writes only once the first part is verified.
func (r *Reconciler) awaitParts(ctx context.Context, b *v1alpha1.EtcdBackup, before string) (waits bool, _ error) {
	s := r.State
	if last := r.Out.Status.SnapshotRequest; last == nil || last.Before != before+inParts {
		r.requestSnapshot(before+inParts, r.operation.Name).InParts = true
		if err := r.Out.WriteStatus(ctx); err != nil { // An older CRD drops inParts.
			return false, err
		}
	}
	request := r.Out.Status.SnapshotRequest
	if request.InParts && guard.Answered(request, b.Status.Snapshots, s.Clock.Now()) {
		return false, nil
	}
	if why := guard.PartsFailure(request, b, s.Clock.Now()); why != "" {
		return r.stopWritesForSnapshot(ctx, b, before, why)
	}
	if request.LastRevision == 0 && guard.SafetyProgress(request, b).Base == "" {
		return r.awaitBackup(b, request, " etcd still accepts writes.")
	}
	if request.LastRevision == 0 {
		if waits, err := r.stopWrites(ctx); waits || err != nil {
			return waits, err
		}
		revision, err := r.lastRevision(ctx)
		if err != nil {
			return r.stopWritesForSnapshot(ctx, b, before, "etcd did not report its last revision: "+diagnose.CallFailure(err.Error())+".")
		}
		request.LastRevision, r.Memory.safety.frozenSince = revision, s.Clock.Now()
		if err := r.Out.WriteStatus(ctx); err != nil { // The backup does not wait for the rest of this reconcile.
			return false, err
		}
	}
	if r.Memory.safety.frozenSince = cmp.Or(r.Memory.safety.frozenSince, s.Clock.Now()); s.Clock.Since(r.Memory.safety.frozenSince) >= lastChangesTimeout {
		return r.stopWritesForSnapshot(ctx, b, before, fmt.Sprintf("EtcdBackup %s has not saved the last changes within %s.", b.Name, lastChangesTimeout))
	}
	r.keepsFrozen = true
	r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, "Saving the last changes for the safety snapshot."+writesRejected)
	return true, nil
}

// lastRevision returns the revision of a frozen cluster, by a linearizable read.
func (r *Reconciler) lastRevision(ctx context.Context) (revision int64, _ error) {
	view := r.State.View
	i := slices.IndexFunc(view.Members, func(m guard.Member) bool { return m.Healthy && !m.Learner })
	if !view.Frozen || i < 0 {
		return 0, errors.New("no healthy voter has stopped its writes")
	}
	err := r.Remote.Compare(ctx, view.Members[i:i+1], func(at []remote.Comparer) (err error) {
		revision, err = at[0].Revision(ctx)
		return err
	})
	return revision, err
}

// stopWrites freezes etcd, unless the connection does not support that.
func (r *Reconciler) stopWrites(ctx context.Context) (waits bool, _ error) {
	if r.State.View.Frozen {
		return false, nil
	}
	memory, now := &r.Memory.safety, r.State.Clock.Now()
	switch err := r.Remote.SetFrozen(ctx, true); {
	case err == nil:
		memory.refusedSince = time.Time{}
		r.Observe.SetFrozen()
		if r.Out.Status.AuthenticationEnabled && slices.ContainsFunc(r.State.Running().Members, func(m guard.Release) bool { return m.Minor == 5 }) {
			r.Out.Warn(v1alpha1.EventPermissionsUnchecked, permissionsUnchecked)
		}
	case errors.Is(err, errors.ErrUnsupported):
	case memory.refusedSince.IsZero() || now.Sub(memory.refusedSince) < r.State.ProgressDeadline(): // An election is enough to fail the call.
		memory.refusedSince = cmp.Or(memory.refusedSince, now)
		r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, "Waiting for etcd to stop its writes for the safety snapshot: "+diagnose.CallFailure(err.Error())+".")
		return true, nil
	default:
		return false, fmt.Errorf("etcd did not stop its writes for the safety snapshot: %s. %s", diagnose.CallFailure(err.Error()), withoutSafetySnapshot)
	}
	return false, nil
}

// stopWritesForSnapshot waits for a snapshot that begins after the writes have stopped. why is what was wrong with the two parts, if anything.
func (r *Reconciler) stopWritesForSnapshot(ctx context.Context, b *v1alpha1.EtcdBackup, before, why string) (waits bool, _ error) {
	if waits, err := r.stopWrites(ctx); waits || err != nil {
		return waits, err
	}
	if why != "" && r.State.View.Frozen {
		r.Out.Warn(v1alpha1.EventWholeSafetySnapshot, "etcd rejects writes for the whole safety snapshot, which cannot be taken in two parts. "+why)
	}
	return r.awaitWholeSnapshot(b, before+withoutWrites)
}

func (r *Reconciler) awaitWholeSnapshot(b *v1alpha1.EtcdBackup, before string) (waits bool, err error) {
	request, writes := r.requestSnapshot(before, r.operation.Name), ""
	if guard.Answered(request, b.Status.Snapshots, r.State.Clock.Now()) {
		return false, nil
	}
	if strings.HasSuffix(before, withoutWrites) {
		writes = writesRejected
	}
	waits, err = r.awaitBackup(b, request, writes)
	r.keepsFrozen = waits && writes != ""
	return waits, err
}

// awaitBackup fails once a request is no longer worth waiting for.
func (r *Reconciler) awaitBackup(b *v1alpha1.EtcdBackup, request *v1alpha1.SnapshotRequest, writes string) (waits bool, _ error) {
	if why := guard.SnapshotFailure(b, r.State.Clock.Since(request.Since.Time), r.State.ProgressDeadline()); why != "" {
		return false, fmt.Errorf("the safety snapshot of the current data failed. %s %s", why, withoutSafetySnapshot)
	}
	r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, takingSafetySnapshot+writes)
	return true, nil
}

// ResumeWrites lets etcd accept writes again after a restore has failed or was canceled.
func (r *Reconciler) ResumeWrites(ctx context.Context) error {
	s := r.State
	r.reachedResume = true
	if s.View == nil || r.keepsFrozen || s.IsReplacingCluster() {
		return nil
	}
	// If the quorum is lost later, nothing else shows that writes were possible. They resume even if the status cannot be written.
	var statusErr error
	if last := r.Out.Status.SnapshotRequest; followsWriteStop(last) && !last.Done {
		last.Done, r.Memory.voidRequest = true, last.Since.Time
		statusErr = r.Out.WriteStatus(ctx)
	}
	if !s.View.Frozen {
		return statusErr
	}
	r.Out.AgainWithin(state.RequeueWaiting)
	if err := r.Remote.SetFrozen(ctx, false); err != nil {
		r.Out.Fail(v1alpha1.ErrResumeWrites, "etcd still rejects writes after a restore that did not happen: "+diagnose.CallFailure(err.Error())+". Quorate will retry; you can also run etcdctl alarm disarm.")
		return statusErr
	}
	r.Out.Inform(v1alpha1.EventAlarmDisarmed, "etcd accepts writes again, because no restore needs a safety snapshot now.")
	return statusErr
}

// RecordInterruption follows the steps of every reconcile. It notes whether they have ended before they could resume
// the writes or stop the members, and reports whether that has lasted long enough for LimitInterruption.
func (r *Reconciler) RecordInterruption() (isOverdue bool) {
	s := r.State
	if !r.Enabled || s.DeletedAt() != nil || r.reachedResume && !isAboutToStop(s) {
		r.Memory.interruptedSince = time.Time{}
		return false
	}
	r.Memory.interruptedSince = cmp.Or(r.Memory.interruptedSince, s.Clock.Now())
	return s.Clock.Since(r.Memory.interruptedSince) >= interruptedStopTimeout
}

// LimitInterruption resumes the writes, after which a safety snapshot starts again. After the progress deadline
// it also pauses the operations.
func (r *Reconciler) LimitInterruption(ctx context.Context) (err error) {
	s := r.State
	if s.Clock.Since(r.Memory.interruptedSince) >= s.ProgressDeadline() {
		why := fmt.Sprintf("Quorate has been unable to reconcile the Etcd for %s.", s.ProgressDeadline())
		if last := r.Out.Status.LastOperation; last != nil && last.Description != "" {
			why += " The Etcd reports: " + diagnose.WithPeriod(last.Description)
		}
		err = r.RefuseOperations(ctx, why)
	}
	if s.HasFormed() {
		r.Observe.RefreshMembers(ctx)
	}
	return errors.Join(err, r.ResumeWrites(ctx), r.Out.WriteStatus(ctx))
}
