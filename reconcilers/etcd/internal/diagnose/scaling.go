package diagnose

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Unschedulable returns the condition with which the scheduler has rejected a pod, or nil.
func Unschedulable(pod *corev1.Pod) *corev1.PodCondition {
	if pod == nil || !pod.DeletionTimestamp.IsZero() {
		return nil
	}
	for i, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return &pod.Status.Conditions[i]
		}
	}
	return nil
}

// LacksNode reports whether the member of an ordinal needs a node now, or will in a moment.
func LacksNode(s *state.Observed, ordinal int) bool {
	pod := s.Pod(ordinal)
	return pod == nil || !pod.DeletionTimestamp.IsZero() || Unschedulable(pod) != nil
}

// VoterLacksNode reports whether LacksNode is true of any voter.
func VoterLacksNode(s *state.Observed) bool {
	for i := range s.SetReplicas() {
		if s.IsVoter(i) && LacksNode(s, i) {
			return true
		}
	}
	return false
}

// UnschedulableScaleOut says why a scale-out cannot be scheduled, or is empty. The text stays while
// the new pods make way for a voter, so that the scale-out can still be given up.
func UnschedulableScaleOut(s *state.Observed) string {
	if !s.IsScalingOut() {
		return ""
	}
	op := s.Etcd.Status.ScaleOperation
	var names []string
	cause, withheld := "", VoterLacksNode(s)
	for i := int(op.From); i < int(op.To); i++ {
		pod := s.Pod(i)
		if rejected := Unschedulable(pod); rejected != nil && s.Clock.Since(pod.CreationTimestamp.Time) >= transientFor {
			names, cause = append(names, pod.Name), rejected.Message
			if why := whyUnbound(s, s.PVC(i)).Text; why != "" {
				cause = strings.TrimSuffix(cause, ".") + "; " + why
			}
		}
		withheld = withheld || !s.IsVoter(i) && (LacksNode(s, i) || pod.Spec.NodeName == "")
	}
	switch before := s.Condition(v1alpha1.ConditionStalled); {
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
		strings.Join(names, ", "), WithPeriod(cause), giveUp)
}

// ScaleOperation describes status.scaleOperation, which must be set.
func ScaleOperation(s *state.Observed) string {
	switch op := s.Etcd.Status.ScaleOperation; {
	case op.Type == v1alpha1.RemoveBootstrapMembers:
		return "Removing the members of the existing cluster that the spec no longer lists."
	case op.Type == v1alpha1.ScaleIn && op.From == op.To:
		return fmt.Sprintf("Removing leftover members to return to %s.", Count(op.To, "member"))
	case op.From == 0 && s.JoiningSource() != nil:
		return fmt.Sprintf("Joining the existing cluster with %s.", Count(op.To, "member"))
	case op.From == 0:
		return fmt.Sprintf("Creating a cluster of %s.", Count(op.To, "member"))
	case op.Type == v1alpha1.ScaleIn:
		return fmt.Sprintf("Scaling in from %d to %s.", op.From, Count(op.To, "member"))
	default:
		return fmt.Sprintf("Scaling out from %d to %d members.", op.From, op.To)
	}
}

// StartingPod names a pod whose agent has just started and is not ready yet, or is empty. The pod's member may be healthy
// already, but neither the PDB nor admission counts it.
func StartingPod(s *state.Observed) string {
	for _, pod := range s.Pods {
		sidecar, since := statusOf(pod.Status.ContainerStatuses, render.GuardContainer), pod.CreationTimestamp
		if sidecar.State.Running != nil {
			since = sidecar.State.Running.StartedAt
		}
		if sidecar.Name != "" && !sidecar.Ready && s.Clock.Since(since.Time) < StartTimeout {
			return pod.Name
		}
	}
	return ""
}
