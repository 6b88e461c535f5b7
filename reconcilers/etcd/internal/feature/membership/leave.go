package membership

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
)

// Leave takes the members of a deleted Etcd out of a cluster that it shares, one at a time. It reports
// whether the Etcd may go. An Etcd that has its cluster to itself may go at once.
func (r *Reconciler) Leave(ctx context.Context) (done bool, _ error) {
	s := r.State
	if blocked, err := r.Act.IsBlocked(ctx); blocked {
		return false, err
	}
	if s.View == nil {
		return r.mayLeaveUnanswered(), nil
	}
	if err := r.confirmRemovals(ctx); err != nil {
		return false, err
	}
	own := s.OwnMembers(0)
	if len(s.ForeignMembers()) == 0 || len(own) == 0 {
		return true, nil
	}
	r.Out.Await(fmt.Sprintf("Removing this Etcd's members from the shared cluster, one at a time: %d remaining.", len(own)))
	if err := r.removeNext(ctx, own, true); err != nil || !r.Act.HasActed() || len(own) > 1 {
		return false, err
	}
	// Once the last own member has left, no later reconcile could get a member list.
	if !r.Observe.RefreshMembersAt(ctx, s.VoterURLs(own...)) {
		return false, nil
	}
	return len(s.OwnMembers(0)) == 0, r.confirmRemovals(ctx)
}

// mayLeaveUnanswered lets an Etcd go whose cluster gives no member list. If the cluster is shared, it
// waits for the progress deadline first, and warns.
func (r *Reconciler) mayLeaveUnanswered() bool {
	s := r.State
	if !s.MayShareCluster() || s.SetReplicas() == 0 || diagnose.IsDecommissioned(s) {
		return true
	}
	if s.Clock.Since(s.Etcd.DeletionTimestamp.Time) < s.ProgressDeadline() {
		r.Out.Await(fmt.Sprintf("The shared cluster does not respond, so this Etcd's members cannot be removed from it safely. After %s, the deletion continues without removing them.", s.ProgressDeadline()))
		return false
	}
	r.Out.Warn(v1alpha1.EventMembersAbandoned, fmt.Sprintf("The shared cluster has not responded for %s, so this Etcd's members were not removed from it. Remove them yourself; their PVCs are kept.", s.ProgressDeadline()))
	return true
}
