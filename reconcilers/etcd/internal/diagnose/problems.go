package diagnose

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Finding is what keeps a pod from running. It has no text if nothing does.
type Finding struct {
	Text string
	// Steps are what a person has to do. There are none if the problem may go away by itself.
	Steps []v1alpha1.ProblemStep
}

// PodProblem returns the first problem of a pod.
func PodProblem(s *state.Observed, pod *corev1.Pod) Finding {
	if d := displacement(pod, ownDisplacement(pod)); d.Reason != "" {
		return d.Finding
	}
	if !pod.DeletionTimestamp.IsZero() {
		return Finding{Text: "pod is terminating"}
	}
	if f := deletedVolumeProblem(s, pod); f.Text != "" {
		return f
	}
	if rejected := Unschedulable(pod); rejected != nil {
		return schedulingProblem(s, pod, rejected.Message)
	}
	if result := AgentResult(pod); result.Text != "" {
		return Finding{WithoutIDs(result.Text), agentRemedy(s, pod, result.Cause)}
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if isCrashLooping(s, pod, c) {
			return Finding{describeCrash(c), crashRemedy(s, pod, c)}
		}
		// The kubelet alternates between these reasons, and the message must not change with them.
		if w := c.State.Waiting; w != nil && (w.Reason == "ErrImagePull" || w.Reason == "ImagePullBackOff") {
			return Finding{"cannot pull image " + imageOf(pod, c) + " (ImagePullBackOff)", do(imageRemedy(s, c.Name))}
		}
		if w := c.State.Waiting; w != nil && w.Reason != "" && w.Reason != "PodInitializing" && w.Reason != "ContainerCreating" {
			return Finding{strings.TrimSuffix("container "+c.Name+": "+w.Reason+": "+w.Message, ": "), do(waitingRemedy(s, c))}
		}
	}
	first := pod.Status.InitContainerStatuses
	if pod.Status.Phase == corev1.PodPending && s.Clock.Since(pod.CreationTimestamp.Time) >= transientFor &&
		len(first) > 0 && first[0].State.Waiting != nil && first[0].RestartCount == 0 {
		return Finding{"containers are waiting for their volumes or network", do("Check the pod's events")}
	}
	return Finding{}
}

// schedulingProblem names the node of a local volume, which the scheduler's message does not.
func schedulingProblem(s *state.Observed, pod *corev1.Pod, message string) Finding {
	const text = "pod cannot be scheduled: "
	switch node := s.VolumeNodes[pod.Name]; {
	case node.IsCordoned:
		return Finding{text + "its volume is on node " + node.Name + ", which is cordoned", steps{{
			Text:    "No other node can mount the volume. Do not delete the PVC, and uncordon node " + node.Name + " when it can run pods again",
			Command: shell.Command("kubectl", "uncordon", node.Name),
		}}}
	case node.Name != "":
		return Finding{text + "its volume is on node " + node.Name + ": " + message, do(schedulingRemedy(s, pod))}
	}
	return Finding{text + message, do(schedulingRemedy(s, pod))}
}

func schedulingRemedy(s *state.Observed, pod *corev1.Pod) string {
	if awaitsVolume(s, pod) {
		return provisioningRemedy(s, pod)
	}
	remedy := "Each member needs its own node that matches spec.pod and can provide its volume; add nodes, or change spec.pod or spec.storage"
	if node := s.VolumeNodes[pod.Name].Name; node != "" {
		remedy = "No other node can mount the volume. Check that node " + node + " is ready, has room, and matches spec.pod despite its taints"
	} else if slices.Contains(s.Mountable, pod.Name) {
		remedy = "A ready node can still mount the volume, so do not delete the PVC, and uncordon that node if it is cordoned. " + remedy
	}
	if requests := resourcesOf(pod, render.EtcdContainer).Requests; len(requests) > 0 && lacksCapacity(pod) {
		remedy += fmt.Sprintf(". In spec.pod.resources.requests, cpu is %s and memory is %s", describeAmount(requests.Cpu()), describeAmount(requests.Memory()))
	}
	return remedy
}

// lacksCapacity reports whether the scheduler has found a node too full for a pod.
func lacksCapacity(pod *corev1.Pod) bool {
	rejected := Unschedulable(pod)
	return rejected != nil && strings.Contains(rejected.Message, "Insufficient ")
}

