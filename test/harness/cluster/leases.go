package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
)

// renewEvery is far below the 50 seconds after which the node lifecycle controller gives up on a node.
const renewEvery = 5 * time.Second

// RenewNodeLeases renews the existing Leases of some nodes in place of their kubelets, so that Kubernetes considers the nodes
// and their pods ready. stop ends the renewals, and returns the error that has ended them earlier, if any.
func RenewNodeLeases(ctx context.Context, c kubernetes.Interface, nodes ...string) (stop func() error) {
	stopped, result := make(chan struct{}), make(chan error, 1)
	go func() { result <- renewNodeLeases(ctx, c, nodes, stopped) }()
	return sync.OnceValue(func() error {
		close(stopped)
		return <-result
	})
}

func renewNodeLeases(ctx context.Context, c kubernetes.Interface, nodes []string, stopped <-chan struct{}) error {
	leases := c.CoordinationV1().Leases(corev1.NamespaceNodeLease)
	for tick := time.Tick(renewEvery); ; {
		for _, node := range nodes {
			patch := fmt.Appendf(nil, `{"spec":{"renewTime":%q}}`, time.Now().UTC().Format(metav1.RFC3339Micro))
			if _, err := leases.Patch(ctx, node, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
				return fmt.Errorf("renew the Lease of node %s: %w", node, err)
			}
		}
		select {
		case <-stopped:
			return nil
		case <-tick:
		}
	}
}
