package drain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/kube"
)

const (
	// stepTimeout bounds one step: the reads, the cordon and the evictions.
	stepTimeout = 30*time.Second + 2*kube.WriteTimeout
	// deadPodGrace is how long beyond its own grace a pod of a dead Node may still be
	// terminating before nobody waits for it: no kubelet will ever confirm its end.
	// A deletionTimestamp has the pod's own grace in it.
	deadPodGrace = time.Minute
	pageSize     = 500
)

// Drainer drains Nodes. Safe for many at once.
type Drainer struct {
	// Client asks the API server itself; its rate limit holds up a Step.
	Client kubernetes.Interface
}

// Step cordons the Node, asks for the eviction of each pod that was not asked yet, and
// says what is still there. DaemonSet and mirror pods stay; emptyDir data and pods
// without a controller go. A Node that does not exist is drained. After an error the
// Progress is what was seen until then; it is never Done.
func (d *Drainer) Step(ctx context.Context, node string) (Progress, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	progress, err := d.step(ctx, node)
	if err != nil {
		return progress, fmt.Errorf("drain Node %s: %w", node, err)
	}
	return progress, nil
}

func (d *Drainer) step(ctx context.Context, name string) (Progress, error) {
	node, err := d.cordon(ctx, name)
	switch {
	case gone(err):
		return Progress{}, nil
	case err != nil:
		return unseen, err
	}
	pods, err := d.pods(ctx, node)
	if err != nil {
		return unseen, err
	}
	return d.evict(ctx, pods)
}

// gone: the object does not exist. A 404 that is not the API server's own, of a proxy
// before it, says nothing about the object.
func gone(err error) bool {
	return apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err)
}

func (d *Drainer) cordon(ctx context.Context, name string) (*corev1.Node, error) {
	node, err := d.Client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("get the Node: %w", err)
	}
	if node.Spec.Unschedulable {
		return node, nil
	}
	patch := []byte(`{"spec":{"unschedulable":true}}`)
	if _, err := d.Client.CoreV1().Nodes().Patch(ctx, name, types.StrategicMergePatchType, patch, metav1.PatchOptions{}); err != nil {
		return nil, fmt.Errorf("cordon the Node: %w", err)
	}
	return node, nil
}

// pods returns the pods of the Node that have to be evicted.
func (d *Drainer) pods(ctx context.Context, node *corev1.Node) ([]corev1.Pod, error) {
	ctx = dial.Together(ctx)
	options := metav1.ListOptions{FieldSelector: "spec.nodeName=" + node.Name, Limit: pageSize}
	var pods []corev1.Pod
	for {
		page, err := d.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, options)
		if err != nil {
			return nil, fmt.Errorf("list the Node's pods: %w", err)
		}
		for _, pod := range page.Items {
			stays, err := d.stays(ctx, node, &pod)
			if err != nil {
				return nil, fmt.Errorf("get the DaemonSet of Pod %s/%s: %w", pod.Namespace, pod.Name, err)
			}
			if !stays { // Every namespace can make its pods large, so only what an eviction needs is kept.
				pods = append(pods, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID, DeletionTimestamp: pod.DeletionTimestamp}})
			}
		}
		if options.Continue = page.Continue; options.Continue == "" {
			return pods, nil
		}
	}
}

// stays reports whether the drain leaves a pod alone, as kubectl drain does with --force,
// --ignore-daemonsets and --delete-emptydir-data.
func (d *Drainer) stays(ctx context.Context, node *corev1.Node, pod *corev1.Pod) (bool, error) {
	if _, static := pod.Annotations[corev1.MirrorPodAnnotationKey]; static {
		return true, nil
	}
	// A kubelet that is down never confirms that a pod has ended.
	if !NodeReady(node) && pod.DeletionTimestamp != nil && time.Since(pod.DeletionTimestamp.Time) > deadPodGrace {
		return true, nil
	}
	owner := metav1.GetControllerOf(pod)
	finished := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	if finished || owner == nil || owner.APIVersion != "apps/v1" || owner.Kind != "DaemonSet" {
		return false, nil
	}
	// A DaemonSet that still exists would create the pod again on the same Node.
	_, err := d.Client.AppsV1().DaemonSets(pod.Namespace).Get(ctx, owner.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if errors.Is(err, dial.ErrTooLong) { // It exists, and its size must not hold up the Node.
		return true, nil
	}
	return err == nil, err
}

// NodeReady reports whether a Node has the condition Ready.
func NodeReady(node *corev1.Node) bool {
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

// Progress is what one look at a Node saw. Both lists are sorted.
type Progress struct {
	// Left are the pods that have to go and are still there: namespace/name.
	Left []string
	// Blocked are those of Left that the API server does not evict now, each with
	// its words, such as a PodDisruptionBudget: "namespace/name: text".
	Blocked []string
	unknown bool
}

// unseen is a look that did not come as far as the pods.
var unseen = Progress{unknown: true}

// Done says that no pod is left that has to go.
func (p Progress) Done() bool { return !p.unknown && len(p.Left) == 0 }

func (p Progress) sorted() Progress {
	slices.Sort(p.Left)
	slices.Sort(p.Blocked)
	return p
}
