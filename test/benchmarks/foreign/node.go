package main

import (
	"context"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	nodeName = "worker"
	// images is how many a kubelet reports at most. They are most of a Node, which the API server converts for each match condition.
	images = 50
)

// registerNode creates a Node of an ordinary size, and its Lease.
func (s *side) registerNode(ctx context.Context) (err error) {
	node := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: nodeName, Labels: map[string]string{corev1.LabelHostname: nodeName}},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
	for _, pressure := range []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure} {
		node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: pressure, Status: corev1.ConditionFalse})
	}
	for i := range images {
		name := fmt.Sprint("registry.example.com/application-", i)
		names := []string{fmt.Sprintf("%s@sha256:%064x", name, i), name + ":v1"}
		node.Status.Images = append(node.Status.Images, corev1.ContainerImage{Names: names, SizeBytes: 100 << 20})
	}
	if _, err := s.kubelet.CoreV1().Nodes().Create(ctx, node, metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("create the Node: %w", err)
	}
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: nodeName}}
	lease.Spec.HolderIdentity, lease.Spec.LeaseDurationSeconds = new(nodeName), new(int32(40))
	if s.lease, err = s.kubelet.CoordinationV1().Leases(corev1.NamespaceNodeLease).Create(ctx, lease, metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("create the Node's Lease: %w", err)
	}
	return nil
}

// renewLease sends the heartbeat that a kubelet sends every ten seconds.
func renewLease(ctx context.Context, s *side, _ int) (_ time.Duration, err error) {
	s.lease.Spec.RenewTime = new(metav1.NowMicro())
	began := time.Now()
	s.lease, err = s.kubelet.CoordinationV1().Leases(corev1.NamespaceNodeLease).Update(ctx, s.lease, metav1.UpdateOptions{})
	return time.Since(began), err
}

// patchNodeStatus sends a kubelet's other heartbeat. Each has another second, because the API server stores no unchanged object.
func patchNodeStatus(ctx context.Context, s *side, n int) (time.Duration, error) {
	at := time.Now().Add(time.Duration(n) * time.Second).UTC().Format(time.RFC3339)
	patch := fmt.Appendf(nil, `{"status":{"conditions":[{"type":"Ready","lastHeartbeatTime":%q}]}}`, at)
	began := time.Now()
	_, err := s.kubelet.CoreV1().Nodes().PatchStatus(ctx, nodeName, patch)
	return time.Since(began), err
}

// labelNode sends the request that kubectl label sends.
func labelNode(ctx context.Context, s *side, n int) (time.Duration, error) {
	patch := fmt.Appendf(nil, `{"metadata":{"labels":{"example.com/round":"%d"}}}`, n)
	began := time.Now()
	_, err := s.admin.CoreV1().Nodes().Patch(ctx, nodeName, types.MergePatchType, patch, metav1.PatchOptions{})
	return time.Since(began), err
}
