package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Agents are the DaemonSets in kube-system whose pods keep what they have read of the
// API: after a rewind those of a node that was not wiped go by a state that is not any
// more. Each is replaced once (field report: a Service's address refused for hours).
var Agents = []string{"kube-proxy", "cilium", "kube-flannel"}

// agentsNamespace is where they are looked for, and nowhere else.
const agentsNamespace = "kube-system"

// host is a node that was not wiped, as the API server has it.
type host struct {
	name string
	// found is false where there is no Node of the name.
	found bool
	ready bool
	// beat is the kubelet's last heartbeat; zero where there is none.
	beat time.Time
	// agents are the pods of the agents' DaemonSets on it.
	agents []agent
	// wants are the DaemonSets that shall have a pod on it.
	wants []string
}

// agent is a pod of one of the DaemonSets.
type agent struct {
	daemonSet string
	pod       corev1.Pod
}

// renewal is what is to be done for the nodes' agents, and what is waited for.
type renewal struct {
	delete []corev1.Pod
	waits  []string
}

// renew tells which agents' pods go, and what must be seen before the nodes are as the
// restored cluster has them. A kubelet that has not been heard of since deletes no pod:
// it comes first.
func renew(hosts []host, since time.Time) (out renewal) {
	for _, h := range hosts {
		if wait := h.kubelet(since); wait != "" {
			out.waits = append(out.waits, wait)
			continue
		}
		pods, waits := h.renew(since)
		out.delete = append(out.delete, pods...)
		out.waits = append(out.waits, waits...)
	}
	return out
}

// kubelet is what the node's kubelet has yet to do; empty if nothing.
func (h host) kubelet(since time.Time) string {
	switch {
	case !h.found:
		return fmt.Sprintf("Node %s, which the API server does not have", h.name)
	case !h.beat.After(since):
		return fmt.Sprintf("a heartbeat of Node %s from after %s, when its kubelet was restarted", h.name, clockTime(since))
	case !h.ready:
		return fmt.Sprintf("Node %s to be Ready", h.name)
	}
	return ""
}

func (h host) renew(since time.Time) (out []corev1.Pod, waits []string) {
	for _, set := range h.wants {
		fresh := false
		for _, a := range h.of(set) {
			switch {
			case a.CreationTimestamp.Time.Before(since.Truncate(time.Second)):
				if a.DeletionTimestamp.IsZero() {
					out = append(out, a)
				}
				waits = append(waits, fmt.Sprintf("pod %s of Node %s to go", a.Name, h.name))
			case isReady(a):
				fresh = true
			}
		}
		if !fresh {
			waits = append(waits, fmt.Sprintf("a new pod of %s on Node %s to be Ready", set, h.name))
		}
	}
	return out, waits
}

func (h host) of(daemonSet string) (out []corev1.Pod) {
	for _, a := range h.agents {
		if a.daemonSet == daemonSet {
			out = append(out, a.pod)
		}
	}
	return out
}