// AwaitsContainers reports whether a pod has yet to get its node, its volumes or its network.
func AwaitsContainers(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodPending && pod.DeletionTimestamp.IsZero() && !slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReadyToStartContainers && c.Status == corev1.ConditionTrue
	})
}

// startObstacle is what the events of a pod or of its PVC say about a pod that does not get to its containers.
func startObstacle(s *state.Observed, pod *corev1.Pod) Finding {
	e := s.PodEvents[pod.Name].Obstacle
	note := strings.TrimRight(e.Note, ". ")
	switch {
	case e.Reason == "" || !AwaitsContainers(pod):
		return Finding{}
	case e.Reason == state.ReasonProvisioningFailed:
		return Finding{afterPodProblem(s, pod, "its volume cannot be provisioned: "+note), do(provisioningRemedy(s, pod))}
	case e.Reason == state.ReasonFailedSandbox:
		return Finding{"the pod's sandbox cannot be created: " + note,
			do("Check the network plugin and the container runtime of node " + pod.Spec.NodeName)}
	case e.Reason == state.ReasonFailedAttach:
		return Finding{"a volume cannot be attached: " + note, do(
			"Check the storage driver, and that no node other than " + pod.Spec.NodeName + " still has the volume. Do not delete the PVC")}

	}
	return Finding{"a volume cannot be mounted: " + note, do(
		"Create the Secret or ConfigMap if one is missing, " +
			"and otherwise check the storage driver on node " + pod.Spec.NodeName + ". Do not delete the PVC")}

}

// memberProblem is PodProblem for messages about members. It adds what events and agents say, and recognizes
// a lost node, whose pods keep the last state that their kubelet reported.
func memberProblem(s *state.Observed, pod *corev1.Pod) Finding {
	if s.HasFormed() && isNodeNotReady(pod) {
		return Finding{"node " + pod.Spec.NodeName + " is not ready", do("Bring the nodes back, and their members rejoin automatically")}
	}
	if !pod.DeletionTimestamp.IsZero() || pod.Status.Phase == corev1.PodFailed {
		return PodProblem(s, pod)
	}
	for _, f := range []Finding{
		deletedVolumeProblem(s, pod), memoryProblem(s, pod), startObstacle(s, pod), unboundProblem(s, pod), agentWait(s, pod),
	} {
		if f.Text != "" {
			return f
		}
	}
	return PodProblem(s, pod)
}

// isNodeNotReady needs no Node. When a node stops reporting, the node lifecycle controller sets Ready
// of its pods to False and leaves ContainersReady True. A kubelet does that only for a readiness gate, and gives
// that as the reason. The gate itself proves nothing, because its controller changes it without the kubelet.
func isNodeNotReady(pod *corev1.Pod) bool {
	awaitsGate := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Reason == "ReadinessGatesNotReady"
	})
	return !conditions.IsPodReady(pod) && !awaitsGate && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.ContainersReady && c.Status == corev1.ConditionTrue
	})
}

// IsOnLostNode reports whether a pod's node does not respond: it is not ready, or has failed to stop the pod.
func IsOnLostNode(s *state.Observed, pod *corev1.Pod) bool {
	return isNodeNotReady(pod) || pod.DeletionTimestamp != nil && s.Clock.Since(pod.DeletionTimestamp.Time) >= StartTimeout
}

// imageOf prefers the pod's spec, because a container runtime may report another name.
func imageOf(pod *corev1.Pod, status corev1.ContainerStatus) string {
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if c.Name == status.Name {
			return c.Image
		}
	}
	return status.Image
}

const (
	fullVolumeRemedy = "The volume is full; increase spec.storage.size"
	lostDataRemedy   = "If a majority of the members have lost their data, recover the quorum from a member that still has it, and restore a backup only if there is none"
)

