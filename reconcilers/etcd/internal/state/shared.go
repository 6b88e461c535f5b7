package state

import (
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// ListedForeignMembers returns status.foreignMembers for the member list. It needs a View.
func ListedForeignMembers(s *Observed) (members []v1alpha1.ForeignMember) {
	for _, m := range etcdclient.StatusOf(s.ForeignMembers(), MaxMembers) {
		foreign := v1alpha1.ForeignMember{ID: m.ID, Name: m.Name, Role: m.Role, Reachability: v1alpha1.MemberReachabilityUnknown}
		if m.Healthy {
			foreign.Reachability = v1alpha1.MemberReachable
		}
		members = append(members, foreign)
	}
	return members
}

// OwnVotersNeeded returns guard.OwnVotersNeeded, or 0 if the cluster has no foreign voter. A voter whose health is unknown counts as down.
func OwnVotersNeeded(s *Observed) int {
	foreign, own := guard.CountOf(s.ForeignMembers()), guard.CountOf(s.OwnMembers(0)).Voters
	if s.View == nil {
		foreign.Voters, own = guard.ForeignVoters(s.Etcd), s.Recorded().Size()
	}
	if foreign.Voters == 0 {
		return 0
	}
	return guard.OwnVotersNeeded(own, foreign.Voters, foreign.Healthy)
}

// SharedClusterRisk explains why a member for which IsNeededBySharedCluster is true must not restart. It follows "because".
const SharedClusterRisk = "the shared cluster could lose its quorum if the other side evicted a pod meanwhile. " +
	"Repair the unhealthy voters, or finish or cancel the migration"

// IsNeededBySharedCluster reports whether a member must not restart, counting the voters as the PDB does. One or two
// members could then never restart, so they do while all voters are healthy, as in a cluster of their own.
func IsNeededBySharedCluster(s *Observed, ordinal int) bool {
	if m, _ := s.Member(ordinal); !m.Healthy || !m.Started || m.Learner {
		return false
	}
	if all := guard.CountOf(s.View.Members); s.Replicas() <= 2 && all.Healthy == all.Voters {
		return false
	}
	return guard.CountOf(s.OwnMembers(0)).Healthy <= OwnVotersNeeded(s)
}

// Source returns spec.etcd.bootstrapWithExistingCluster, unless a restore or a recovery has replaced the cluster
// that the Etcd had joined. The source is then another cluster, which must have no effect if it returns.
func Source(s *Observed) *v1alpha1.BootstrapWithExistingCluster {
	status := &s.Etcd.Status
	if status.Lineage != nil && len(status.SourceEndpoints) == 0 && s.IsTrue(v1alpha1.ConditionBootstrappedWithExistingCluster) {
		return nil
	}
	return s.Names.Settings().BootstrapWithExistingCluster
}

// JoiningSource returns spec.etcd.bootstrapWithExistingCluster until the join is complete, and nil otherwise.
func (s *Observed) JoiningSource() *v1alpha1.BootstrapWithExistingCluster {
	if s.IsTrue(v1alpha1.ConditionBootstrappedWithExistingCluster) {
		return nil
	}
	return s.Names.Settings().BootstrapWithExistingCluster
}

// HasSource reports whether this Etcd joins an existing cluster, or still shares that cluster with
// its original members.
func (s *Observed) HasSource() bool {
	return Source(s) != nil || len(s.Etcd.Status.BootstrapWithExistingClusterMembers) > 0
}

// IsMigrationSource reports whether others have joined this Etcd's cluster. They may remove its
// members, which must not be replaced then.
func (s *Observed) IsMigrationSource() bool { return len(s.ForeignMembers()) > 0 && !s.HasSource() }

// LastListed returns the ordinals of this Etcd's members in status.members, and whether that list
// shows a migration source. If an older manager has written the status, and an Etcd with the same
// name has joined, the ordinals may include those of members that the source has lost already.
func (s *Observed) LastListed() (ordinals []int, isSource bool) {
	isSource = len(s.Etcd.Status.Members) > 0 && s.IsShared() && !s.HasSource()
	for _, m := range guard.MembersWithoutForeign(s.Etcd) {
		ordinal, own := s.Names.Ordinal(m.Name)
		if own && !slices.Contains(ordinals, ordinal) && (!isSource || ordinal < s.Recorded().Size()) {
			ordinals = append(ordinals, ordinal)
		}
	}
	return ordinals, isSource
}

// IsShared reports whether the last member list had members of others, or a join is in progress.
func (s *Observed) IsShared() bool {
	return s.IsTrue(v1alpha1.ConditionClusterShared) || s.MayShareCluster()
}

// MayShareCluster is IsShared without the condition, which an older manager has not written. The recorded
// source members are no evidence: they stay for as long as the spec lists them, even after they have left.
func (s *Observed) MayShareCluster() bool {
	if s.JoiningSource() != nil && s.HasFormed() || guard.HasStartedForeignMembers(s.Etcd) || guard.HasDuplicateNames(s.Etcd.Status.Members) {
		return true
	}
	return slices.ContainsFunc(s.Etcd.Status.Members, func(m v1alpha1.EtcdMember) bool {
		_, own := s.Names.Ordinal(m.Name)
		return m.Name != "" && !own
	})
}
