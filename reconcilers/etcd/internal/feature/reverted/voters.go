package reverted

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// HoldUnknownVoters holds an Etcd that was scaled out after the restored time. status.members has the later
// voters from then on, so they do not hold a released Etcd again.
func (r *Reconciler) HoldUnknownVoters(ctx context.Context) error {
	s, lost := r.State, lostVoters(r.State)
	if len(lost) > 0 { // For a minute after a restore, the cache may still have the later PVCs.
		if err := r.Observe.RefreshPods(ctx); err != nil {
			return err
		}
	}
	unknown := membersFromLog(s, r.loggedVoters(ctx))
	isUnknown := func(ordinal int) bool { return !isInStatus(s, ordinal) && s.PVC(ordinal) == nil }
	if len(unknown) == 0 && !slices.ContainsFunc(lost, isUnknown) {
		return nil
	}
	if err := r.hold(ctx); err != nil {
		return err
	}
	r.Out.Status.Members = append(r.Out.Status.Members, unknown...)
	return nil
}

func isInStatus(s *state.Observed, ordinal int) bool {
	return slices.ContainsFunc(guard.MembersWithoutForeign(s.Etcd), func(m v1alpha1.EtcdMember) bool { return m.Name == s.Names.Pod(ordinal) })
}

// lostVoters returns the ordinals of the voters beyond the StatefulSet. A scale-in
// leaves none, because it removes the members first.
func lostVoters(s *state.Observed) (ordinals []int) {
	if s.SetReplicas() == 0 || s.DeletedAt() != nil || s.View == nil && s.IsShared() {
		return nil
	}
	for i := s.SetReplicas(); i < render.MaxOrdinals; i++ {
		if m, isListed := s.Member(i); s.IsVoter(i) && (m.Started || !isListed) {
			ordinals = append(ordinals, i)
		}
	}
	return ordinals
}

// loggedVoters returns the voters of a cluster whose pods are too few for a quorum, and otherwise nil. Every
// pod's log must show that, because a single member may have missed a scale-in.
func (r *Reconciler) loggedVoters(ctx context.Context) (voters []uint64) {
	s, disks := r.State, r.Out.Status.Disks
	lacksLog := slices.ContainsFunc(disks, func(d v1alpha1.MemberDisk) bool { return d.State != v1alpha1.DiskLog })
	mayBeShared := s.IsShared() || len(s.Etcd.Status.Members) == 0 // An Etcd that adopts its volumes does not know yet.
	if s.View != nil || lacksLog || mayBeShared || s.DeletedAt() != nil || isInStatus(s, len(disks)) || s.PVC(len(disks)) != nil {
		return nil
	}
	for i := range disks {
		if voters = r.Remote.VotersReport(ctx, i).Voters; guard.Quorum(len(voters)) <= len(disks) || len(voters) > render.MaxOrdinals {
			return nil
		}
	}
	return voters
}

// membersFromLog returns the entries that status.members lacks. A log has no names, so the IDs go to the
// ordinals in any order. The next member list corrects that.
func membersFromLog(s *state.Observed, voters []uint64) (members []v1alpha1.EtcdMember) {
	ids := slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool {
		return slices.ContainsFunc(s.Etcd.Status.Members, func(m v1alpha1.EtcdMember) bool { return m.ID == etcdclient.FormatID(id) })
	})
	for i := range voters {
		if !isInStatus(s, i) && len(members) < len(ids) {
			members = append(members, v1alpha1.EtcdMember{Name: s.Names.Pod(i), ID: etcdclient.FormatID(ids[len(members)]), Role: v1alpha1.RoleVoter, Started: true})
		}
	}
	return members
}

func lostVotersProblem(s *state.Observed, ordinals []int) v1alpha1.Problem {
	var names []string
	for _, i := range ordinals {
		names = append(names, s.Names.Pod(i))
	}
	scale := shell.Command("kubectl", "scale", "-n", s.Etcd.Namespace, "etcd/"+s.Etcd.Name, fmt.Sprint("--replicas=", slices.Max(ordinals)+1))
	p := v1alpha1.Problem{
		Cause: "The cluster has voters without a pod (" + strings.Join(names, ", ") + "), " +
			"probably because Kubernetes was restored to a time before a scale-out.",
	}
	// quorate status shows the steps without the cause, so they name the voters themselves.
	const voters = "the voters without a pod: recreate their PVCs if their volumes still exist, and scale out"
	switch _, isHeld := gate.Held(s.Etcd); {
	case s.View != nil:
		p.Steps = append(conditions.Run("Either keep "+voters, scale),
			conditions.Run("Or remove them and their PVCs by releasing the Etcd", releaseCommand(s))...)
	case isHeld:
		p.Steps = conditions.Run("Before any release, keep "+voters, scale)
	default:
		p.Steps = conditions.Run("Keep "+voters, scale)
	}
	if s.View == nil && !hasQuorumWithout(s, len(ordinals)) {
		p.Risk = "The cluster has no quorum without them."
	}
	return p
}

// hasQuorumWithout reports whether the voters that the StatefulSet still has are enough for a quorum.
func hasQuorumWithout(s *state.Observed, lost int) bool {
	remaining := 0
	for i := range s.SetReplicas() {
		if s.IsVoter(i) {
			remaining++
		}
	}
	return remaining >= guard.Quorum(remaining+lost)
}
