package rollout

import (
	"slices"

	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// nextWithOldTokenKey returns a pod that rejects the controller until it restarts, or -1. That happens if the
// token key was replaced, and the password was replaced too or does not exist. The controller then has no
// member list, or one in which the member looks unhealthy.
//
// A ready pod has served a linearizable read as a voter. The quorum can therefore spare one, if all pods
// are ready and the cluster is not known to have other members.
func nextWithOldTokenKey(s *state.Observed, states []diagnose.PodState) int {
	listed, isSource := s.LastListed()
	if s.HasSource() || isSource || s.IsMigrationSource() || len(listed) != len(states) || s.Etcd.Status.ScaleOperation != nil ||
		slices.ContainsFunc(states, func(p diagnose.PodState) bool { return !p.Ready }) {
		return -1
	}
	for _, i := range diagnose.Outdated(states) {
		m, isListed := s.Member(i)
		pod, rejects := s.Pod(i), diagnose.IsAccessDenied(s) || isListed && !m.Healthy
		if rejects && render.HasOtherTokenKey(pod, s.TokenKeyHash) && !s.HoldsNeededData(i) {
			return i
		}
	}
	return -1
}
