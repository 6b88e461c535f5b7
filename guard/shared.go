package guard

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
)

// OwnVotersNeeded returns how many of its voters one side of a shared cluster has to keep available. The sides cannot
// coordinate their evictions, so each keeps a majority of its own voters, as the PodDisruptionBudget of every release
// does. Two such majorities are a quorum. A side keeps more if the other side lacks its majority. The CEL rule
// member-needed has the same formula.
func OwnVotersNeeded(own, foreign, healthyForeign int) int {
	return max(Quorum(own), Quorum(own+foreign)-healthyForeign)
}

// IsForeign reports whether status.foreignMembers lists a member.
func IsForeign(e *v1alpha1.Etcd, id v1alpha1.HexID) bool {
	return slices.ContainsFunc(e.Status.ForeignMembers, func(m v1alpha1.ForeignMember) bool { return m.ID == id })
}

// MembersWithoutForeign returns status.members without status.foreignMembers. Use it to find a member by its name,
// because both sides of a shared cluster can have the same names.
func MembersWithoutForeign(e *v1alpha1.Etcd) []v1alpha1.EtcdMember {
	return slices.DeleteFunc(slices.Clone(e.Status.Members), func(m v1alpha1.EtcdMember) bool { return IsForeign(e, m.ID) })
}

// ForeignVoters counts the voters in status.foreignMembers.
func ForeignVoters(e *v1alpha1.Etcd) (count int) {
	for _, m := range e.Status.ForeignMembers {
		if m.Role == v1alpha1.RoleVoter {
			count++
		}
	}
	return count
}

// ForeignIDs returns the IDs in status.foreignMembers. If a reachability is given, it returns only the members with one of those.
func ForeignIDs(e *v1alpha1.Etcd, only ...v1alpha1.Reachability) (ids []v1alpha1.HexID) {
	for _, m := range e.Status.ForeignMembers {
		if len(only) == 0 || slices.Contains(only, m.Reachability) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// notInName matches what could make the name of another side's member pass for a command in a message.
var notInName = regexp.MustCompile(`[^\pL\pN._:/@-]`)

// DescribeForeign lists these members of status.foreignMembers with their names and IDs.
func DescribeForeign(e *v1alpha1.Etcd, ids []v1alpha1.HexID) string {
	var labels []string
	for _, m := range e.Status.ForeignMembers {
		switch {
		case !slices.Contains(ids, m.ID):
		case m.Name == "":
			labels = append(labels, "ID "+string(m.ID))
		default:
			labels = append(labels, fmt.Sprintf("%.63s (ID %s)", notInName.ReplaceAllString(m.Name, "?"), m.ID))
		}
	}
	return strings.Join(labels, ", ")
}

// ExclusionFlags returns the flags of quorate restore etcd for the members that an operation gives up.
func ExclusionFlags(order v1alpha1.EtcdOperationSpec) (flags []string) {
	for _, name := range order.Without {
		flags = append(flags, "--without", name)
	}
	if len(order.WithoutForeign) > 0 {
		flags = append(flags, "--without-foreign", JoinIDs(order.WithoutForeign))
	}
	if order.AllowUncheckedForeign {
		flags = append(flags, "--allow-unchecked-foreign")
	}
	return flags
}

// JoinIDs separates IDs with commas.
func JoinIDs(ids []v1alpha1.HexID) string {
	var texts []string
	for _, id := range ids {
		texts = append(texts, string(id))
	}
	return strings.Join(texts, ",")
}

// HasStartedForeignMembers reports whether a member in status.foreignMembers may have data. One that the
// last member list shows without a name was only added, as by a mistaken etcdctl member add.
func HasStartedForeignMembers(e *v1alpha1.Etcd) bool {
	return slices.ContainsFunc(e.Status.ForeignMembers, func(foreign v1alpha1.ForeignMember) bool {
		return !slices.ContainsFunc(e.Status.Members, func(m v1alpha1.EtcdMember) bool {
			return m.ID == foreign.ID && m.Name == "" && m.Role == foreign.Role && foreign.Reachability != v1alpha1.MemberReachable
		})
	})
}

// HasDuplicateNames reports whether two members have the same name, so that they cannot belong to one Etcd.
func HasDuplicateNames(members []v1alpha1.EtcdMember) bool {
	seen := map[string]bool{}
	for _, m := range members {
		if m.Name != "" && seen[m.Name] {
			return true
		}
		seen[m.Name] = true
	}
	return false
}

// HasAbandonedMembers reports whether the other members of a shared cluster went with their Etcd.
func HasAbandonedMembers(e *v1alpha1.Etcd) bool {
	shared := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionClusterShared)
	return shared != nil && shared.Reason == v1alpha1.ReasonMembersAbandoned
}

func isJoining(e *v1alpha1.Etcd) bool {
	hasJoined := meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionBootstrappedWithExistingCluster)
	return len(e.Status.SourceEndpoints) > 0 && !hasJoined
}

