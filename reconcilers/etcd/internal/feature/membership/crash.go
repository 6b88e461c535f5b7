package membership

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// The agent checks the disk only when a pod starts. The steps in this file restart a pod whose etcd
// keeps exiting, so that its agent can say why. Such a pod serves nothing, so that costs no quorum.

// RestartCrashLooping restarts a pod whose etcd has served and now crashes.
func (r *Reconciler) RestartCrashLooping(ctx context.Context) error {
	s := r.State
	if r.Act.HasActed() {
		return nil
	}
	for i := range min(s.Replicas(), s.SetReplicas()) {
		pod := s.Pod(i)
		// The rolling update restarts a pod with an older template.
		if pod == nil || !pod.DeletionTimestamp.IsZero() || !state.IsUpToDate(pod, s.Set) || diagnose.EtcdCrash(s, pod) == "" || wasMigratedAway(s, i) || s.HoldsNeededData(i) {
			continue
		}
		if !diagnose.HasServedSincePrepared(pod) {
			r.reportCrash(i)
			continue
		}
		action, err := r.Act.Begin(ctx)
		if action == nil {
			return err
		}
		r.Out.AgainWithin(state.RequeueWaiting)
		r.Out.Inform(v1alpha1.EventPodRestarted, fmt.Sprintf("Restarting pod %s so that its agent checks the disk: %s.", pod.Name, diagnose.EtcdCrash(s, pod)))
		return action.DeletePod(ctx, pod)
	}
	return nil
}

// wasMigratedAway reports whether those who joined this Etcd's cluster have removed the member of an
// ordinal. Its etcd keeps exiting for that reason, and its pod is left alone.
func wasMigratedAway(s *state.Observed, ordinal int) bool {
	if s.View != nil {
		_, listed := s.Member(ordinal)
		return !listed && s.IsMigrationSource()
	}
	ordinals, isSource := s.LastListed()
	return isSource && !slices.Contains(ordinals, ordinal)
}

// reportCrash names the remedy for a member that has never started in its pod, unless a new template
// may be the cause. Its disk is damaged or an old copy, or the node is at fault. A person has to tell which.
func (r *Reconciler) reportCrash(ordinal int) {
	s := r.State
	rolling := slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return !state.IsUpToDate(&p, s.Set) })
	if rolling && !s.IsTemplateVerified() || !s.CanSpare(ordinal) {
		return
	}
	r.Out.AgainWithin(state.RequeueWaiting)
	r.Out.FailWith(v1alpha1.ErrReplaceMember, diagnose.CrashingMember(s, ordinal))
}

// RestartPossiblyRemoved is for a migration source that gets no member list any more. Its members may
// all have been removed, and only their agents can tell. It restarts all such pods at once.
func (r *Reconciler) RestartPossiblyRemoved(ctx context.Context) error {
	s := r.State
	ordinals, isSource := s.LastListed()
	if s.ViewErr == nil || !isSource || s.Replicas() == 0 || diagnose.IsDecommissioned(s) {
		return nil
	}
	if s.NamespaceDeletedAt != nil { // It admits no new pod, so the running agents are asked instead.
		return nil
	}
	ordinals = slices.DeleteFunc(ordinals, func(i int) bool {
		pod := s.Pod(i)
		return pod == nil || !pod.DeletionTimestamp.IsZero() || diagnose.AgentResult(pod) != (agent.Result{}) || !diagnose.KeepsExiting(s, pod) || s.HoldsNeededData(i)
	})
	return act.ForEach(ctx, r.Act, ordinals, func(action *act.Action, i int) error {
		r.Out.AgainWithin(state.RequeueWaiting)
		r.Out.Inform(v1alpha1.EventPodRestarted, fmt.Sprintf("Restarting pod %s, whose etcd keeps exiting, "+
			"so that its agent checks whether the member was removed.", s.Names.Pod(i)))
		return action.DeletePod(ctx, s.Pod(i))
	})
}
