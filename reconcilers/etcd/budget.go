package etcd

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// budget lets evictions take as many pods as the quorum of the size asked for can miss.
// While there is a quorum, a pod that is not ready may always go. Without one no pod is
// ready, and each may be what brings the quorum back: those that run stay. Before a
// cluster has formed there is nothing to protect.
func (c *etcdCycle) budget() *policyv1.PodDisruptionBudget {
	size, unready := max(c.recorded().Size(), c.replicas()), policyv1.IfHealthyBudget
	if c.etcd.Status.Downgrade != "" || c.isRelaxingAffinity() { // A scale-out waits for these restarts.
		size = c.recorded().Size()
	}
	if c.etcd.Status.ClusterID == "" {
		unready = policyv1.AlwaysAllow
	}
	return &policyv1.PodDisruptionBudget{
		TypeMeta:   metav1.TypeMeta{APIVersion: "policy/v1", Kind: "PodDisruptionBudget"},
		ObjectMeta: c.meta(c.names.budget()),
		Spec: policyv1.PodDisruptionBudgetSpec{
			MinAvailable:               ptr.To(intstr.FromInt(guard.Quorum(size) + c.departingPods())),
			Selector:                   &metav1.LabelSelector{MatchLabels: c.names.labels()},
			UnhealthyPodEvictionPolicy: ptr.To(unready),
		},
	}
}

// departingPods counts the ready pods that the quorum cannot rely on, because their members are
// being replaced or removed. Kubernetes counts every ready pod as available.
func (c *etcdCycle) departingPods() (count int) {
	for i := range maxOrdinals {
		pod, m, listed := c.memberAt(i)
		if pod == nil || !ready(pod) || !pod.DeletionTimestamp.IsZero() {
			continue
		}
		intended := slices.ContainsFunc(c.etcd.Status.RemovedMembers, func(r v1alpha1.RemovedMember) bool { return r.ID == hexOf(m.ID) })
		if c.isTerminating(i) || c.view != nil && (!listed || intended) {
			count++
		}
	}
	return count
}

// budgetsOf are those that cover one of the pods, whoever made them.
func (c *etcdCycle) budgetsOf(ctx context.Context, pods ...corev1.Pod) ([]policyv1.PodDisruptionBudget, error) {
	var budgets policyv1.PodDisruptionBudgetList
	if err := c.Live.List(ctx, &budgets, client.InNamespace(c.etcd.Namespace)); err != nil {
		return nil, fmt.Errorf("list the disruption budgets: %w", err)
	}
	return slices.DeleteFunc(budgets.Items, func(b policyv1.PodDisruptionBudget) bool {
		selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
		return err != nil || !slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return selector.Matches(labels.Set(pod.Labels)) })
	}), nil
}

func (c *etcdCycle) isOwn(b policyv1.PodDisruptionBudget) bool { return c.owns(&b) }

// sparesNobody tells whether a budget lets no pod go now.
func sparesNobody(b policyv1.PodDisruptionBudget) bool {
	return b.Status.DisruptionsAllowed < 1 || b.Status.ObservedGeneration < b.Generation
}

// forbidden tells whether somebody else's budget keeps all pods as they are.
func (c *etcdCycle) forbidden(ctx context.Context) (bool, error) {
	budgets, err := c.budgetsOf(ctx, c.pods...)
	return slices.ContainsFunc(budgets, func(b policyv1.PodDisruptionBudget) bool { return !c.owns(&b) && sparesNobody(b) }), err
}
