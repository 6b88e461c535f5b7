package membership

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Leave takes the members of a deleted Etcd out of a cluster that it shares, one at a time. It reports
// whether the Etcd may go. An Etcd that has its cluster to itself may go at once. Until then, the
// admission policy quorate-shared-clusters keeps Kubernetes from deleting the pods and what they need.
func (r *Reconciler) Leave(ctx context.Context) (done bool, _ error) {
	s := r.State
	if blocked, err := r.Act.IsBlocked(ctx); blocked {
		return false, err
	}
	if s.IsShared() && isOrphaning(s) {
		r.Out.Warn(v1alpha1.EventMembersAbandoned, "The Etcd was deleted without its pods, so its members still vote in the shared cluster. "+
			"Create the Etcd again, or remove them with etcdctl member remove before you stop their pods.")
		return true, nil
	}
	if s.View == nil {
		return r.mayLeaveUnanswered(), nil
	}
	if err := r.ConfirmRemovals(ctx); err != nil {
		return false, err
	}
	own := s.OwnMembers(0)
	switch {
	case len(s.ForeignMembers()) == 0:
		return true, nil
	case len(own) == 0:
		return r.stopJoiningPods(ctx)
	case isOverdue(s) && (isDeletionWaiting(s) || s.Names.HasAdditionalPeerURLs()): // Only the status still has the URLs, so the user has given up.
		r.Out.Warn(v1alpha1.EventMembersAbandoned, fmt.Sprintf("This Etcd's members could not be removed from the shared cluster within %s. "+
			"Remove %s with etcdctl member remove.", s.ProgressDeadline(), describeMembers(own)))
		return true, nil
	}
	r.Out.Await(fmt.Sprintf("Removing this Etcd's members from the shared cluster, one at a time: %d remaining.", len(own)))
	if err := r.RemoveNext(ctx, own); err != nil || !r.Act.HasActed() || len(own) > 1 {
		return false, err
	}
	// Once the last own member has left, no later reconcile could get a member list.
	if !r.Observe.RefreshMembersAt(ctx, s.VoterURLs(own...)) {
		return false, nil
	}
	if err := r.ConfirmRemovals(ctx); err != nil || len(s.OwnMembers(0)) > 0 {
		return false, err
	}
	return r.stopJoiningPods(ctx)
}

// isOrphaning reports whether the Etcd was deleted with --cascade=orphan, which asks for its members to stay.
func isOrphaning(s *state.Observed) bool {
	return s.NamespaceDeletedAt == nil && (slices.Contains(s.Etcd.Finalizers, metav1.FinalizerOrphanDependents) || s.Set != nil && s.IsOrphan(s.Set))
}

// isDeletionWaiting reports whether Kubernetes is waiting to delete other objects. A background deletion
// holds up nothing, so it waits for as long as the cluster responds.
func isDeletionWaiting(s *state.Observed) bool {
	return s.NamespaceDeletedAt != nil || slices.Contains(s.Etcd.Finalizers, metav1.FinalizerDeleteDependents)
}

func isOverdue(s *state.Observed) bool {
	return !waitsForLink(s) && s.Clock.Since(s.DeletedAt().Time) >= s.ProgressDeadline()
}

func describeMembers(members []guard.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, fmt.Sprintf("%s (ID %s)", m.Label(), etcdclient.FormatID(m.ID)))
	}
	return conditions.List(names, len(names))
}

// stopJoiningPods reports whether no pod can add a member any more. An agent that is waiting for its turn
// would otherwise join after the Etcd is gone, and its learner would block every later change of the source.
func (r *Reconciler) stopJoiningPods(ctx context.Context) (stopped bool, _ error) {
	s := r.State
	isJoining := s.IsScalingOut() || slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return !diagnose.IsPrepared(&p) })
	if !isJoining || !s.HasSource() || s.Set == nil || isOverdue(s) || s.SetReplicas() == 0 && len(s.Pods) == 0 {
		return true, nil
	}
	r.Out.Await("Stopping this Etcd's pods, so that none of them joins the shared cluster.")
	if s.SetReplicas() == 0 {
		return false, nil
	}
	empty := s.Set.DeepCopy()
	empty.Spec.Replicas = new(int32(0))
	if err := r.Apply.Client.Patch(ctx, empty, client.MergeFrom(s.Set)); err != nil {
		return false, fmt.Errorf("scale StatefulSet %s to 0: %w", empty.Name, err)
	}
	return false, nil
}

// mayLeaveUnanswered lets an Etcd go whose cluster gives no member list. If the cluster is shared, it
// waits for the progress deadline first, and warns.
func (r *Reconciler) mayLeaveUnanswered() bool {
	s := r.State
	if ordinals, _ := s.LastListed(); !s.IsShared() || s.SetReplicas() == 0 && len(ordinals) == 0 || diagnose.IsDecommissioned(s) {
		return true
	}
	if waitsForLink(s) {
		r.Out.Await("The shared cluster does not respond, so Quorate can neither remove this Etcd's members from it nor confirm their removal. " +
			"If the other side has removed them, was recovered without them, or is gone for good, unset spec.etcd.additionalAdvertisePeerURLs " +
			"to let the deletion continue. Otherwise, the other side's members are unreachable. " + diagnose.CheckLink)
		return false
	}
	if !isOverdue(s) {
		r.Out.Await(fmt.Sprintf("The shared cluster does not respond, so this Etcd's members cannot be removed from it safely. "+
			"After %s, the deletion continues without removing them.", s.ProgressDeadline()))
		return false
	}
	r.Out.Warn(v1alpha1.EventMembersAbandoned, fmt.Sprintf("The shared cluster has not responded for %s, "+
		"so this Etcd's members were not removed from it. Remove them with etcdctl member remove.", s.ProgressDeadline()))
	return true
}