func crashRemedy(s *state.Observed, pod *corev1.Pod, c corev1.ContainerStatus) steps {
	logs := "Check the logs of container " + c.Name
	switch exit := lastExit(c); {
	case exit.Reason == reasonOOMKilled:
		return memoryRemedy(s, pod, c.Name)
	case wasKilled(exit): // Not every container runtime notices every kill for lack of memory.
		remedy := memoryRemedy(s, pod, c.Name)
		remedy[0].Text = "The container was killed. If its node's kernel log shows a lack of memory, do the following. " + remedy[0].Text
		return remedy
	case c.Name != render.EtcdContainer:
	case isVolumeFull(c):
		return do(fullVolumeRemedy)
	case exit.ExitCode == 0 && s.View == nil && s.IsShared() && !s.HasSource():
		return do("etcd exits with code 0 if its member was removed. " +
			"If the migration has removed all members, the reason of condition Ready soon becomes " + v1alpha1.ReasonDecommissioned)
	case MayBeDamaged(pod) && s.HasFormed() && s.View == nil && s.Etcd.Status.RecoveryCommand == "":
		return do(logs, lostDataRemedy)
	}
	return do(logs)
}

// CrashingMember is for a member whose etcd keeps crashing while the quorum can spare it.
func CrashingMember(s *state.Observed, ordinal int) v1alpha1.Problem {
	pod := s.Pod(ordinal)
	p := v1alpha1.Problem{Cause: "Member " + s.Names.Pod(ordinal) + " does not start", Detail: EtcdCrash(s, pod), Risk: quorumRisk(s)}
	switch hold := ReplaceHold(s, ordinal); {
	case !MayBeDamaged(pod):
		p.Steps = crashRemedy(s, pod, etcdStatus(pod))
	case hold != "":
		p.Steps = do(hold)
	default:
		p.Steps = steps{{
			Text: "If its logs show a damaged disk, replace the member, which the quorum can spare", Command: ReplaceCommand(s.Names, ordinal),
		}}
	}
	return p
}

// RefusedVolume is for a member whose agent refuses to start with the data on its volume.
func RefusedVolume(s *state.Observed, ordinal int) v1alpha1.Problem {
	return v1alpha1.Problem{
		Cause: "Member " + s.Names.Pod(ordinal) + " cannot start", Detail: WithoutIDs(AgentResult(s.Pod(ordinal)).Text),
		Risk: quorumRisk(s), Steps: refusedVolumeRemedy(s, ordinal),
	}
}

// refusedVolumeRemedy asks for the annotation only where admission may refuse the deletion.
func refusedVolumeRemedy(s *state.Observed, ordinal int) steps {
	const warning = "The volume may hold the only copy of some data. If you do not need the data, "
	if hold := refusedVolumeHold(s, ordinal); hold != "" {
		return do(hold)
	}
	if m, listed := s.Member(ordinal); s.View == nil || listed && s.MayHaveOnlyGoodCopy(m) {
		return do(warning + "annotate the pod and its PVC with " + v1alpha1.AnnotationSkipProtection + "=true, and delete both")
	}
	return steps{{Text: warning + "delete PVC " + s.Names.PVC(ordinal) + " and the pod", Command: ReplaceCommand(s.Names, ordinal)}}
}

// agentRemedy is for when the controller cannot replace the member. The other causes go away by
// themselves, or their message has the remedy.
func agentRemedy(s *state.Observed, pod *corev1.Pod, cause agent.Cause) steps {
	switch cause {
	case agent.CauseDiskLost:
		// With a quorum, the member is replaced. QuorumRemedy explains the command.
		if s.View == nil && s.Etcd.Status.RecoveryCommand == "" {
			return do(lostDataRemedy)
		}
	case agent.CauseOtherCluster, agent.CauseCopiedVolume, agent.CauseCheckFailed:
		ordinal, _ := s.Names.Ordinal(pod.Name)
		return refusedVolumeRemedy(s, ordinal)
	case agent.CauseOldEntries:
		return do("Set spec.etcd.version or spec.etcd.image back to the previous version, so that the member can start")
	case agent.CauseVolumeNotWritable:
		return do("The pods will start once they can write to their volumes")
	case agent.CauseConfig:
		return do("Check the logs of container " + render.PrepareContainer)
	}
	return nil
}

func waitingRemedy(s *state.Observed, c corev1.ContainerStatus) string {
	if strings.Contains(c.State.Waiting.Reason, "Image") {
		return imageRemedy(s, c.Name)
	}
	return "Check the pod's events"
}

