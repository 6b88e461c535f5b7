package membership

import (
	"context"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/parallel"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// RecordForeignMembers keeps status.foreignMembers current while there is no member list. It asks the agents even
// if the cluster is not known to be shared, because others join without this manager.
func (r *Reconciler) RecordForeignMembers(ctx context.Context) error {
	s, status := r.State, r.Out.Status
	if s.View != nil {
		return nil
	}
	reports := parallel.Map(guard.NewestLogs(status.Disks), func(disk v1alpha1.MemberDisk) agent.VotersReport {
		ordinal, _ := s.Names.Ordinal(disk.Name)
		return r.Remote.VotersReport(ctx, ordinal)
	})
	status.ForeignMembers = foreignMembers(s, reports)
	if s.JoiningSource() == nil {
		return nil
	}
	// Only a voter is known to have all the data, and its agent may have promoted it after the last member list.
	for i, m := range status.Members {
		if slices.ContainsFunc(loggedVoters(reports), func(id uint64) bool { return etcdclient.FormatID(id) == m.ID }) {
			status.Members[i].Role = v1alpha1.RoleVoter
		}
	}
	return nil
}

// foreignMembers adds what the agents report to what the status has. The reports are ordered from the newest log to the
// oldest. No member is dropped, because the last member list may be newer than every log that is left.
func foreignMembers(s *state.Observed, reports []agent.VotersReport) []v1alpha1.ForeignMember {
	reported := map[v1alpha1.HexID][]agent.ForeignMember{}
	for _, report := range reports {
		for _, m := range report.Foreign {
			reported[etcdclient.FormatID(m.ID)] = append(reported[etcdclient.FormatID(m.ID)], m)
		}
	}
	members := slices.Clone(s.Etcd.Status.ForeignMembers)
	for _, m := range guard.MembersWithoutForeign(s.Etcd) { // An older manager has not recorded them.
		if _, hasOwnName := s.Names.Ordinal(m.Name); m.Name != "" && !hasOwnName || len(reported[m.ID]) > 0 {
			members = append(members, v1alpha1.ForeignMember{ID: m.ID, Name: m.Name, Role: m.Role})
		}
	}
	// Only voters are taken from a log, because it also has the learners that etcd has rejected.
	for _, voter := range loggedVoters(reports) {
		id := etcdclient.FormatID(voter)
		if i := slices.IndexFunc(members, func(m v1alpha1.ForeignMember) bool { return m.ID == id }); i >= 0 {
			members[i].Role = v1alpha1.RoleVoter
		} else if len(reported[id]) > 0 {
			members = append(members, v1alpha1.ForeignMember{ID: id, Role: v1alpha1.RoleVoter})
		}
	}
	for i, m := range members {
		members[i].Reachability = reachability(reported[m.ID])
	}
	return members[:min(len(members), state.MaxMembers)]
}

// loggedVoters returns the voters in the newest log that an agent could read.
func loggedVoters(reports []agent.VotersReport) []uint64 {
	for _, report := range reports {
		if len(report.Voters) > 0 {
			return report.Voters
		}
	}
	return nil
}

func reachability(checks []agent.ForeignMember) v1alpha1.Reachability {
	switch {
	case slices.ContainsFunc(checks, func(m agent.ForeignMember) bool { return m.Answers }):
		return v1alpha1.MemberReachable
	case len(checks) == 0, slices.ContainsFunc(checks, func(m agent.ForeignMember) bool { return !m.Silent }):
		return v1alpha1.MemberReachabilityUnknown
	}
	return v1alpha1.MemberUnreachable
}
