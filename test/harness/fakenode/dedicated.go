package fakenode

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// dedicatedPrefix sorts before the usual names, so that the scheduler prefers a dedicated node to other empty ones.
const dedicatedPrefix = "dedicated-"

func dedicatedNode(namespace, pod string) string { return dedicatedPrefix + namespace + "-" + pod }

func isDedicated(node string) bool { return strings.HasPrefix(node, dedicatedPrefix) }

// isClosedTo reports whether a dedicated node is for another pod, or has failed.
func isClosedTo(pod *corev1.Pod, node *corev1.Node) bool {
	return isDedicated(node.Name) && (node.Name != dedicatedNode(pod.Namespace, pod.Name) || givenUp(node))
}

// AddDedicatedNode adds a node for one pod that does not exist yet, so that the node can fail without
// disturbing parallel tests. Its heartbeats end with the context, and the caller deletes the Node.
func (k *Kubelets) AddDedicatedNode(ctx context.Context, namespace, pod string) (*corev1.Node, error) {
	name := dedicatedNode(namespace, pod)
	node, err := k.client.CoreV1().Nodes().Create(ctx, newNode(name, len(k.options.Nodes)), metav1.CreateOptions{})
	if err != nil {
		return nil, fmt.Errorf("create node %s: %w", name, err)
	}
	go k.keepAlive(ctx, name)
	return node, nil
}
