package successor

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

const (
	// maxInspected bounds the nodes whose pods are listed in the search for one with room.
	maxInspected = 50
	podsPerPage  = 50
)

// placement has the Etcd's pods as they will be: those that stay, and the successors that have a node.
type placement struct {
	*Checker
	stopping []*corev1.Pod
	members  []corev1.Pod
}

// checkNodes finds a node for each successor. Those that can stay on their node go first, so that no
// other one takes it.
func (c *Checker) checkNodes(ctx context.Context, stopping []*corev1.Pod, starting []admission) error {
	p := &placement{Checker: c, stopping: stopping}
	p.members = slices.DeleteFunc(slices.Clone(c.State.Pods), func(pod corev1.Pod) bool { return p.isStopping(&pod) })
	var moves []func() error
	for _, next := range starting {
		volumes, err := c.volumesOf(ctx, next.Successor)
		if err != nil {
			return err
		}
		home := ptr.Deref(c.State.Pod(next.Ordinal), corev1.Pod{}).Spec.NodeName
		placed, why := false, ""
		if home != "" {
			if placed, why, err = p.place(ctx, next.Successor, volumes, client.MatchingFields{"metadata.name": home}); err != nil {
				return err
			}
		}
		if !placed {
			moves = append(moves, func() error { return p.move(ctx, next.Successor, volumes, why) })
		}
	}
	for _, move := range moves {
		if err := move(); err != nil {
			return err
		}
	}
	return nil
}

// move places a successor on any node. whyNotHome is why its predecessor's node does not take it, if it has one.
func (p *placement) move(ctx context.Context, next Successor, volumes []*corev1.PersistentVolume, whyNotHome string) error {
	placed, why, err := p.place(ctx, next, volumes)
	switch {
	case placed || err != nil:
		return err
	case whyNotHome != "":
		why = whyNotHome
	case why == "":
		return fmt.Errorf("no node can mount the volume of pod %s", next.Pod.Name)
	}
	if slices.ContainsFunc(volumes, func(v *corev1.PersistentVolume) bool { return v.Spec.NodeAffinity != nil }) {
		return fmt.Errorf("%s, and no other node that can mount the volume of pod %s can take the pod", why, next.Pod.Name)
	}
	return fmt.Errorf("%s, and no other node can take pod %s", why, next.Pod.Name)
}

// place gives a successor the first of the selected nodes that can take it. Otherwise it returns the
// obstacle on the first node that only lacks room, or else on the first that can mount one of the volumes.
func (p *placement) place(ctx context.Context, next Successor, volumes []*corev1.PersistentVolume, options ...client.ListOption) (placed bool, obstacle string, err error) {
	inspected := 0
	isLast := func(node corev1.Node) bool {
		if len(volumes) > 0 && !slices.ContainsFunc(volumes, func(v *corev1.PersistentVolume) bool { return CanMount(&node, v) }) {
			return false
		}
		why := WhyNotOn(&node, next.Pod, p.members)
		if why == "" {
			if inspected++; inspected == 1 {
				obstacle = ""
			}
			why, err = p.whyNoRoom(ctx, &node, next)
		}
		if placed = why == "" && err == nil; placed {
			pod := *next.Pod
			pod.Spec.NodeName = node.Name
			p.members = append(p.members, pod)
		} else if obstacle == "" {
			obstacle = "node " + node.Name + " " + why
		}
		if !placed && err == nil && inspected >= maxInspected {
			err = fmt.Errorf("%s, and Quorate stopped looking for room for pod %s after %d nodes", obstacle, next.Pod.Name, maxInspected)
		}
		return placed || err != nil
	}
	if err := kube.EachPage(ctx, p.Live, kube.NodesPerPage, func(nodes *corev1.NodeList) bool { return !slices.ContainsFunc(nodes.Items, isLast) }, options...); err != nil {
		return false, "", fmt.Errorf("list the Nodes: %w", err)
	}
	return placed, obstacle, err
}

func (p *placement) isStopping(pod *corev1.Pod) bool {
	return slices.ContainsFunc(p.stopping, func(other *corev1.Pod) bool { return other.UID == pod.UID })
}

// CanMount reports whether a volume's node affinity allows a node. It is true in case of doubt.
func CanMount(node *corev1.Node, volume *corev1.PersistentVolume) bool {
	if volume == nil || volume.Spec.NodeAffinity == nil || volume.Spec.NodeAffinity.Required == nil {
		return true
	}
	matches, err := corev1helpers.MatchNodeSelectorTerms(node, volume.Spec.NodeAffinity.Required)
	return matches || err != nil
}

