package diagnose

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Problem is what keeps a pod from running. It is zero if nothing does.
type Problem struct {
	Text string
	// Remedy is what a person has to do. It is empty if the problem may go away by itself.
	Remedy string
}

// PodProblem returns the first problem of a pod.
func PodProblem(s *state.Observed, pod *corev1.Pod) Problem {
	if !pod.DeletionTimestamp.IsZero() {
		return Problem{Text: "its pod is being deleted"}
	}
	if rejected := Unschedulable(pod); rejected != nil {
		return Problem{"its pod is not scheduled: " + rejected.Message, "Each member needs a node of its own that fits spec.pod, and a volume that can be made there"}
	}
	if result := AgentResult(pod); result.Text != "" {
		return Problem{WithoutIDs(result.Text), agentRemedy(result.Cause)}
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if isCrashLooping(s, pod, c) {
			return Problem{"container " + c.Name + " ends again and again" + LastExit(c), crashRemedy(s, c.Name)}
		}
		if w := c.State.Waiting; w != nil && w.Reason != "" && w.Reason != "PodInitializing" && w.Reason != "ContainerCreating" {
			return Problem{strings.TrimSuffix("container "+c.Name+": "+w.Reason+": "+w.Message, ": "), waitingRemedy(c)}
		}
	}
	first := pod.Status.InitContainerStatuses
	if pod.Status.Phase == corev1.PodPending && s.Clock.Since(pod.CreationTimestamp.Time) >= transientFor &&
		len(first) > 0 && first[0].State.Waiting != nil && first[0].RestartCount == 0 {
		return Problem{"its containers wait for their volumes or their network", "See the pod's events"}
	}
	return Problem{}
}

func crashRemedy(s *state.Observed, container string) string {
	if container != render.EtcdContainer || !s.HasFormed() {
		return "See the log of that container"
	}
	return "See the log of that container. If a quorum has lost its disks, restore the cluster from a backup, or delete the Etcd and make it anew"
}

// agentRemedy is for when the controller cannot replace the member. The other causes go away by
// themselves, or their message has the remedy.
func agentRemedy(cause agent.Cause) string {
	switch cause {
	case agent.CauseDiskLost:
		return "What the cluster held was on that volume: restore it from a backup, or delete the Etcd and make it anew"
	case agent.CauseOtherCluster, agent.CauseCopiedVolume, agent.CauseCheckFailed:
		return "The volume may hold what nobody else has. If it is not needed, annotate the pod and its PVC with " + v1alpha1.AnnotationSkipProtection + "=true, and delete both"
	case agent.CauseOldEntries:
		return "Set the release that ran before in spec.etcd, and the member starts again"
	case agent.CauseVolumeNotWritable:
		return "The pods go on by themselves once they can write their volumes"
	case agent.CauseConfig:
		return "See the log of container " + render.PrepareContainer
	}
	return ""
}

func waitingRemedy(c corev1.ContainerStatus) string {
	if !strings.Contains(c.State.Waiting.Reason, "Image") {
		return "See the pod's events"
	}
	if c.Name == render.EtcdContainer {
		return "Name an image that the nodes can pull, in spec.etcd.image or the manager's --etcd-image, and spec.pod.imagePullSecrets if it needs them"
	}
	return "Name an image that the nodes can pull, in the manager's --agent-image, and spec.pod.imagePullSecrets if it needs them"
}

// ProblemSuffix returns the problem of an ordinal's pod after a colon, or is empty.
func ProblemSuffix(s *state.Observed, ordinal int) string {
	if pod := s.Pod(ordinal); pod != nil {
		return afterColon(PodProblem(s, pod).Text)
	}
	return ": there is no pod " + s.Names.Pod(ordinal) + afterColon(s.PodCreationFailure)
}

func afterColon(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

// Problems returns the problems of all pods, with pods that have the same problem grouped, and the
// remedies for those that have lasted. Members that are to be removed count, since the quorum may need them.
func Problems(s *state.Observed) (texts, remedies []string) {
	if s.Replicas() == 0 {
		return nil, nil
	}
	var found []Problem
	pods := map[string][]string{}
	for i := range s.SetReplicas() {
		p := Problem{Text: "there is no pod" + afterColon(s.PodCreationFailure)}
		if pod := s.Pod(i); pod != nil {
			if p = PodProblem(s, pod); s.Clock.Since(pod.CreationTimestamp.Time) < transientFor {
				p.Remedy = ""
			}
		}
		if p.Text == "" {
			continue
		}
		if pods[p.Text] == nil {
			found = append(found, p)
		}
		pods[p.Text] = append(pods[p.Text], s.Names.Pod(i))
	}
	for _, p := range found {
		texts = append(texts, strings.Join(pods[p.Text], ", ")+": "+p.Text)
		if p.Remedy != "" && !slices.Contains(remedies, p.Remedy) {
			remedies = append(remedies, p.Remedy)
		}
	}
	return texts, remedies
}

// WithRemedies appends remedies to a text as sentences, without the last period.
func WithRemedies(text string, remedies []string) string {
	return strings.Join(append([]string{strings.TrimSuffix(text, ".")}, remedies...), ". ")
}

// WithPeriod ends a text with a period.
func WithPeriod(text string) string {
	if text == "" || strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}
