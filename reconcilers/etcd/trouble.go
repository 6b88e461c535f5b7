package etcd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// podTrouble says what keeps a member's pod from running: unschedulable, an image
// that cannot be had, an agent that refuses, an etcd that ends again and again; nothing if
// it runs.
func (c *etcdCycle) podTrouble(ordinal int) string {
	pod := c.podOf(ordinal)
	if pod == nil {
		return ": there is no pod " + c.names.pod(ordinal) + c.setTrouble()
	}
	if t := c.troubleOf(pod); t.text != "" {
		return ": " + t.text
	}
	return ""
}

// trouble keeps a pod from running.
type trouble struct {
	text string
	// remedy is what a person has to do; empty where it may pass by itself.
	remedy string
}

func (c *etcdCycle) troubleOf(pod *corev1.Pod) trouble {
	if !pod.DeletionTimestamp.IsZero() {
		return trouble{text: "its pod is being deleted"}
	}
	if rejected := unschedulable(pod); rejected != nil {
		return trouble{"its pod is not scheduled: " + rejected.Message, "Each member needs a node of its own that fits spec.pod, and a volume that can be made there"}
	}
	if text := refusal(pod); text != "" {
		return trouble{text, refusalRemedy(text)}
	}
	statuses := append(append([]corev1.ContainerStatus{}, pod.Status.InitContainerStatuses...), pod.Status.ContainerStatuses...)
	for _, s := range statuses {
		if c.endsAgain(pod, s) {
			return trouble{"container " + s.Name + " ends again and again" + lastLog(s), c.crashRemedy(s.Name)}
		}
		if w := s.State.Waiting; w != nil && w.Reason != "" && w.Reason != "PodInitializing" && w.Reason != "ContainerCreating" {
			return trouble{strings.TrimSuffix("container "+s.Name+": "+w.Reason+": "+w.Message, ": "), waitingRemedy(s)}
		}
	}
	if c.neverStarted(pod) {
		return trouble{"its containers wait for their volumes or their network", "See the pod's events"}
	}
	return trouble{}
}

// crashRemedy is for a cluster that gives no list.
func (c *etcdCycle) crashRemedy(container string) string {
	if container != etcdContainer || c.etcd.Status.ClusterID == "" {
		return "See the log of that container"
	}
	return "See the log of that container. If a quorum has lost its disks, restore the cluster from a backup, or delete the Etcd and make it anew"
}

// neverStarted tells whether a pod has had its time on a node, and nothing of it has run.
func (c *etcdCycle) neverStarted(pod *corev1.Pod) bool {
	waits := func(s corev1.ContainerStatus) bool { return s.State.Waiting != nil && s.RestartCount == 0 }
	return pod.Status.Phase == corev1.PodPending && c.Clock.Since(pod.CreationTimestamp.Time) >= passing &&
		len(pod.Status.InitContainerStatuses) > 0 && waits(pod.Status.InitContainerStatuses[0])
}

// refusalRemedy is for an agent that will not let the member start, where no list says that
// the controller may replace it. Other refusals pass, or name the way out themselves.
func refusalRemedy(reason string) string {
	switch {
	case is(reason, "ErrDiskLost"):
		return "What the cluster held was on that volume: restore it from a backup, or delete the Etcd and make it anew"
	case is(reason, "ErrOtherCluster"), is(reason, "ErrCopiedVolume"), is(reason, "ErrMembershipCheckFailed"):
		return "The volume may hold what nobody else has. If it is not needed, annotate the pod and its PVC with " + v1alpha1.AnnotationSkipProtection + "=true, and delete both"
	case is(reason, "ErrOldEntries"):
		return "Set the release that ran before in spec.etcd, and the member starts again"
	case is(reason, "ErrVolumeNotWritable"):
		return "The pods go on by themselves once they can write their volumes"
	case is(reason, "ErrConfig"):
		return "See the log of container " + prepareContainer
	}
	return ""
}

func waitingRemedy(s corev1.ContainerStatus) string {
	if !strings.Contains(s.State.Waiting.Reason, "Image") {
		return "See the pod's events"
	}
	if s.Name == etcdContainer {
		return "Name an image that the nodes can pull, in spec.etcd.image or the manager's --etcd-image, and spec.pod.imagePullSecrets if it needs them"
	}
	return "Name an image that the nodes can pull, in the manager's --agent-image, and spec.pod.imagePullSecrets if it needs them"
}

// endsAgain tells whether a container waits for another start after it has failed, or runs
// for a moment between two failures.
func (c *etcdCycle) endsAgain(pod *corev1.Pod, s corev1.ContainerStatus) bool {
	if s.LastTerminationState.Terminated == nil || ready(pod) {
		return false
	}
	if w := s.State.Waiting; w != nil {
		return w.Reason == "CrashLoopBackOff"
	}
	running := s.State.Running
	return s.RestartCount >= endedOften && (running == nil || c.Clock.Since(running.StartedAt.Time) < runsLong)
}

// lastLog is what a container said before it ended, with its exit code.
func lastLog(s corev1.ContainerStatus) string {
	last := s.LastTerminationState.Terminated
	if t := s.State.Terminated; t != nil {
		last = t
	}
	text := fmt.Sprintf(" (exit code %d)", last.ExitCode)
	if said := lastError(strings.Split(last.Message, "\n")); said != "" {
		text += ": " + said
	}
	return text
}

// lastError is the last error in a log of etcd, which is JSON by lines, or the line of a
// panic; else the last line.
func lastError(lines []string) string {
	last := ""
	for _, line := range slices.Backward(lines) {
		line = strings.TrimSpace(line)
		var entry struct{ Level, Msg, Error string }
		switch {
		case line == "":
			continue
		case strings.HasPrefix(line, "panic: "):
			return line
		case json.Unmarshal([]byte(line), &entry) == nil && slices.Contains([]string{"error", "fatal", "panic"}, entry.Level):
			return strings.TrimSuffix(entry.Msg+": "+entry.Error, ": ")
		case last == "":
			last = line
		}
	}
	return last
}

// setTrouble is what the StatefulSet's controller says of pods that it cannot make.
func (c *etcdCycle) setTrouble() string {
	if c.unmadeWhy == "" {
		return ""
	}
	return ": " + c.unmadeWhy
}

// troubles are what keeps the members' pods from running, those of one reason together.
// Members that are to go count until they have gone: the quorum may need them. remedies are
// for those that have lasted for a while.
func (c *etcdCycle) troubles() (texts, remedies []string) {
	var found []trouble
	of := map[string][]string{}
	size := c.recorded().StatefulSet
	if c.replicas() == 0 {
		size = 0
	}
	for i := range size {
		t := trouble{text: "there is no pod" + c.setTrouble()}
		if pod := c.podOf(i); pod != nil {
			if t = c.troubleOf(pod); c.Clock.Since(pod.CreationTimestamp.Time) < passing {
				t.remedy = ""
			}
		}
		if t.text == "" {
			continue
		}
		if of[t.text] == nil {
			found = append(found, t)
		}
		of[t.text] = append(of[t.text], c.names.pod(i))
	}
	for _, t := range found {
		texts = append(texts, strings.Join(of[t.text], ", ")+": "+t.text)
		if t.remedy != "" && !slices.Contains(remedies, t.remedy) {
			remedies = append(remedies, t.remedy)
		}
	}
	return texts, remedies
}

// passing is how long a new pod may have trouble that nobody has to do anything about: its
// volume is being made, say.
const passing = 30 * time.Second
