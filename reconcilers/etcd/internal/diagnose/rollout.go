package diagnose

import (
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// PodState is what the pod of one ordinal means for a rolling update.
type PodState struct {
	Name string
	// UpToDate is set if the pod has the current template, or will get it when it is created.
	UpToDate bool
	Ready    bool
	// Serving is set if the pod is ready, its member is a healthy voter, or its data would be lost with it.
	Serving bool
	// Running is set if etcd runs, and Down if the pod cannot run as it is. A pod that is neither is starting.
	Running, Down bool
	// AwaitsPeers is set if the agent waits for other members, which says nothing about the template.
	AwaitsPeers bool
	// DistrustsPeers is set if the member rejects new connections from the others until it restarts.
	DistrustsPeers bool
	UnreadyFor     time.Duration
}

// PodStates returns the state of each ordinal. It leaves out the members that a scale-in has removed,
// since nothing waits for their pods.
func PodStates(s *state.Observed) []PodState {
	size := s.SetReplicas()
	if op := s.Etcd.Status.ScaleOperation; op != nil && op.Type == v1alpha1.ScaleIn && s.View != nil {
		for ; size > int(op.To); size-- {
			if _, listed := s.Member(size - 1); listed {
				break
			}
		}
	}
	out := make([]PodState, size)
	for i := range out {
		out[i] = podState(s, i)
	}
	return out
}

func podState(s *state.Observed, ordinal int) PodState {
	pod := s.Pod(ordinal)
	if pod == nil || !pod.DeletionTimestamp.IsZero() {
		return PodState{Name: s.Names.Pod(ordinal), UpToDate: true}
	}
	p := PodState{
		Name: pod.Name, UpToDate: state.IsUpToDate(pod, s.Set), Ready: conditions.IsPodReady(pod),
		Running: IsEtcdRunning(s, pod), UnreadyFor: s.Clock.Since(unreadySince(pod)),
	}
	m, listed := s.Member(ordinal)
	preparing := prepareStatus(pod).State.Running
	p.AwaitsPeers = !p.Ready && (AgentResult(pod).Cause == agent.CauseWaited || preparing != nil && s.Clock.Since(preparing.StartedAt.Time) >= StartTimeout)
	p.Serving = p.Ready || listed && !m.Learner && m.Started && m.Healthy || s.HoldsNeededData(ordinal)
	p.DistrustsPeers = DistrustsPeers(s, pod) && !s.HoldsNeededData(ordinal)
	p.Down = !p.Serving && !p.Running && (PodProblem(s, pod).Text != "" || p.UnreadyFor >= StartTimeout)
	return p
}

// Outdated returns the ordinals whose pods have an older template.
func Outdated(states []PodState) (ordinals []int) {
	for i, p := range states {
		if !p.UpToDate {
			ordinals = append(ordinals, i)
		}
	}
	return ordinals
}

// IsSteady reports whether the cluster belongs to this Etcd alone, and all its pods have the current template.
func IsSteady(s *state.Observed) bool {
	return s.Replicas() > 0 && len(s.ForeignMembers()) == 0 && s.StoppingPod() == "" && s.Set != nil && s.Set.DeletionTimestamp.IsZero() &&
		s.Set.Status.ObservedGeneration == s.Set.Generation && len(Outdated(PodStates(s))) == 0
}
