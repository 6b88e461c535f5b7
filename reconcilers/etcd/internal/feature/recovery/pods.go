package recovery

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// helperPods reads and deletes the seed pod, the staging pods and the pod that checks the store.
type helperPods struct{ *job }

// read returns those of the named pods that exist and belong to the Etcd, including terminating ones.
func (h helperPods) read(ctx context.Context, from client.Reader, names ...string) (pods []*corev1.Pod, _ error) {
	for _, name := range names {
		pod, err := cycle.Get[corev1.Pod](ctx, from, h.State.Names.Key(name))
		if err != nil {
			return nil, err
		}
		if pod != nil && h.State.Owns(pod) {
			pods = append(pods, pod)
		}
	}
	return pods, nil
}

func (h helperPods) delete(ctx context.Context, from client.Reader, names ...string) error {
	pods, err := h.read(ctx, from, names...)
	pods = slices.DeleteFunc(pods, func(p *corev1.Pod) bool { return p.DeletionTimestamp != nil })
	return errors.Join(err, errors.Join(parallel.Map(pods, func(p *corev1.Pod) error { return h.Act.DeleteHelperPod(ctx, p) })...))
}

// preparing returns the pods that a restore has started beside the members. They go before the seed pod starts.
func (h helperPods) preparing(ctx context.Context) ([]*corev1.Pod, error) {
	if h.operation == nil || h.operation.Status.Staging == nil {
		return nil, nil
	}
	names := []string{h.State.Names.StoreCheckPod()}
	for i := range h.operation.Status.Staging.Members {
		names = append(names, h.State.Names.StagingPod(i))
	}
	return h.read(ctx, h.Live, names...)
}

// deleteUnused runs in every reconcile, so that no end of an operation leaves a pod behind. Once a staging pod is
// gone, the member's agent deletes data that was not committed.
func (h helperPods) deleteUnused(ctx context.Context) error {
	var names []string
	used := 0
	if staging := h.staging(); (staging == replacing.StagingInProgress || staging == replacing.StagingComplete) && !h.State.IsRejoining() {
		used = len(ptr.Deref(h.operation.Status.Staging, v1alpha1.Staging{}).Members)
	}
	for i := used; i < render.MaxOrdinals; i++ {
		names = append(names, h.State.Names.StagingPod(i))
	}
	if h.operation == nil || h.step() != "" {
		names = append(names, h.State.Names.StoreCheckPod())
	}
	return h.delete(ctx, h.Apply.Client, names...)
}

// jobExit is nil until the job's container has ended.
func jobExit(pod *corev1.Pod) *corev1.ContainerStateTerminated {
	return render.JobStatus(pod).State.Terminated
}

// startsAfterLinkExpired reports whether a pod needs a new link to the snapshot. A download that has begun outlasts its link.
func startsAfterLinkExpired(s *state.Observed, pod *corev1.Pod) bool {
	start := s.Clock.Now()
	if container := render.JobStatus(pod).State; container.Running != nil {
		start = container.Running.StartedAt.Time
	} else if container.Terminated != nil {
		start = container.Terminated.StartedAt.Time
	}
	expires := render.LinkOf(pod).Expires
	// A link that seems to have expired before its pod existed only shows that the clocks differ, and so would the next one.
	return expires.After(pod.CreationTimestamp.Time) && !start.Before(expires)
}