// hasUnidentifiedMembers reports whether only the names show members of others, as in a status that an older manager has written.
func (p RecoveryPlan) hasUnidentifiedMembers(e *v1alpha1.Etcd) bool {
	members := MembersWithoutForeign(e)
	return HasDuplicateNames(members) ||
		slices.ContainsFunc(members, func(m v1alpha1.EtcdMember) bool { return m.Name != "" && p.lacks(m.Name) })
}

const (
	sharesItsCluster = "The Etcd shares its cluster with members that Quorate cannot stop, and they could continue as a second cluster. "
	importAMember    = "create a new Etcd with spec.etcd.restoreFrom. " +
		"To keep the latest writes, use a snapshot of a surviving member (etcdctl snapshot save, then quorate backup import). " +
		"If etcdctl cannot log in without a quorum, copy data/member/snap/db from a stopped member, and import it with --member-database."
)

// sharingObstacle says why members of others may keep the old cluster running, or is empty.
func (p RecoveryPlan) sharingObstacle(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec) string {
	conditions := e.Status.Conditions
	if ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady); ready != nil && ready.Reason == v1alpha1.ReasonDecommissioned {
		return "The Etcd is decommissioned: its cluster has continued without its members, so their data is outdated. " +
			"If that cluster is lost, create a new Etcd from the newest backup with spec.etcd.restoreFrom."
	}
	isShared := meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionClusterShared) || isJoining(e) ||
		HasStartedForeignMembers(e) || p.hasUnidentifiedMembers(e)
	isUnlisted := isShared && len(e.Status.ForeignMembers) == 0 // otherSideObstacle explains that.
	for _, id := range order.WithoutForeign {
		if !IsForeign(e, id) && !isUnlisted {
			return fmt.Sprintf("Cannot give up member %s: status.foreignMembers does not list that ID. "+
				"To exclude a member of this Etcd, use --without (spec.without) with its name.", id)
		}
	}
	switch {
	case !isShared:
		return ""
	case meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionQuorate):
		return sharesItsCluster + "The cluster has a quorum, so finish or cancel the migration first, " +
			"or remove members that are gone for good with etcdctl member remove."
	}
	return p.otherSideObstacle(e, order)
}

// otherSideObstacle is empty if the other side of a shared cluster without a quorum is given up, and nothing shows that it runs.
func (p RecoveryPlan) otherSideObstacle(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec) string {
	all, answering, unchecked := ForeignIDs(e), ForeignIDs(e, v1alpha1.MemberReachable), ForeignIDs(e, v1alpha1.MemberReachabilityUnknown)
	switch {
	case len(answering) > 0:
		return sharesItsCluster + "These members still answer: " + DescribeForeign(e, answering) +
			". Bring the missing members back if you can. Otherwise, stop all members of one side, and recover the other side."
	case HasAbandonedMembers(e) && !isJoining(e): // The deletion of their Etcd has given them up.
		return ""
	case len(all) == 0, p.hasUnidentifiedMembers(e):
		return sharesItsCluster + "The status does not identify those members. Upgrade Quorate and its CRDs, " +
			"and delete one of this Etcd's pods to upgrade its agent. Otherwise, " + importAMember
	case slices.ContainsFunc(all, func(id v1alpha1.HexID) bool { return !slices.Contains(order.WithoutForeign, id) }):
		return sharesItsCluster + "Only if all of them are lost for good and powered off, give them up with --without-foreign " +
			JoinIDs(all) + " (spec.withoutForeign)."
	case len(unchecked) > 0 && !order.AllowUncheckedForeign:
		return fmt.Sprintf("No agent could check whether these members still answer: %s. That takes a running pod with its data and an agent of "+
			"this release. The check also fails while DNS does not respond, or another server answers at a member's address. "+
			"If you are sure that they are powered off, waive the check with --allow-unchecked-foreign (spec.allowUncheckedForeign).",
			DescribeForeign(e, unchecked))
	}
	return ""
}
