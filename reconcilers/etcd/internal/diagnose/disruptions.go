package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Disruption is a member's stop that nobody has asked for. A drain or a rolling update is none.
type Disruption struct {
	Finding
	// Reason is that of the condition MemberDisrupted. It is empty if there was no disruption.
	Pod, Reason string
	At          time.Time
}

// Problem describes the disruption with its time and its remedy.
func (d Disruption) Problem() v1alpha1.Problem {
	return v1alpha1.Problem{Cause: fmt.Sprintf("%s at %s: %s", d.Pod, conditions.Time(d.At), WithPeriod(d.Text)), Steps: d.Steps}
}

// LastDisruption returns the newest disruption that the pods or their events still show.
func LastDisruption(s *state.Observed) (last Disruption) {
	for i := range s.SetReplicas() {
		pod := s.Pod(i)
		if pod == nil {
			continue
		}
		found := []Disruption{displacement(pod, s.PodEvents[pod.Name].Disruption), displacement(pod, ownDisplacement(pod))}
		for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if exit := lastExit(c); exit.Reason == reasonOOMKilled {
				found = append(found, Disruption{outOfMemory(s, pod, c), pod.Name, v1alpha1.ReasonOutOfMemory, exit.FinishedAt.Time})
			}
		}
		for _, d := range found {
			if d.Reason != "" && d.At.After(last.At) {
				last = d
			}
		}
	}
	return last
}

// ownDisplacement returns the eviction or the preemption that a pod's own status shows.
func ownDisplacement(pod *corev1.Pod) (e state.Event) {
	e.Reason, e.Note = pod.Status.Reason, pod.Status.Message
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue {
			e.At = c.LastTransitionTime.Time
			if c.Reason == corev1.PodReasonPreemptionByScheduler {
				e.Reason, e.Note = state.ReasonPreempted, c.Message
			}
		}
	}
	return e
}

// displacement is zero unless the event is an eviction by the kubelet or a preemption.
func displacement(pod *corev1.Pod, e state.Event) Disruption {
	note := afterColon(strings.TrimRight(e.Note, ". "))
	class := "spec.pod.priorityClassName, which is " + cmp.Or(pod.Spec.PriorityClassName, "not set")
	switch e.Reason {
	case state.ReasonEvicted:
		remedy := "Free that resource on the node. To have other pods evicted first, raise " + class
		if strings.Contains(strings.ToLower(note), "memory") {
			remedy += ", and spec.pod.resources.requests.memory, which is " + describeAmount(resourcesOf(pod, render.EtcdContainer).Requests.Memory())
		}
		return Disruption{Finding{"pod was evicted by its kubelet" + note, do(remedy)}, pod.Name, v1alpha1.ReasonEvicted, e.At}
	case state.ReasonPreempted, state.ReasonPreempting:
		return Disruption{Finding{"pod was preempted" + note, do(fmt.Sprintf(
			"Add capacity, or set %s, to a class with a priority above %d", class, ptr.Deref(pod.Spec.Priority, 0)))},
			pod.Name, v1alpha1.ReasonPreempted, e.At}
	}
	return Disruption{}
}

// memoryProblem is zero unless a container of an unready pod has yet to get over a kill for lack of memory.
func memoryProblem(s *state.Observed, pod *corev1.Pod) Finding {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if lastExit(c).Reason == reasonOOMKilled && !conditions.IsPodReady(pod) && !isStable(s, c) {
			return outOfMemory(s, pod, c)
		}
	}
	return Finding{}
}

func outOfMemory(s *state.Observed, pod *corev1.Pod, c corev1.ContainerStatus) Finding {
	return Finding{"container " + c.Name + " ran out of memory (OOMKilled)", memoryRemedy(s, pod, c.Name)}
}

// memoryRemedy takes the limit from the pod, because it may be a default, or come from a LimitRange.
func memoryRemedy(s *state.Observed, pod *corev1.Pod, container string) steps {
	field, wanted, step, hint := "agentResources", podSettings(s).AgentResources, int64(256<<20), ""
	switch {
	case container == render.EtcdContainer:
		field, wanted, step = "resources", podSettings(s).Resources, 1<<30
		hint = "etcd keeps its Raft log in memory, so large values need more memory. " +
			"Once the members run, also lower snapshot-count in spec.etcd.options, which is " + snapshotCount(s)
	case !render.IsMemberContainer(container):
		return do("Raise the memory limit of container " + container + ", which Quorate has not added to the pod")
	}
	has := resourcesOf(pod, container)
	limit := has.Limits.Memory()
	switch {
	case limit.IsZero():
		return do(fmt.Sprintf("The container has no memory limit, so its node ran out of memory. "+
			"Raise spec.pod.%s.requests.memory, which is %s", field, describeAmount(has.Requests.Memory())), hint)
	case wanted != nil && wanted.Limits != nil && wanted.Limits.Memory != nil && wanted.Limits.Memory.Cmp(*limit) > 0:
		return do(fmt.Sprintf("The limit was %s, and the rolling update raises it to %s", limit, wanted.Limits.Memory))
	}
	raised := resource.NewQuantity(limit.Value()+max(limit.Value(), step), resource.BinarySI)
	command := PatchCommand(s, fmt.Sprintf(`{"pod":{%q:{"limits":{"memory":%q}}}}`, field, raised))
	return append(steps{{Text: fmt.Sprintf("Raise spec.pod.%s.limits.memory, which is %s", field, limit), Command: command}}, do(hint)...)
}

func snapshotCount(s *state.Observed) string {
	return fmt.Sprint(s.Names.Options().MemorySettings(render.ReleaseOf(s.Set))["snapshot-count"])
}

func podSettings(s *state.Observed) v1alpha1.PodSettings {
	return ptr.Deref(s.Etcd.Spec.Pod, v1alpha1.PodSettings{})
}

func resourcesOf(pod *corev1.Pod, container string) *corev1.ResourceRequirements {
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if c.Name == container {
			return &c.Resources
		}
	}
	return &corev1.ResourceRequirements{}
}

func describeAmount(amount *resource.Quantity) string {
	if amount.IsZero() {
		return "not set"
	}
	return amount.String()
}

// PatchCommand returns the command that merges JSON into the Etcd's spec.
func PatchCommand(s *state.Observed, spec string) string {
	return shell.Command("kubectl", "patch", "-n", s.Etcd.Namespace, "etcd/"+s.Etcd.Name, "--type=merge", "-p", `{"spec":`+spec+`}`)
}
