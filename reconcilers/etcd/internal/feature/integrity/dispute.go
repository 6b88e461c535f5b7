package integrity

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// disputeProblem has a step with a command for each version of the data.
func disputeProblem(s *state.Observed) v1alpha1.Problem {
	p := choiceProblem(s)
	var first []v1alpha1.ProblemStep
	if s.IsPaused() {
		first = conditions.Do(pausedRemedy)
	}
	switch {
	case s.Etcd.Status.ScaleOperation == nil && s.Replicas() > 0 && s.Replicas() < s.SetReplicas():
		text := fmt.Sprintf("Set spec.replicas back to %d for now, because the scale-in cannot start until the members agree", s.SetReplicas())
		first = append(first, conditions.Do(text)...)
	case s.Etcd.Spec.PodDisruptionBudget == v1alpha1.BudgetDisabled:
		first = append(first, conditions.Do(
			"Do not drain the members' nodes meanwhile: spec.podDisruptionBudget is Disabled, so Quorate cannot stop an eviction")...)
	}
	p.Steps = append(first, p.Steps...)
	return p
}

func choiceProblem(s *state.Observed) v1alpha1.Problem {
	if !s.AwaitsDataChoice() {
		p := v1alpha1.Problem{
			Cause: "The members have different data.",
			Detail: fmt.Sprintf("Quorate keeps that of %s, as the annotation %s asks, and replaces the other members one at a time.",
				labelsOf(s, guard.TrustedMembers(s.Etcd)), v1alpha1.AnnotationTrustMember),
		}
		if s.Replicas() < 3 {
			p.Steps = conditions.Do("That takes three members, so set spec.replicas to 3")
		}
		return p
	}
	p := v1alpha1.Problem{
		Cause: "The members have different data, and no majority of independent copies agrees.",
		Risk:  "Quorate adds, restarts and replaces no member until you choose the data to keep.",
		Steps: conditions.Do("Find out which version is right. With a backup, the condition VersionsSaved says how"),
	}
	conjunction := "Either" // The steps are alternatives, which their numbers do not show.
	for _, group := range s.Etcd.Status.Repair.DataGroups {
		text := conjunction + " keep the data of " + labelsOf(s, group.Members)
		p.Steps, conjunction = append(p.Steps, conditions.Run(text, guard.TrustCommand(s.Etcd, group.Members[0]))...), "Or"
	}
	p.Steps = append(p.Steps, conditions.Do("Or restore a snapshot with --without-undo")...)
	return p
}

// membersOf returns the listed members that have one of the IDs.
func membersOf(s *state.Observed, ids []v1alpha1.HexID) []guard.Member {
	return slices.DeleteFunc(slices.Clone(s.View.Members), func(m guard.Member) bool { return !slices.Contains(ids, etcdclient.FormatID(m.ID)) })
}

func labelsOf(s *state.Observed, ids []v1alpha1.HexID) string {
	var labels []string
	for _, m := range membersOf(s, ids) {
		labels = append(labels, m.Label())
	}
	slices.Sort(labels)
	return strings.Join(labels, " and ")
}

// FollowChoice records a member as corrupt whose data differs from the chosen data. These members may
// be a majority, and a corrupt member counts for no quorum, so it takes one after the other.
func (r *Reconciler) FollowChoice(ctx context.Context) error {
	s := r.State
	if s.View == nil || !s.Etcd.Status.Repair.DataDisputed || s.AwaitsDataChoice() || r.Act.HasActed() {
		return nil
	}
	r.disarm(ctx, membersOf(s, guard.TrustedMembers(s.Etcd)))
	if m, ok := nextUntrusted(s); ok {
		r.markCorrupt(m, "the chosen data")
		r.Observe.RefreshMembers(ctx)
		r.Out.AgainWithin(state.RequeueImmediate)
	}
	return nil
}

// nextUntrusted returns a member that differs from the chosen one, and that the quorum does not need.
func nextUntrusted(s *state.Observed) (guard.Member, bool) {
	found, trusted := s.Etcd.Status.Repair, guard.TrustedMembers(s.Etcd)
	others := slices.DeleteFunc(slices.Clone(found.DataGroups), func(g v1alpha1.DataGroup) bool { return slices.Equal(g.Members, trusted) })
	if len(others) == len(found.DataGroups) || len(found.CorruptMembers) > 0 { // The chosen member was not compared, or a repair is under way.
		return guard.Member{}, false
	}
	for _, group := range others {
		for _, m := range membersOf(s, group.Members) {
			if count := guard.CountOf(s.View.Members); count.Margin() > 0 || count.Quorate() && !m.Healthy {
				return m, true
			}
		}
	}
	return guard.Member{}, false
}

// MoveLeadership takes the leadership from a member with wrong data, because the leader's database is
// what new members and lagging ones receive.
func (r *Reconciler) MoveLeadership(ctx context.Context) error {
	s := r.State
	if s.View == nil || !s.Leader().Leader || s.MayBeCopied(s.Leader()) {
		return nil
	}
	action, err := r.Act.Begin(ctx)
	if action != nil {
		action.TransferLeadership(ctx, s.Leader(), slices.DeleteFunc(slices.Clone(s.View.Members), s.MayBeCopied)...)
	}
	return err
}