func isReady(p corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

func nodeIsReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// controlledBy tells whether a pod is of the DaemonSet with this UID.
func controlledBy(p *corev1.Pod, of metav1.Object) bool {
	owner := metav1.GetControllerOf(p)
	return owner != nil && owner.UID == of.GetUID()
}

func clockTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// names puts so many names of a list into a sentence, and counts the rest.
func names(list []string, most int) string {
	if len(list) <= most {
		return strings.Join(list, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(list[:most], ", "), len(list)-most)
}

// nodeLeases is the namespace of the kubelets' heartbeats.
const nodeLeases = corev1.NamespaceNodeLease

// hosts reads these nodes and their agents from the API server itself.
func hosts(ctx context.Context, live client.Reader, names []string) ([]host, error) {
	sets, err := daemonSets(ctx, live)
	if err != nil {
		return nil, err
	}
	var out []host
	for _, name := range names {
		h, err := readHost(ctx, live, name, sets)
		if err != nil {
			return nil, err
		}
		out = append(out, h)
	}
	return out, nil
}

// daemonSets are those of the agents that the cluster has.
func daemonSets(ctx context.Context, live client.Reader) (out []appsv1.DaemonSet, _ error) {
	for _, name := range Agents {
		var set appsv1.DaemonSet
		err := live.Get(ctx, types.NamespacedName{Namespace: agentsNamespace, Name: name}, &set)
		switch {
		case apierrors.IsNotFound(err):
		case err != nil:
			return nil, fmt.Errorf("get DaemonSet %s/%s: %w", agentsNamespace, name, err)
		default:
			out = append(out, set)
		}
	}
	return out, nil
}

func readHost(ctx context.Context, live client.Reader, name string, sets []appsv1.DaemonSet) (host, error) {
	h := host{name: name}
	var node corev1.Node
	if err := live.Get(ctx, types.NamespacedName{Name: name}, &node); err != nil {
		if apierrors.IsNotFound(err) {
			return h, nil
		}
		return h, fmt.Errorf("get Node %s: %w", name, err)
	}
	h.found, h.ready = true, nodeIsReady(&node)
	var err error
	if h.beat, err = heartbeat(ctx, live, name); err != nil {
		return h, err
	}
	for i := range sets {
		if err := h.add(ctx, live, &node, &sets[i]); err != nil {
			return h, err
		}
	}
	return h, nil
}

// heartbeat is when the kubelet of a node was heard of last.
func heartbeat(ctx context.Context, live client.Reader, node string) (time.Time, error) {
	var lease coordinationv1.Lease
	err := live.Get(ctx, types.NamespacedName{Namespace: nodeLeases, Name: node}, &lease)
	switch {
	case apierrors.IsNotFound(err):
		return time.Time{}, nil
	case err != nil:
		return time.Time{}, fmt.Errorf("get the heartbeat of Node %s: %w", node, err)
	case lease.Spec.RenewTime == nil:
		return time.Time{}, nil
	}
	return lease.Spec.RenewTime.Time, nil
}

// add looks for a DaemonSet's pods on the node.
func (h *host) add(ctx context.Context, live client.Reader, node *corev1.Node, set *appsv1.DaemonSet) error {
	selector, err := metav1.LabelSelectorAsSelector(set.Spec.Selector)
	if err != nil {
		return fmt.Errorf("read the selector of DaemonSet %s: %w", set.Name, err)
	}
	var pods corev1.PodList
	err = live.List(ctx, &pods, client.InNamespace(agentsNamespace), client.MatchingLabelsSelector{Selector: selector}, client.MatchingFields{"spec.nodeName": node.Name})
	if err != nil {
		return fmt.Errorf("list the pods of DaemonSet %s on Node %s: %w", set.Name, node.Name, err)
	}
	for _, p := range pods.Items {
		if p.Spec.NodeName == node.Name && controlledBy(&p, set) {
			h.agents = append(h.agents, agent{set.Name, p})
		}
	}
	if runsOn(set, node) {
		h.wants = append(h.wants, set.Name)
	}
	return nil
}

// runsOn tells whether a DaemonSet is to have a pod on a node.
func runsOn(set *appsv1.DaemonSet, node *corev1.Node) bool {
	template := corev1.Pod{Spec: set.Spec.Template.Spec}
	if fits, err := nodeaffinity.GetRequiredNodeAffinity(&template).Match(node); err != nil || !fits {
		return false
	}
	// A DaemonSet's pods tolerate what a node's illness taints it with.
	_, untolerated := scheduling.FindMatchingUntoleratedTaint(klog.Background(), node.Spec.Taints, template.Spec.Tolerations,
		func(t *corev1.Taint) bool {
			return !illness[t.Key] && (t.Effect == corev1.TaintEffectNoSchedule || t.Effect == corev1.TaintEffectNoExecute)
		}, true)
	return !untolerated
}

// illness are the taints that every DaemonSet's pod tolerates.
var illness = map[string]bool{
	corev1.TaintNodeNotReady: true, corev1.TaintNodeUnreachable: true, corev1.TaintNodeDiskPressure: true,
	corev1.TaintNodeMemoryPressure: true, corev1.TaintNodePIDPressure: true, corev1.TaintNodeUnschedulable: true,
}
