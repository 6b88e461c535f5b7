package diagnose

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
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

// UnschedulableScaleOut says why a scale-out cannot be scheduled, or is zero. The problem stays while
// the new pods make way for a voter, so that the scale-out can still be given up.
func UnschedulableScaleOut(s *state.Observed) (p v1alpha1.Problem) {
	if !s.IsScalingOut() {
		return p
	}
	op := s.Etcd.Status.ScaleOperation
	var names []string
	withheld := VoterLacksNode(s)
	for i := int(op.From); i < int(op.To); i++ {
		pod := s.Pod(i)
		if rejected := Unschedulable(pod); rejected != nil && s.Clock.Since(pod.CreationTimestamp.Time) >= transientFor {
			names, p.Detail = append(names, pod.Name), rejected.Message
			if why := whyUnbound(s, s.PVC(i)).Text; why != "" {
				p.Detail = strings.TrimSuffix(p.Detail, ".") + "; " + why
			}
			if p.Steps = appendNew(p.Steps, memberProblem(s, pod).Steps); canShareNode(s, pod) {
				p.Steps = appendNew(p.Steps, do("If there are too few nodes, let members share a node with spec.pod.antiAffinity: Preferred"))
			}
		}
		withheld = withheld || !s.IsVoter(i) && (LacksNode(s, i) || pod.Spec.NodeName == "")
	}
	switch before := s.Condition(v1alpha1.ConditionStalled); {
	case len(names) == 0 && withheld && before != nil && before.Reason == v1alpha1.ReasonUnschedulable:
		return conditions.ProblemOf(s.Etcd.Status.Problems, *before)
	case len(names) == 0:
		return p
	case op.From > 0:
		p.Steps = append(p.Steps, do(fmt.Sprintf("To give up the scale-out, set spec.replicas back to %d", op.From))...)
	case !awaitsVolume(s, s.Pod(int(op.To)-1)): // Fewer members would lack their volumes too.
		p.Steps = append(p.Steps, do("To start with fewer members, lower spec.replicas")...)
	}
	p.Cause = "Kubernetes cannot schedule " + strings.Join(names, ", ")
	return p
}

// canShareNode reports whether an unschedulable pod might get a node without the required anti-affinity.
func canShareNode(s *state.Observed, pod *corev1.Pod) bool {
	isTooLarge := lacksCapacity(pod) && !strings.Contains(Unschedulable(pod).Message, "anti-affinity")
	return !render.PrefersAntiAffinity(s.Etcd) && !awaitsVolume(s, pod) && !isTooLarge
}

// awaitsVolume reports whether a pod is unschedulable because its PVC gets no volume.
func awaitsVolume(s *state.Observed, pod *corev1.Pod) bool {
	rejected := Unschedulable(pod)
	return rejected != nil && (strings.Contains(rejected.Message, "unbound immediate PersistentVolumeClaims") ||
		s.PodEvents[pod.Name].Obstacle.Reason == state.ReasonProvisioningFailed || whyUnbound(s, memberPVC(s, pod)).Text != "")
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
