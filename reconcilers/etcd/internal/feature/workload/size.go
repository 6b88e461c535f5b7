package workload

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// prepareResize returns the size that the StatefulSet gets now. It first deletes the PVCs of members
// that a scale-in has removed. Nothing shrinks while a restore or a snapshot is pending.
func (r *Reconciler) prepareResize(ctx context.Context) (int, error) {
	s, current := r.State, r.State.SetReplicas()
	if s.Replicas() > 0 && guard.TargetSize(s.Recorded(), s.Progress()) < current {
		// A surplus pod whose agent had the old configuration may have joined since the first list. It
		// cannot become a voter after this one, because that takes longer than the rest of this reconcile.
		r.Observe.RefreshMembers(ctx)
	}
	if s.Set != nil && current == 0 && s.AwaitedPVC() != "" {
		return 0, nil
	}
	size, surplus := min(guard.TargetSize(s.Recorded(), s.Progress()), scaleOutLimit(s)), surplusPVCs(s)
	// A scale-out waits for a quorum, but that may need voters whose pods a restore of Kubernetes has taken away.
	for s.View == nil && s.IsScalingOut() && !s.IsShared() && size < s.Replicas() && s.IsVoter(size) {
		size++
	}
	// etcd refuses a new member during a downgrade, and the rolling update would wait for it forever.
	if s.Etcd.Status.Downgrade != "" && current > 0 {
		size = min(size, current)
	}
	if size >= current && len(surplus) == 0 {
		return size, nil
	}
	if blocked, err := r.Act.IsBlocked(ctx); blocked || r.Out.ChangesHeld {
		return max(size, current), err
	}
	if len(surplus) == 0 {
		return size, nil
	}
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return max(size, current), err
	}
	return size, action.DeletePVCs(ctx, surplus...)
}

// surplusPVCs returns the PVCs beyond spec.replicas, once none of their members is listed. A surplus
// pod that comes back gets a new PVC, so this is repeated until none is left. Hibernation keeps all PVCs.
func surplusPVCs(s *state.Observed) (out []*corev1.PersistentVolumeClaim) {
	op, n := s.Etcd.Status.ScaleOperation, s.Replicas()
	if op == nil || op.Type != v1alpha1.ScaleIn || n == 0 || s.View == nil || len(s.OwnMembers(n)) > 0 {
		return nil
	}
	for i := n; i < render.MaxOrdinals; i++ {
		out = append(out, s.AllPVCs(i)...)
	}
	return slices.DeleteFunc(out, func(pvc *corev1.PersistentVolumeClaim) bool { return !pvc.DeletionTimestamp.IsZero() })
}

// Members compete for nodes, and the scheduler does not know which of them vote. The rest of this
// file keeps a new member's pod from taking the node that a voter needs.

// scaleOutLimit returns the largest size that the StatefulSet may have now. While a voter needs a
// node, no pod is added, and new pods are removed if nodes are scarce. Otherwise unschedulable pods
// stay, because a cluster autoscaler adds nodes for them.
func scaleOutLimit(s *state.Observed) int {
	size := s.SetReplicas()
	if !s.IsScalingOut() || s.View == nil || size == 0 {
		return render.MaxOrdinals
	}
	needed, voterWaits, scarce := max(1, int(s.Etcd.Status.ScaleOperation.From)), diagnose.VoterLacksNode(s), false
	for i := range size {
		pod := s.Pod(i)
		if _, listed := s.Member(i); listed || pod != nil && diagnose.IsPrepared(pod) {
			needed = max(needed, i+1)
		}
		scarce = scarce || diagnose.Unschedulable(pod) != nil
	}
	switch {
	case voterWaits && scarce, s.IsRelaxingAffinity():
		return needed
	case voterWaits:
		return size
	}
	return render.MaxOrdinals
}

// preemptFor bounds how long new pods are deleted for a waiting voter. A pod that was created later
// than that won no race: the scheduler has tried the voter first.
const preemptFor = 2 * time.Minute

// FreeNodesForVoters deletes the pods that do not vote and have a node while a voter finds none. That
// can happen despite scaleOutLimit: after a forced deletion, without a quorum, or without a manager.
func (r *Reconciler) FreeNodesForVoters(ctx context.Context) error {
	s := r.State
	voter, ordinals := preemptionVictims(s)
	return act.ForEach(ctx, r.Act, ordinals, func(action *act.Action, i int) error {
		r.Out.AgainWithin(state.RequeueWaiting)
		if hasUnusedPVC(s, i) { // A local volume would tie the next pod to the voter's node.
			if err := action.DeletePVCs(ctx, s.PVC(i)); err != nil {
				return err
			}
		}
		pod := s.Pod(i)
		r.Out.Inform(v1alpha1.EventPodRestarted, fmt.Sprintf("Deleted pod %s, which does not vote yet, "+
			"so that voter %s can have node %s.", pod.Name, voter.Name, pod.Spec.NodeName))
		return action.DeletePod(ctx, pod)
	})
}

// preemptionVictims returns an unschedulable voter, and the ordinals of the pods that have to make way for it.
func preemptionVictims(s *state.Observed) (voter *corev1.Pod, ordinals []int) {
	for i := range s.SetReplicas() {
		if pod := s.Pod(i); diagnose.Unschedulable(pod) != nil && s.IsVoter(i) {
			voter = pod
		}
	}
	for i := range s.SetReplicas() {
		if pod := s.Pod(i); voter != nil && !s.IsVoter(i) && !diagnose.LacksNode(s, i) && pod.Spec.NodeName != "" && !conditions.IsPodReady(pod) &&
			!s.HoldsNeededData(i) && pod.CreationTimestamp.Sub(voter.CreationTimestamp.Time) <= preemptFor {
			ordinals = append(ordinals, i)
		}
	}
	return voter, ordinals
}

// hasUnusedPVC reports whether this scale-out created the PVC of an ordinal, and etcd never ran on it.
func hasUnusedPVC(s *state.Observed, ordinal int) bool {
	_, listed := s.Member(ordinal)
	pvc := s.PVC(ordinal)
	return pvc != nil && s.View != nil && !listed && !diagnose.IsPrepared(s.Pod(ordinal)) && s.IsScalingOut() &&
		!pvc.CreationTimestamp.Before(&s.Etcd.Status.ScaleOperation.StartedAt)
}
