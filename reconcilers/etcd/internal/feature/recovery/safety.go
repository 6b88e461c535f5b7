package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// A safety snapshot has the data that a restore replaces. etcd rejects writes from before that snapshot
// until its members stop, because a write in between would be acknowledged and then exist nowhere.
// Only etcd records that it is frozen, so any manager can end that.

const withoutSafetySnapshot = "To restore without it, pass --without-undo (spec.restore.withoutUndo)"

func (r *Reconciler) awaitSafetySnapshot(ctx context.Context, b *v1alpha1.EtcdBackup) (waits bool, _ error) {
	s, before := r.State, "restore "+string(r.operation.UID)
	beforeFrozen, last := before+" without writes", r.Out.Status.SnapshotRequest
	switch {
	case s.View == nil: // Without a quorum, nothing is written.
		if last != nil && last.Before == beforeFrozen {
			before = beforeFrozen
		}
	case s.View.Frozen:
		before = beforeFrozen
	default:
		if last != nil && last.Before == beforeFrozen { // Writes have been possible since that request.
			r.Out.Status.SnapshotRequest = nil
			if err := r.Out.WriteStatus(ctx); err != nil {
				return false, err
			}
		}
		switch err := r.Remote.SetFrozen(ctx, true); {
		case err == nil:
			before = beforeFrozen
			r.Observe.SetFrozen()
		case errors.Is(err, errors.ErrUnsupported):
		case r.waited() < s.ProgressDeadline(): // An election is enough to fail the call.
			r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, "Waiting for etcd to stop its writes for the safety snapshot: "+diagnose.CallFailure(err.Error())+".")
			return true, nil
		default:
			return false, fmt.Errorf("etcd did not stop its writes for the safety snapshot: %s. %s", diagnose.CallFailure(err.Error()), withoutSafetySnapshot)
		}
	}
	request := r.requestSnapshot(before, r.operation.Name)
	if guard.Answered(request, b.Status.Snapshots, s.Clock.Now()) {
		return false, nil
	}
	if why := guard.SnapshotFailure(b, s.Clock.Since(request.Since.Time), s.ProgressDeadline()); why != "" {
		return false, fmt.Errorf("the safety snapshot of the current data failed. %s %s", why, withoutSafetySnapshot)
	}
	text := "Taking a safety snapshot of the current data before the restore."
	if r.keepsFrozen = before == beforeFrozen; r.keepsFrozen {
		text += " etcd rejects writes until the restore ends."
	}
	r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, text)
	return true, nil
}

// ResumeWrites lets etcd accept writes again after a restore has failed or was canceled.
func (r *Reconciler) ResumeWrites(ctx context.Context) error {
	s := r.State
	if s.View == nil || !s.View.Frozen || r.keepsFrozen || s.IsReplacingCluster() {
		return nil
	}
	r.Out.AgainWithin(state.RequeueWaiting)
	if err := r.Remote.SetFrozen(ctx, false); err != nil {
		r.Out.Fail(v1alpha1.ErrResumeWrites, "etcd still rejects writes after a restore that did not happen: "+diagnose.CallFailure(err.Error())+". Quorate will retry; you can also run etcdctl alarm disarm.")
		return nil
	}
	r.Out.Inform(v1alpha1.EventAlarmDisarmed, "etcd accepts writes again, because no restore needs a safety snapshot now.")
	return nil
}
