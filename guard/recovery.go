package guard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
)

// RecoveryPlan says on which volume an EtcdOperation begins the new cluster, or why it must not.
type RecoveryPlan struct {
	// Members has each of the Etcd's members with what is known of its volume.
	Members []v1alpha1.MemberDisk `json:"members"`
	// Founder is one of them, unless the plan is blocked.
	Founder v1alpha1.MemberDisk `json:"founder,omitzero"`
	// Abandoned are the silent members that the order gives up, and Silent the other silent ones.
	Abandoned []string `json:"abandoned,omitempty"`
	Silent    []string `json:"silent,omitempty"`
	// Blocked is why the operation is refused, with the remedy; empty if it is not.
	Blocked string `json:"blocked,omitempty"`
}

// PlanRecovery decides by an Etcd's status, so a person's plan and the controller agree.
func PlanRecovery(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec) RecoveryPlan {
	p := RecoveryPlan{Members: disksOf(e)}
	var kept []v1alpha1.MemberDisk
	for _, d := range p.Members {
		switch givenUp, silent := slices.Contains(order.Without, d.Name), d.State == v1alpha1.DiskUnknown; {
		case givenUp && silent:
			p.Abandoned = append(p.Abandoned, d.Name)
		case silent:
			p.Silent, kept = append(p.Silent, d.Name), append(kept, d)
		case !givenUp:
			kept = append(kept, d)
		}
	}
	p.Blocked = p.unfit(e, order)
	if p.Blocked != "" {
		return p
	}
	if len(kept) == 0 {
		p.Blocked = "All members are excluded, but the new cluster needs the volume of one member. Annotate the pod and the PVC of one member with " +
			v1alpha1.AnnotationSkipProtection + "=true, delete both, and do not exclude that member."
		return p
	}
	best := slices.MaxFunc(kept, compareDisks)
	if order.Kind == v1alpha1.OperationRecoverQuorum {
		p.Blocked = p.unrecoverable(e, order, best)
		if p.Blocked == "" {
			best, p.Blocked = survivorOf(e, kept)
		}
	} else {
		p.Blocked = undecidedSafetySnapshot(e, order)
	}
	if p.Blocked == "" {
		p.Founder = best
	}
	return p
}

// survivorOf returns the newest log, unless its data may be wrong. A user then chooses, because a
// recovery deletes the other copies, and an older log lacks the last writes. At least one disk has a log.
func survivorOf(e *v1alpha1.Etcd, disks []v1alpha1.MemberDisk) (_ v1alpha1.MemberDisk, blocked string) {
	found, ids := e.Status.Repair, map[string]v1alpha1.HexID{}
	for _, m := range MembersWithoutForeign(e) {
		ids[m.Name] = m.ID
	}
	logs := NewestLogs(disks)
	var choices []string
	for _, d := range logs {
		isCorrupt := slices.Contains(found.CorruptMembers, ids[d.Name])
		isSound := !isCorrupt && !found.DataDisputed
		if isSound && compareDisks(d, logs[0]) == 0 || slices.Contains(TrustedMembers(e), ids[d.Name]) {
			return d, ""
		}
		note := ""
		if isCorrupt {
			note = ", data known to be wrong"
		}
		if ids[d.Name] != "" {
			choices = append(choices, fmt.Sprintf("For %s (log index %d%s), run %q.", d.Name, d.Index, note, TrustCommand(e, ids[d.Name])))
		}
	}
	return v1alpha1.MemberDisk{}, fmt.Sprintf("The members had different data, and that of %s, which has the newest log, may be wrong. "+
		"Restore a snapshot, or choose the member to recover from and try again. %s", logs[0].Name, strings.Join(choices, " "))
}

// NewestLogs returns the disks that have a log, from the newest log to the oldest.
func NewestLogs(disks []v1alpha1.MemberDisk) []v1alpha1.MemberDisk {
	logs := slices.DeleteFunc(slices.Clone(disks), func(d v1alpha1.MemberDisk) bool { return d.State != v1alpha1.DiskLog })
	slices.SortStableFunc(logs, func(a, b v1alpha1.MemberDisk) int { return compareDisks(b, a) })
	return logs
}

