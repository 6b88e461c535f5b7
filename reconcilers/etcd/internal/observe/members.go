package observe

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/parallel"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

var (
	errDecommissioned = errors.New("all members of this Etcd have been removed from the cluster")
	errNoPodRuns      = errors.New("no pod of the new cluster runs yet")
)

// ReadMembers reads the member list. Without one no member is removed, but the other steps still run.
func (o *Observer) ReadMembers(ctx context.Context) error {
	s := o.State
	o.readReasons(ctx)
	o.readMountable(ctx)
	// Members also run while the StatefulSet is being recreated, and so do those of the source.
	orphaned := s.Set == nil && s.HasFormed() && s.Replicas() > 0 && (len(s.Pods) > 0 || len(s.Etcd.Status.SourceEndpoints) > 0)
	isLeaving := s.DeletedAt() != nil && s.IsShared() // A member may have joined while its pod was being stopped.
	if s.SetReplicas() == 0 && !orphaned && !isLeaving {
		return nil
	}
	if s.JoiningSource() != nil && !s.HasFormed() { // Its cluster ID comes from the source, once that allows the join.
		return nil
	}
	if diagnose.WasDecommissioned(s) && !s.HasReadyPod() {
		s.ViewErr = errDecommissioned
		return nil
	}
	// The call would not learn the new pods' addresses, so it would last until its timeout and hold up the next reconcile.
	if s.IsRejoining() && !slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return p.Status.Phase == corev1.PodRunning }) {
		s.View, s.ViewErr = nil, errNoPodRuns
		ReportListError(s, o.Out)
		return nil
	}
	if o.RefreshMembers(ctx); s.View == nil || s.HasFormed() {
		return nil
	}
	return o.recordClusterID(ctx)
}

// RefreshMembers reads the member list again.
func (o *Observer) RefreshMembers(ctx context.Context) {
	s := o.State
	// A status has only the diagnosis. The errors are logged once when they begin, and then at the verbose level.
	logWhile := func(condition string) logr.Logger {
		if s.IsTrue(condition) {
			return o.Out.Log
		}
		return o.Out.Log.V(1)
	}
	if s.View, s.ViewErr = o.Remote.ListMembers(ctx); s.ViewErr != nil {
		logWhile(v1alpha1.ConditionQuorate).Info("cannot list the members", "why", s.ViewErr.Error())
		o.ReadCertificates(ctx)
		o.readRemoved(ctx)
		ReportListError(s, o.Out)
		return
	}
	// A deleted source must hand the cluster over to members whose client URLs it does not know.
	var reached map[uint64]bool
	if s.DeletedAt() != nil && s.IsMigrationSource() {
		reached = o.Remote.ReachedVoters(ctx)
	}
	for i, m := range s.View.Members {
		if reached[m.ID] && s.View.Complaints[m.ID] == etcdclient.UnknownAddress && !slices.Contains(s.Alarmed(etcdserverpb.AlarmType_CORRUPT), m.ID) {
			s.View.Members[i].Healthy = true
		}
		if s.IsCorrupt(m) { // No decision may count on a member with wrong data.
			s.View.Members[i].Healthy = false
		}
		if complaint := s.View.Complaints[m.ID]; complaint != "" {
			logWhile(v1alpha1.ConditionReady).Info("a member is unhealthy", "member", m.Label(), "why", complaint)
		}
	}
	markFailingReads(s) // It counts the healthy members that are left.
}

// readRemoved is for a migration source in a deleted namespace, where no pod can restart to check its member.
func (o *Observer) readRemoved(ctx context.Context) {
	s := o.State
	ordinals, isSource := s.LastListed()
	if s.NamespaceDeletedAt == nil || !isSource {
		return
	}
	ordinals = slices.DeleteFunc(ordinals, func(i int) bool { return s.Pod(i) == nil || !diagnose.KeepsExiting(s, s.Pod(i)) })
	for i, isRemoved := range parallel.Map(ordinals, func(ordinal int) bool {
		witness, err := o.Remote.Scan(ctx, ordinal, agent.AskRemoved)
		return err == nil && witness.Answer == rejoin.Yes
	}) {
		if isRemoved {
			s.Removed = append(s.Removed, ordinals[i])
		}
	}
}

// RefreshMembersAt reads the member list from these client URLs. If they give none, it keeps the
// previous list and returns false.
func (o *Observer) RefreshMembersAt(ctx context.Context, urls []string) bool {
	view, err := o.Remote.ListMembersAt(ctx, urls)
	if err != nil {
		o.Out.Log.Info("cannot list the members", "urls", urls, "why", err.Error())
		return false
	}
	o.State.View = view
	return true
}

// SetFrozen records that this reconcile has stopped or resumed the writes, which saves another member list.
func (o *Observer) SetFrozen(frozen bool) { o.State.View.Frozen = frozen }

// recordClusterID stores the ID of a cluster that has just formed. From then on members only join,
// and never form another cluster. An ID that the initial members would not produce is somebody else's.
func (o *Observer) recordClusterID(ctx context.Context) error {
	s := o.State
	if expected := uint64(rejoin.FoundingOf(string(s.Etcd.UID), desired.InitialMembers(s)).ClusterID); expected != 0 && expected != s.View.ClusterID {
		s.View, s.ViewErr = nil, fmt.Errorf("%w: ID %x, expected %x", etcdclient.ErrOtherCluster, s.View.ClusterID, expected)
		ReportListError(s, o.Out)
		return nil
	}
	o.Out.Status.ClusterID = etcdclient.FormatID(s.View.ClusterID)
	return o.Out.WriteStatus(ctx)
}

// ReportListError says why there is no member list.
func ReportListError(s *state.Observed, out *state.Outcome) {
	switch {
	case errors.Is(s.ViewErr, etcdclient.ErrOtherCluster):
		out.FailWith(v1alpha1.ErrOtherCluster, diagnose.OtherCluster(s))
	case out.IsCausedByUnwrittenSecret(s.ViewErr):
	case errors.Is(s.ViewErr, remote.ErrTLS):
		out.Fail(v1alpha1.ErrReadTLS, conditions.Sentence(s.ViewErr))
	case diagnose.IsDecommissioned(s):
		out.AgainWithin(state.ResyncPeriod)
		return
	default:
		if p := whyNoAnswer(s); p.Cause != "" {
			p.ID = v1alpha1.ReasonNoQuorum
			out.FailWith(v1alpha1.ErrListMembers, p)
		}
	}
	out.AgainWithin(state.RequeueWaiting)
}

// whyNoAnswer is zero for a cluster that is still forming, unless a person has to do something.
func whyNoAnswer(s *state.Observed) v1alpha1.Problem {
	switch _, remedies := diagnose.Problems(s); {
	case !s.HasFormed() && len(remedies) == 0:
		return v1alpha1.Problem{}
	case s.HasFormed() && errors.Is(s.ViewErr, dial.ErrNames):
		return v1alpha1.Problem{Cause: diagnose.DNSFailure}
	}
	return diagnose.NoMemberList(s)
}
