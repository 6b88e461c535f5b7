package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// RemoveNext takes one step towards removing one of the candidates, if the quorum allows it: it records
// the intent, moves leadership off the member, or asks etcd to remove the member. A removed member below
// spec.replicas then joins again with a new volume.
func (r *Reconciler) RemoveNext(ctx context.Context, candidates []guard.Member) error {
	s := r.State
	next, verdict, ok := guard.Next(s.View.Members, candidates)
	switch {
	case !ok:
		return nil
	case !verdict.Safe:
		r.reportUnsafe(next, fmt.Sprintf("the removal would break quorum (%s)", verdict.Why))
		return nil
	case s.StoppingPod() != "":
		r.Out.Await(fmt.Sprintf("Waiting for pod %s to terminate before removing a member.", s.StoppingPod()))
		return nil
	}
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return err
	}
	if err := r.Act.CheckRemoval(ctx, next); err != nil {
		return err
	}
	r.Out.Log.Info("the member can be removed safely", "member", next.Label(), "id", etcdclient.FormatID(next.ID), "why", verdict.Why)
	if recorded, err := r.recordIntent(ctx, action, next); err != nil || !recorded {
		return err
	}
	if needsLock(s, next) {
		unlock := r.lockSharedCluster(ctx)
		if unlock == nil {
			return nil
		}
		defer unlock()
	}
	// A leader without a successor is removed all the same, and the others elect a new one.
	if !next.Leader || !action.TransferLeadership(ctx, next, candidates...) {
		r.removeMember(ctx, action, candidates, next)
	}
	return nil
}

// needsLock reports whether a removal takes the lock of a shared cluster. Nobody can write the lock during
// an alarm or a write stop. A deleted Etcd cannot wait for their end, and the alarm CORRUPT must stay
// until its member is removed.
func needsLock(s *state.Observed, m guard.Member) bool {
	rejectsWrites := len(s.View.Alarms) > 0 || s.View.Frozen
	return len(s.ForeignMembers()) > 0 && (s.DeletedAt() == nil || !rejectsWrites) && !slices.Contains(s.Alarmed(etcdserverpb.AlarmType_CORRUPT), m.ID)
}

func (r *Reconciler) reportUnsafe(m guard.Member, why string) {
	r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrQuorumUnsafeMemberRemoval,
		fmt.Sprintf("Cannot remove member %s: %s. Quorate retries until the cluster is healthy.", m.Label(), why))
	r.Out.Metrics.CountRefusal(r.State.Etcd, v1alpha1.ErrQuorumUnsafeMemberRemoval)
}

// removeMember calls etcd through members that stay. The next member list shows whether it worked.
func (r *Reconciler) removeMember(ctx context.Context, action *act.Action, leaving []guard.Member, m guard.Member) {
	urls := r.State.VoterURLs(leaving...)
	if len(urls) == 0 { // Those that stay are unhealthy, or none stays.
		urls = r.State.VoterURLs(m)
	}
	if len(urls) == 0 { // The others are in another Kubernetes cluster.
		urls = r.State.VoterURLs()
	}
	switch err := action.RemoveMember(ctx, urls, m); {
	case errors.Is(err, act.ErrDisrupted): // The status says what the removal waits for.
	case errors.Is(err, etcdclient.ErrUnhealthy) && isRecentlyIntended(r.State, m):
		r.Out.Await(fmt.Sprintf("Waiting to remove member %s: etcd requires its members to have been connected for a few seconds.", m.Label()))
	case errors.Is(err, etcdclient.ErrUnhealthy):
		r.reportUnsafe(m, fmt.Sprintf("etcd rejected the removal (%s)", diagnose.CallFailure(err.Error())))
	case err != nil:
		r.Out.Log.Info("cannot remove a member", "member", m.Label(), "why", err.Error())
		r.Out.FailAndRetry(state.RequeueWaiting, v1alpha1.ErrRemoveMember, fmt.Sprintf("Cannot remove member %s: %s. Quorate will retry.",
			m.Label(), diagnose.CallFailure(err.Error())))
	default:
		r.Out.Log.Info("removed a member", "member", m.Label(), "id", etcdclient.FormatID(m.ID))
		r.Out.AgainWithin(state.RequeueImmediate)
	}
}

// lockSharedCluster makes Etcds that share a cluster take turns, even across Kubernetes clusters. It
// reports why, and returns nil, if it did not get the lock.
func (r *Reconciler) lockSharedCluster(ctx context.Context) (unlock func()) {
	release, err := r.Remote.Lock(ctx)
	if err != nil {
		r.Out.Log.Info("cannot acquire the lock of the shared cluster", "why", err.Error())
		text := "Cannot acquire the lock of the shared cluster: " + diagnose.CallFailure(err.Error()) + ". Quorate will retry."
		if errors.Is(err, etcdclient.ErrLocked) {
			text = "Another Etcd that shares this cluster is changing the membership. Quorate is waiting for its lock."
		}
		r.Out.FailAndRetry(state.RequeueWaiting, v1alpha1.ErrLockHeld, text)
		return nil
	}
	return func() {
		if err := release(); err != nil {
			r.Out.Log.Info("cannot release the lock of the shared cluster, which will expire", "why", err.Error())
		}
	}
}
