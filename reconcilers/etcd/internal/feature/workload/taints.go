package workload

import (
	"context"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ReserveTaintedPods renews the reservation of each pod that tolerates a NoExecute taint of its node only for a while.
// The webhook's reservation of that taint lasts two minutes, and a toleration can last longer.
func (r *Reconciler) ReserveTaintedPods(ctx context.Context) error {
	var doomed []*corev1.Pod
	for i := range r.State.Pods {
		pod := &r.State.Pods[i]
		if pod.Spec.NodeName == "" || !pod.DeletionTimestamp.IsZero() || !slices.ContainsFunc(pod.Spec.Tolerations, delaysEviction) {
			continue
		}
		var nodes corev1.NodeList
		if err := r.Live.List(ctx, &nodes, client.MatchingFields{"metadata.name": pod.Spec.NodeName}); err != nil {
			return r.Out.Tolerate(fmt.Errorf("read the taints of Node %s: %w", pod.Spec.NodeName, err))
		}
		if slices.ContainsFunc(nodes.Items, func(node corev1.Node) bool { return node.Name == pod.Spec.NodeName && awaitsEviction(pod, &node) }) {
			doomed = append(doomed, pod)
		}
	}
	return r.Out.Tolerate(r.Act.ReserveEvictions(ctx, doomed))
}

// delaysEviction is false for the two tolerations that every pod has. A pod on a node with those taints is not ready.
func delaysEviction(t corev1.Toleration) bool {
	return t.TolerationSeconds != nil && t.Key != corev1.TaintNodeNotReady && t.Key != corev1.TaintNodeUnreachable
}

// awaitsEviction goes by the first toleration that matches a taint, as Kubernetes does.
func awaitsEviction(pod *corev1.Pod, node *corev1.Node) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(taint corev1.Taint) bool {
		first := slices.IndexFunc(pod.Spec.Tolerations, func(t corev1.Toleration) bool { return t.ToleratesTaint(logr.Discard(), &taint, true) })
		return taint.Effect == corev1.TaintEffectNoExecute && first >= 0 && delaysEviction(pod.Spec.Tolerations[first])
	})
}
