package restore

import (
	"context"
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Agents are the DaemonSets in kube-system whose pods cache the API. On a node that was not
// wiped that cache outlives the rewind, and a Service's address may be refused for hours. So
// each of their pods is replaced once.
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

// renew returns the agents' pods to delete, and what is still waited for. A node's kubelet has
// to send a heartbeat first, since a kubelet that is away would not stop the pod.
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
		return fmt.Sprintf("Node %s to register", h.name)
	case !h.beat.After(since):
		return fmt.Sprintf("a heartbeat from Node %s after its kubelet restart at %s", h.name, conditions.Time(since))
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
				waits = append(waits, fmt.Sprintf("pod %s on Node %s to terminate", a.Name, h.name))
			case conditions.IsPodReady(&a):
				fresh = true
			}
		}
		if !fresh {
			waits = append(waits, fmt.Sprintf("a new %s pod on Node %s to be Ready", set, h.name))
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

// daemonSets returns the agents that the cluster has.
func daemonSets(ctx context.Context, live client.Reader) (out []appsv1.DaemonSet, _ error) {
	for _, name := range Agents {
		set, err := cycle.Get[appsv1.DaemonSet](ctx, live, types.NamespacedName{Namespace: agentsNamespace, Name: name})
		if err != nil {
			return nil, err
		}
		if set != nil {
			out = append(out, *set)
		}
	}
	return out, nil
}

func readHost(ctx context.Context, live client.Reader, name string, sets []appsv1.DaemonSet) (host, error) {
	h := host{name: name}
	node, err := cycle.Get[corev1.Node](ctx, live, types.NamespacedName{Name: name})
	if node == nil {
		return h, err
	}
	h.found, h.ready = true, drain.NodeReady(node)
	heartbeat, err := cycle.Get[coordinationv1.Lease](ctx, live, types.NamespacedName{Namespace: corev1.NamespaceNodeLease, Name: name})
	if err != nil {
		return h, err
	}
	if heartbeat != nil && heartbeat.Spec.RenewTime != nil {
		h.beat = heartbeat.Spec.RenewTime.Time
	}
	for i := range sets {
		if err := h.add(ctx, live, node, &sets[i]); err != nil {
			return h, err
		}
	}
	return h, nil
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
		if p.Spec.NodeName == node.Name && metav1.IsControlledBy(&p, set) {
			h.agents = append(h.agents, agent{set.Name, p})
		}
	}
	if runsOn(set, node) {
		h.wants = append(h.wants, set.Name)
	}
	return nil
}

// runsOn reports whether a DaemonSet is to have a pod on a node.
func runsOn(set *appsv1.DaemonSet, node *corev1.Node) bool {
	template := corev1.Pod{Spec: set.Spec.Template.Spec}
	if fits, err := nodeaffinity.GetRequiredNodeAffinity(&template).Match(node); err != nil || !fits {
		return false
	}
	// A DaemonSet's pods tolerate the taints of an unhealthy node.
	_, untolerated := scheduling.FindMatchingUntoleratedTaint(klog.Background(), node.Spec.Taints, template.Spec.Tolerations,
		func(t *corev1.Taint) bool {
			isTolerated := toleratedTaints[t.Key] || template.Spec.HostNetwork && t.Key == corev1.TaintNodeNetworkUnavailable
			return !isTolerated && (t.Effect == corev1.TaintEffectNoSchedule || t.Effect == corev1.TaintEffectNoExecute)
		}, true)
	return !untolerated
}

// toleratedTaints are the taints that every DaemonSet's pod tolerates.
var toleratedTaints = map[string]bool{
	corev1.TaintNodeNotReady: true, corev1.TaintNodeUnreachable: true, corev1.TaintNodeDiskPressure: true,
	corev1.TaintNodeMemoryPressure: true, corev1.TaintNodePIDPressure: true, corev1.TaintNodeUnschedulable: true,
}

// renewAgents waits until the nodes that were not wiped have let go of what they held of
// the old state, for a limited time.
func (c *restoredCluster) renewAgents(ctx context.Context) error {
	if c.marker.Step == v1alpha1.StepReconciling || c.marker.AgentsSince == nil || len(c.unwiped()) == 0 {
		return nil
	}
	hosting, err := c.rewoundHere(ctx)
	if err != nil {
		return err
	}
	if hosting != gate.Here {
		c.marker.AgentWarning = strings.TrimSpace(fmt.Sprintf("%s No pods were replaced, because Quorate cannot confirm that the controller runs in the "+
			"restored cluster. Restart kube-proxy and the CNI agent on %s, because they may have cached state from before the restore.", c.marker.AgentWarning, conditions.List(c.unwiped(), 5)))
		return nil // saved with the next step
	}
	list, err := hosts(ctx, c.Live, c.unwiped())
	if err != nil {
		return err
	}
	todo := renew(list, *c.marker.AgentsSince)
	if len(todo.waits) == 0 {
		return nil
	}
	if since := c.agentsSince(); c.Clock.Now().Sub(since) >= c.Limits.agents() {
		c.marker.AgentWarning = fmt.Sprintf("Some nodes that were not wiped may still have cached state from before the restore. After %s, the restore was still waiting for %s. Restart the affected kubelets or pods.",
			c.Limits.agents(), conditions.List(todo.waits, 5))
		return nil // saved with the next step
	}
	for i := range todo.delete {
		p := &todo.delete[i]
		err := c.Client.Delete(ctx, p, client.Preconditions{UID: &p.UID}) //nolint:forbidigo // Its DaemonSet recreates the pod.
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("replace pod %s/%s: %w", p.Namespace, p.Name, err)
		}
		c.out.log.Info("deleted a pod that predates the restore", "pod", p.Namespace+"/"+p.Name, "node", p.Spec.NodeName)
	}
	c.out.setProgress(reasonAgents, fmt.Sprintf("%s: waiting for %s.", c.marker.Step, conditions.List(todo.waits, 5)))
	return c.out.endCycle(ctx, busy)
}

// reasonAgents is the reason while the agents of nodes are waited for.
const reasonAgents = "RenewingAgents"

// agentsSince is since when this operation waits for the agents.
func (c *restoredCluster) agentsSince() time.Time {
	if r := c.out.Condition(v1alpha1.ConditionReconciling); r != nil && r.Reason == reasonAgents {
		return r.LastTransitionTime.Time
	}
	return c.Clock.Now()
}

// unwiped are the Nodes of the machines that no wipe took the old state from.
func (c *restoredCluster) unwiped() (out []string) {
	for _, n := range c.marker.Nodes {
		if !n.ControlPlane() && n.NodeName != "" {
			out = append(out, n.NodeName)
		}
	}
	return out
}
