package membership

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const sharedMessage = "The cluster also has members that do not belong to this Etcd. If this Etcd is deleted, its members are removed from the cluster first."

// RecordSharing sets the condition ClusterShared, on which the admission policy quorate-shared-clusters
// depends. Its reason remembers that the other members had an Etcd. That Etcd cannot report that it has
// abandoned them: its deletion may have been forced, and a terminating namespace admits no events.
func (r *Reconciler) RecordSharing(ctx context.Context) error {
	s := r.State
	if isShared(s) || s.Names.HasAdditionalPeerURLs() && s.View != nil {
		r.Out.AgainWithin(state.RequeueBlocked) // No watch reports that a member in another Kubernetes cluster has joined or failed.
	}
	if !isShared(s) {
		r.Out.RemoveConditions(v1alpha1.ConditionClusterShared)
		r.Remote.ForgetAccess()
		return nil
	}
	r.Remote.RememberAccess(ctx)
	hasPartner, isPartnerSharing, err := r.Remote.FindPartner(ctx)
	if err != nil {
		return err
	}
	var before string
	if c := s.Condition(v1alpha1.ConditionClusterShared); c != nil {
		before = c.Reason
	}
	hadPartner := before == v1alpha1.ReasonSharedWithEtcd || before == v1alpha1.ReasonMembersAbandoned
	isMissing := s.View == nil || slices.ContainsFunc(s.ForeignMembers(), func(m guard.Member) bool { return !m.Healthy })
	switch {
	case hadPartner && !hasPartner && isMissing && s.Etcd.Status.Recovery == nil && !diagnose.IsDecommissioned(s):
		r.reportAbandoned(before != v1alpha1.ReasonMembersAbandoned)
	case hadPartner || isPartnerSharing:
		r.Out.SetCondition(v1alpha1.ConditionClusterShared, true, v1alpha1.ReasonSharedWithEtcd, sharedMessage)
	case haveOthersNeverStarted(s):
		r.Out.RemoveConditions(v1alpha1.ConditionClusterShared)
	default:
		r.Out.SetCondition(v1alpha1.ConditionClusterShared, true, v1alpha1.ReasonSharedWithOthers, sharedMessage)
	}
	return nil
}

// isShared counts an Etcd with a source even while it has no member, because one may join at any moment.
func isShared(s *state.Observed) bool {
	if s.View == nil {
		// The cluster that a recovery has created has no other members. IsDecommissioned may depend on
		// the condition, so that stays until Ready has the reason Decommissioned.
		return s.IsShared() && !s.IsRejoining() && !diagnose.WasDecommissioned(s)
	}
	return len(s.ForeignMembers()) > 0 && (len(s.OwnMembers(0)) > 0 || s.HasSource())
}

// haveOthersNeverStarted reports whether the other members were only added, as by a mistaken etcdctl
// member add. They have no data, so they can neither continue the cluster nor depend on this Etcd.
func haveOthersNeverStarted(s *state.Observed) bool {
	return s.View != nil && !s.HasSource() && !slices.ContainsFunc(s.ForeignMembers(), func(m guard.Member) bool { return m.Name != "" })
}

func (r *Reconciler) reportAbandoned(isNew bool) {
	p := diagnose.AbandonedMembers(r.State)
	text := r.Out.Report(v1alpha1.ConditionClusterShared, metav1.ConditionTrue, v1alpha1.ReasonMembersAbandoned, p)
	// Without this cause, the missing member list is put down to the network.
	r.Out.DropFailures(v1alpha1.ErrListMembers)
	r.Out.FailFirst(v1alpha1.ErrMembersAbandoned, p)
	if isNew {
		r.Out.Warn(v1alpha1.EventMembersAbandoned, text)
	}
}
