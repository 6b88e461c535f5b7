package talosmachine

import (
	"context"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A machine of another Kubernetes cluster is drained there. The manager's own cluster has
// a Node of the same name, address and system UUID, which is neither cordoned nor drained.
//
// covers: B-2, B-12
func TestWorkerOfAnotherCluster(t *testing.T) {
	t.Parallel()
	f := newFleet(t, plan{controlPlanes: 1, workers: 1, elsewhere: true})
	node := f.talos.Node("worker-1").NodeName()
	access, err := f.talos.Node("cp-1").Admin()
	must(t, err)
	there, err := clientOf(access.Config)
	must(t, err)
	f.bare("here", node)
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "there"}, Spec: f.podSpec(node)}
	pod.Spec.NodeName = node
	must(t, there.Create(t.Context(), pod))
	f.until("the pod there to run", func(ctx context.Context) error {
		if err := there.Get(ctx, client.ObjectKeyFromObject(pod), pod); err != nil {
			return err
		}
		if pod.Status.Phase != corev1.PodRunning {
			return fmt.Errorf("%w: it is %q", errNotYet, pod.Status.Phase)
		}
		return nil
	})
	f.delete("worker-1")
	f.gone("worker-1")
	if err := there.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); !apierrors.IsNotFound(err) {
		t.Errorf("the pod there was not evicted: %v", err)
	}
	n := &corev1.Node{}
	must(t, there.Get(t.Context(), client.ObjectKey{Name: node}, n))
	if !n.Spec.Unschedulable {
		t.Error("the Node there was not cordoned")
	}
	f.cordoned()
	f.runs("here", node)
	f.asked()
}

// A namespace that is deleted as a whole goes, with a TalosCluster and its machines in it:
// nodes and etcd stay as they are.
//
// covers: B-1
func TestNamespaceOfAClusterIsDeleted(t *testing.T) {
	t.Parallel()
	f := newFleet(t, plan{controlPlanes: 1, workers: 2})
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.ns}}
	must(t, admin.Delete(t.Context(), ns))
	f.until("the namespace to be gone", func(ctx context.Context) error {
		err := admin.Get(ctx, client.ObjectKeyFromObject(ns), ns)
		if apierrors.IsNotFound(err) {
			return nil
		}
		if err == nil {
			err = fmt.Errorf("%w: %s", errNotYet, remains(ns))
		}
		return err
	})
	f.cordoned()
	f.asked()
	f.lists("cp-1")
}

// remains are what the namespace controller says of a namespace that it deletes.
func remains(ns *corev1.Namespace) (out string) {
	for _, c := range ns.Status.Conditions {
		if c.Status == corev1.ConditionTrue {
			out += "\n" + string(c.Type) + ": " + c.Message
		}
	}
	return out
}
