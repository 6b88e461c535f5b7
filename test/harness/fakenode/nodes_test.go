package fakenode

import (
	"context"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/test/harness/cluster"
)

// An overloaded API server lets Leases expire, and the node controller then sets the status that this test sets.
func TestNodeBecomesReadyAgain(t *testing.T) {
	patch := []byte(`{"status":{"conditions":[{"type":"Ready","status":"Unknown","reason":"NodeStatusUnknown"}]}}`)
	_, err := client.CoreV1().Nodes().Patch(t.Context(), "node-6", types.MergePatchType, patch, metav1.PatchOptions{}, "status")
	must(t, err)
	must(t, cluster.Until(bounded(t), "the node to be ready", func(ctx context.Context) error {
		node, err := client.CoreV1().Nodes().Get(ctx, "node-6", metav1.GetOptions{})
		if err == nil && node.Status.Conditions[0].Status != corev1.ConditionTrue {
			err = fmt.Errorf("%w: %v", errNotYet, node.Status.Conditions)
		}
		return err
	}))
}