// compareDisks orders logs as raft does in an election. The committed index would be the wrong
// measure, since a follower learns late what is committed.
func compareDisks(a, b v1alpha1.MemberDisk) int {
	rank := []v1alpha1.DiskState{v1alpha1.DiskUnknown, v1alpha1.DiskDamaged, v1alpha1.DiskEmpty, v1alpha1.DiskLog}
	return cmp.Or(cmp.Compare(slices.Index(rank, a.State), slices.Index(rank, b.State)), cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// disksOf returns the reported disks. While there are none, a healthy member has its log.
func disksOf(e *v1alpha1.Etcd) (out []v1alpha1.MemberDisk) {
	if len(e.Status.Disks) > 0 {
		return e.Status.Disks
	}
	for i := range e.Status.Replicas {
		d := v1alpha1.MemberDisk{Name: fmt.Sprintf("%s-%d", e.Name, i), State: v1alpha1.DiskUnknown}
		if slices.ContainsFunc(MembersWithoutForeign(e), func(m v1alpha1.EtcdMember) bool { return m.Name == d.Name && m.Healthy }) {
			d.State = v1alpha1.DiskLog
		}
		out = append(out, d)
	}
	return out
}

func (p RecoveryPlan) lacks(name string) bool {
	return !slices.ContainsFunc(p.Members, func(d v1alpha1.MemberDisk) bool { return d.Name == name })
}

// unfit returns what speaks against an operation of either kind.
func (p RecoveryPlan) unfit(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec) string {
	s := e.Status
	switch stranger := slices.IndexFunc(order.Without, p.lacks); {
	case !e.DeletionTimestamp.IsZero():
		return "The Etcd is being deleted."
	case e.Annotations[v1alpha1.AnnotationHeldByRestore] != "":
		return "The Etcd is on hold after a restore of the Kubernetes cluster. Release the hold first."
	case s.Recovery != nil && s.Recovery.Operation != "":
		return fmt.Sprintf("EtcdOperation %s is in progress. Wait for it to finish, or delete it.", s.Recovery.Operation)
	case e.Spec.Paused:
		return "The Etcd is paused. Unset spec.paused first."
	case s.ClusterID == "":
		return "The Etcd has never formed a cluster. To start from a backup, create the Etcd with target: {latest: true} in spec.etcd.restoreFrom."
	case order.ClusterID != "" && order.ClusterID != s.ClusterID:
		return fmt.Sprintf("The operation was created for cluster %s (spec.clusterID), but the Etcd has cluster %s now. "+
			"The operation may have run already.", order.ClusterID, s.ClusterID)
	case ptr.Deref(e.Spec.Replicas, 0) == 0 || len(p.Members) == 0:
		return "The Etcd is hibernated. Set spec.replicas above 0 first."
	case stranger >= 0:
		refusal := fmt.Sprintf("Cannot exclude %q: it is not a member of this Etcd.", order.Without[stranger])
		return strings.TrimSpace(refusal + " " + p.sharingObstacle(e, order))
	}
	return p.sharingObstacle(e, order)
}

func (p RecoveryPlan) unrecoverable(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec, best v1alpha1.MemberDisk) string {
	const remedy = "Bring these members back. Only if they are permanently lost, exclude each with --without (spec.without)."
	switch left, voters := VotersKept(e, order); {
	case meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionQuorate):
		return "The Etcd has a quorum, and Quorate replaces lost members automatically."
	case left >= Quorum(voters):
		return fmt.Sprintf("The cluster can regain its quorum without data loss: %d of %d voters have or may have their data. %s",
			left, voters, remedy)
	case len(p.Silent) > 0:
		return fmt.Sprintf("Unreachable members may have newer writes: %s. %s", strings.Join(p.Silent, ", "), remedy)
	case best.State != v1alpha1.DiskLog:
		return "No member has any data left. Restore the latest state of a backup instead: " +
			"replace --recover-quorum with --latest --without-undo."
	case isJoining(e) && !p.hasVotersLog(e, order):
		return "No member of this Etcd is known to have received all data of the cluster that it was joining. " +
			"Instead, " + importAMember
	}
	return ""
}

// hasVotersLog reports whether a voter that the operation keeps has its log.
func (p RecoveryPlan) hasVotersLog(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec) bool {
	return slices.ContainsFunc(MembersWithoutForeign(e), func(m v1alpha1.EtcdMember) bool {
		hasLog := slices.ContainsFunc(NewestLogs(p.Members), func(d v1alpha1.MemberDisk) bool { return d.Name == m.Name })
		return hasLog && m.Role == v1alpha1.RoleVoter && !slices.Contains(order.Without, m.Name)
	})
}

// VotersLeft counts the voters of the last member list, and those of them that are neither given
// up nor known to have lost their log. Without a list, every member counts as a voter. So does one that
// is given up: agents join and promote their members without the controller, so the list may be out of date.
func VotersLeft(e *v1alpha1.Etcd, givenUp []string) (left, voters int) {
	return VotersKept(e, v1alpha1.EtcdOperationSpec{Without: givenUp})
}

// VotersKept is VotersLeft for the own and the foreign members that an operation gives up.
func VotersKept(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec) (left, voters int) {
	for _, m := range e.Status.ForeignMembers {
		if m.Role == v1alpha1.RoleVoter && !HasAbandonedMembers(e) && !slices.Contains(order.WithoutForeign, m.ID) {
			left++
		}
	}
	ownLeft, own := ownVotersLeft(e, order.Without)
	return left + ownLeft, own + ForeignVoters(e)
}

func ownVotersLeft(e *v1alpha1.Etcd, givenUp []string) (left, voters int) {
	var names []string
	for _, m := range MembersWithoutForeign(e) {
		if m.Role == v1alpha1.RoleVoter {
			names = append(names, m.Name)
		}
	}
	lost := slices.Clone(givenUp)
	for _, d := range disksOf(e) {
		if len(e.Status.Members) == 0 || slices.Contains(givenUp, d.Name) && !slices.Contains(names, d.Name) {
			names = append(names, d.Name)
		}
		if d.State == v1alpha1.DiskEmpty || d.State == v1alpha1.DiskDamaged {
			lost = append(lost, d.Name)
		}
	}
	if voters = len(names); HasAbandonedMembers(e) { // An older manager has not recorded those as foreign.
		names = slices.DeleteFunc(slices.Compact(names), RecoveryPlan{Members: disksOf(e)}.lacks)
	}
	return len(slices.DeleteFunc(names, func(name string) bool { return slices.Contains(lost, name) })), voters
}