// IsTiedToNode is false for a network volume, which outlives the nodes of its zone. Drivers of local
// volumes have their own labels, such as topology.topolvm.io/node and openebs.io/nodename.
func IsTiedToNode(volume *corev1.PersistentVolume) bool {
	namesNode := func(term corev1.NodeSelectorTerm) bool {
		return len(term.MatchFields) > 0 || slices.ContainsFunc(term.MatchExpressions, func(e corev1.NodeSelectorRequirement) bool {
			return slices.Contains([]string{"hostname", "node", "nodename", "nodeid"}, strings.ToLower(path.Base(e.Key)))
		})
	}
	affinity := volume.Spec.NodeAffinity
	return affinity != nil && affinity.Required != nil && slices.ContainsFunc(affinity.Required.NodeSelectorTerms, namesNode)
}

// isNodeReady reports whether a node's condition Ready is True.
func isNodeReady(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// WhyNotOn says what keeps the scheduler from giving a node to a pod, or is empty. members are the
// Etcd's other pods. It checks neither volumes nor free CPU and memory.
func WhyNotOn(node *corev1.Node, pod *corev1.Pod, members []corev1.Pod) string {
	untolerated := func(taints ...corev1.Taint) (corev1.Taint, bool) {
		return corev1helpers.FindMatchingUntoleratedTaint(logr.Discard(), taints, pod.Spec.Tolerations,
			func(t *corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule }, true)
	}
	if _, repels := untolerated(corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}); repels && node.Spec.Unschedulable {
		return "is cordoned"
	}
	if !isNodeReady(node) {
		return "is not ready"
	}
	if taint, repels := untolerated(node.Spec.Taints...); repels {
		return "has the taint " + taint.ToString()
	}
	if selected, _ := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node); !selected { // An invalid selector matches nothing.
		return "does not match the node selector or the node affinity"
	}
	for _, other := range members {
		if other.Spec.NodeName == node.Name && (render.RequiresOwnNode(pod) || render.RequiresOwnNode(&other)) {
			return "runs pod " + other.Name + ", which may not share it"
		}
	}
	return ""
}

// whyNoRoom is empty if a node has the CPU and memory that a successor requests. Pods with a lower
// priority do not count if the scheduler would preempt them.
func (p *placement) whyNoRoom(ctx context.Context, node *corev1.Node, next Successor) (string, error) {
	wanted, old := requestsOf(next.Pod), p.State.Pod(next.Ordinal)
	if old != nil && old.Spec.NodeName == node.Name && exceeded(wanted, requestsOf(old)) == "" {
		return "", nil
	}
	free := node.Status.Allocatable.DeepCopy()
	subtract := func(pod *corev1.Pod) {
		for name, quantity := range requestsOf(pod) {
			if left, ok := free[name]; ok {
				left.Sub(quantity)
				free[name] = left
			}
		}
	}
	for i := range p.members {
		if p.members[i].Spec.NodeName == node.Name {
			subtract(&p.members[i])
		}
	}
	err := kube.EachPage(ctx, p.Live, podsPerPage, func(pods *corev1.PodList) bool {
		for i := range pods.Items {
			pod := &pods.Items[i]
			isMember := slices.ContainsFunc(p.State.Pods, func(m corev1.Pod) bool { return m.UID == pod.UID })
			if !isMember && !hasEnded(pod) && !canPreempt(next.Pod, pod) {
				subtract(pod)
			}
		}
		return true
	}, client.MatchingFields{"spec.nodeName": node.Name})
	switch rejection := diagnose.Unschedulable(old); {
	case err != nil && !apierrors.IsForbidden(err):
		return "", fmt.Errorf("list the pods of node %s: %w", node.Name, err)
	case err != nil && rejection != nil: // A confined manager knows only the node's size, and what the scheduler has said.
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			if amount := wanted[name]; strings.Contains(rejection.Message, "Insufficient "+string(name)) && amount.Cmp(requestsOf(old)[name]) >= 0 {
				return "has insufficient " + string(name), nil
			}
		}
	}
	if name := exceeded(wanted, free); name != "" {
		return "has insufficient " + string(name), nil
	}
	return "", nil
}

func hasEnded(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// canPreempt also checks the class, because a pod that no dry run has admitted lacks its preemption policy.
func canPreempt(pod, victim *corev1.Pod) bool {
	return pod.Spec.PriorityClassName != render.PriorityClass && ptr.Deref(pod.Spec.PreemptionPolicy, "") != corev1.PreemptNever &&
		corev1helpers.PodPriority(pod) > corev1helpers.PodPriority(victim)
}

func requestsOf(pod *corev1.Pod) corev1.ResourceList {
	requests := resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{})
	requests[corev1.ResourcePods] = resource.MustParse("1")
	return requests
}

// exceeded names a resource of which more is wanted than is available, or is empty.
func exceeded(wanted, available corev1.ResourceList) corev1.ResourceName {
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if quantity := wanted[name]; !quantity.IsZero() && quantity.Cmp(available[name]) > 0 {
			return name
		}
	}
	return ""
}
