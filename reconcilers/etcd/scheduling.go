package etcd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Members compete for nodes, and the scheduler does not know which of them vote. This file keeps a
// new member's pod from taking the node that a voter needs.

// preemptFor bounds how long new pods are deleted for a waiting voter. A pod that was created later
// still lost no race: the scheduler has tried the voter first.
const preemptFor = 2 * time.Minute

// isVoter goes by the live member list, or by the last one while there is none.
func (c *etcdCycle) isVoter(ordinal int) bool {
	if c.view != nil {
		m, listed := c.own(ordinal)
		return listed && !m.Learner
	}
	return slices.ContainsFunc(c.etcd.Status.Members, func(m v1alpha1.EtcdMember) bool {
		return m.Name == c.names.pod(ordinal) && m.Role == v1alpha1.RoleVoter
	})
}

// unschedulable returns the condition with which the scheduler has rejected a pod, or nil.
func unschedulable(pod *corev1.Pod) *corev1.PodCondition {
	if pod == nil || !pod.DeletionTimestamp.IsZero() {
		return nil
	}
	for i, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
			return &pod.Status.Conditions[i]
		}
	}
	return nil
}

// lacksNode reports whether the member of an ordinal needs a node now, or will in a moment.
func (c *etcdCycle) lacksNode(ordinal int) bool {
	pod := c.podOf(ordinal)
	return pod == nil || !pod.DeletionTimestamp.IsZero() || unschedulable(pod) != nil
}

func (c *etcdCycle) voterLacksNode() bool {
	for i := range c.recorded().StatefulSet {
		if c.isVoter(i) && c.lacksNode(i) {
			return true
		}
	}
	return false
}

func (c *etcdCycle) isScalingOut() bool {
	op := c.etcd.Status.ScaleOperation
	return op != nil && op.Type == v1alpha1.ScaleOut && c.replicas() > 0
}

// scaleOutLimit returns the largest size that the StatefulSet may have now. While a voter needs a
// node, no pod is added, and new pods are removed if nodes are scarce. Otherwise unschedulable pods
// stay, because a cluster autoscaler adds nodes for them.
func (c *etcdCycle) scaleOutLimit() int {
	size := c.recorded().StatefulSet
	if !c.isScalingOut() || c.view == nil || size == 0 {
		return maxOrdinals
	}
	needed, voterWaits, scarce := max(1, int(c.etcd.Status.ScaleOperation.From)), c.voterLacksNode(), false
	for i := range size {
		pod, _, listed := c.memberAt(i)
		if listed || pod != nil && prepared(pod) {
			needed = max(needed, i+1)
		}
		scarce = scarce || unschedulable(pod) != nil
	}
	switch {
	case voterWaits && scarce, c.isRelaxingAffinity():
		return needed
	case voterWaits:
		return size
	}
	return maxOrdinals
}

// isRelaxingAffinity reports whether spec lets members share a node while older pods still forbid it.
// A pod's required anti-affinity also keeps new pods off its node, so those pods restart first.
func (c *etcdCycle) isRelaxingAffinity() bool {
	return c.prefersAntiAffinity() && slices.ContainsFunc(c.pods, func(p corev1.Pod) bool { return requiresOwnNode(&p) })
}

func requiresOwnNode(pod *corev1.Pod) bool {
	a := pod.Spec.Affinity
	return a != nil && a.PodAntiAffinity != nil && slices.ContainsFunc(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution, func(term corev1.PodAffinityTerm) bool {
		return term.LabelSelector != nil && term.LabelSelector.MatchLabels[labelManagedBy] == ManagedBy
	})
}

// freeNodes deletes the pods that do not vote and have a node while a voter finds none. That can
// happen despite scaleOutLimit: after a forced deletion, without a quorum, or without a manager.
func (c *etcdCycle) freeNodes(ctx context.Context) error {
	var voter *corev1.Pod
	for i := range c.recorded().StatefulSet {
		if pod := c.podOf(i); c.isVoter(i) && unschedulable(pod) != nil {
			voter = pod
		}
	}
	if voter == nil || c.acted {
		return nil
	}
	for i := range c.recorded().StatefulSet {
		pod := c.podOf(i)
		if c.isVoter(i) || c.lacksNode(i) || pod.Spec.NodeName == "" || ready(pod) || c.holdsNeededData(i) ||
			pod.CreationTimestamp.Sub(voter.CreationTimestamp.Time) > preemptFor {
			continue
		}
		if waits, err := c.untouched(ctx); err != nil || waits {
			return err
		}
		if claim := c.unusedClaim(i); claim != nil { // A local volume would tie the next pod to the voter's node.
			if err := c.deleteExactly(ctx, claim); err != nil {
				return err
			}
		}
		c.acted = true
		c.AgainWithin(busy)
		c.Inform(v1alpha1.EventPodRestarted, fmt.Sprintf("Deleted pod %s, which does not vote yet, so that voter %s can have node %s.", pod.Name, voter.Name, pod.Spec.NodeName))
		if err := c.deleteExactly(ctx, pod); err != nil {
			return err
		}
	}
	return nil
}

// unusedClaim returns the PVC of an ordinal if this scale-out created it and etcd never ran on it.
func (c *etcdCycle) unusedClaim(ordinal int) *corev1.PersistentVolumeClaim {
	pod, _, listed := c.memberAt(ordinal)
	claim := c.claimOf(ordinal)
	if claim == nil || c.view == nil || listed || prepared(pod) || !c.isScalingOut() || claim.CreationTimestamp.Before(&c.etcd.Status.ScaleOperation.StartedAt) {
		return nil
	}
	return claim
}

// unschedulableText says why a scale-out cannot be scheduled, or is empty. The text stays while the
// new pods make way for a voter, so that the scale-out can still be given up.
func (c *etcdCycle) unschedulableText() string {
	if !c.isScalingOut() {
		return ""
	}
	op := c.etcd.Status.ScaleOperation
	var names []string
	cause, withheld := "", c.voterLacksNode()
	for i := int(op.From); i < int(op.To); i++ {
		pod := c.podOf(i)
		if rejected := unschedulable(pod); rejected != nil && c.Clock.Since(pod.CreationTimestamp.Time) >= passing {
			names, cause = append(names, pod.Name), rejected.Message
		}
		withheld = withheld || !c.isVoter(i) && (c.lacksNode(i) || c.podOf(i).Spec.NodeName == "")
	}
	switch before := c.Condition(v1alpha1.ConditionStalled); {
	case len(names) == 0 && withheld && before != nil && before.Reason == v1alpha1.ReasonUnschedulable:
		return before.Message
	case len(names) == 0:
		return ""
	}
	giveUp := fmt.Sprintf("set spec.replicas back to %d", op.From)
	if op.From == 0 {
		giveUp = "lower spec.replicas"
	}
	return fmt.Sprintf("Kubernetes cannot schedule %s: %s Add nodes or storage, let members share a node with spec.pod.antiAffinity: Preferred, or %s.",
		strings.Join(names, ", "), sentence(cause), giveUp)
}