func imageRemedy(s *state.Observed, container string) string {
	source := "the manager's --agent-image"
	switch {
	case container == render.EtcdContainer && s.Names.Settings().Image != "":
		source = "spec.etcd.image"
	case container == render.EtcdContainer:
		source = "spec.etcd.version, the manager's --etcd-image"
	}
	return "Check " + source + " and spec.pod.imagePullSecrets; the pod's events have the registry's error"
}

// ProblemText returns the problem of an ordinal's pod, or is empty.
func ProblemText(s *state.Observed, ordinal int) string {
	if pod := s.Pod(ordinal); pod != nil {
		return memberProblem(s, pod).Text
	}
	return "pod does not exist" + afterColon(s.PodCreationFailure)
}

// ProblemSuffix returns ProblemText after a colon, or is empty.
func ProblemSuffix(s *state.Observed, ordinal int) string {
	return afterColon(ProblemText(s, ordinal))
}

func afterColon(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

// Problems returns the problems of all pods, with pods that have the same problem grouped, and the
// remedies for those that have lasted. Members that are to be removed count, since the quorum may need them.
func Problems(s *state.Observed) (texts []string, remedies []v1alpha1.ProblemStep) {
	return problemsBesides(s, "")
}

// problemsBesides leaves out the texts that a message already has.
func problemsBesides(s *state.Observed, message string) (texts []string, remedies steps) {
	if s.Replicas() == 0 {
		return nil, nil
	}
	var found []Finding
	pods := map[string][]string{}
	for i := range s.SetReplicas() {
		p := Finding{Text: "pod does not exist" + afterColon(s.PodCreationFailure)}
		if pod := s.Pod(i); pod != nil {
			if p = memberProblem(s, pod); s.Clock.Since(pod.CreationTimestamp.Time) < transientFor && p.Text != memoryProblem(s, pod).Text {
				p.Steps = nil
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
		if !strings.Contains(message, conditions.WithoutRPC(p.Text)) {
			texts = append(texts, strings.Join(pods[p.Text], ", ")+": "+p.Text)
		}
		remedies = appendNew(remedies, p.Steps)
	}
	return texts, appendNew(remedies, strandedRemedy(s))
}

// WithStuckPods adds the pods that need a person's help to a failure that does not mention them. The
// failure may be waiting for their members.
func WithStuckPods(s *state.Observed, failure v1alpha1.Problem) v1alpha1.Problem {
	texts, remedies := problemsBesides(s, failure.Message)
	if len(remedies) == 0 || len(texts) == 0 {
		return failure
	}
	if failure.Detail == "" {
		failure.Cause = WithPeriod(failure.Cause)
	}
	failure.Detail, failure.Steps = Sentences(failure.Detail, strings.Join(texts, "; ")), appendNew(failure.Steps, remedies)
	return failure
}

// IsStranded reports whether a member has a volume and no working node, and the cluster has a quorum without it.
func IsStranded(s *state.Observed, ordinal int) bool {
	pod := s.Pod(ordinal)
	if pvc, _ := s.BoundPVC(ordinal); s.View == nil || pod == nil || pvc == nil {
		return false
	}
	m, listed := s.Member(ordinal)
	isSpare := !listed || !m.Healthy && s.CanSpare(ordinal)
	findsNoNode := Unschedulable(pod) != nil && s.Clock.Since(pod.CreationTimestamp.Time) >= transientFor
	return isSpare && (findsNoNode || IsOnLostNode(s, pod))
}

// strandedRemedy gives the command for the first stranded member that the cluster is waiting for, or is empty.
func strandedRemedy(s *state.Observed) steps {
	if s.AwaitsDataChoice() { // No member could join in its place.
		return nil
	}
	for i := range s.Replicas() {
		m, _ := s.Member(i)
		isAwaited := !m.Started || s.IsRejoining()
		if !isAwaited || !IsStranded(s, i) || ReplaceHold(s, i) != "" {
			continue
		}
		command := ReplaceCommand(s.Names, i)
		if IsOnLostNode(s, s.Pod(i)) {
			command += " --force"
		}
		text := "If the volume of " + s.Names.Pod(i) + " is on a node that is gone for good, give up that volume and all data on it"
		return steps{{Text: text, Command: command}}
	}
	return nil
}
