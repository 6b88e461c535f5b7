package observe

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

const (
	// nodesInterval spaces out the lists of all Nodes, which are not cached.
	nodesInterval = 15 * time.Second
	// nodesTimeout keeps slow lists from delaying a recovery.
	nodesTimeout = 5 * time.Second
)

// mountable is what was last read about the volume of an unschedulable pod.
type mountable struct {
	volume       string
	hasReadyNode bool
	readAt       time.Time
}

// ReadMountable sets Mountable. The scheduler's message does not tell a cordoned or full node from one that
// is gone, because it names only one obstacle for each node. After an error, the last answer stands.
func (o *Observer) ReadMountable(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, nodesTimeout)
	defer cancel()
	s := o.State
	for i := range o.Memory.mountable {
		known := &o.Memory.mountable[i]
		pvc, _ := s.BoundPVC(i)
		if pvc == nil || diagnose.Unschedulable(s.Pod(i)) == nil {
			continue
		}
		if known.volume != pvc.Spec.VolumeName {
			*known = mountable{volume: pvc.Spec.VolumeName}
		}
		if s.Clock.Since(known.readAt) >= nodesInterval {
			known.readAt = s.Clock.Now()
			if found, err := o.hasReadyNode(ctx, s.Pod(i), known.volume); err != nil {
				o.Out.Log.V(1).Info("cannot check which nodes can mount the volume", "pvc", pvc.Name, "why", err.Error())
			} else {
				known.hasReadyNode = found
			}
		}
		if known.hasReadyNode {
			s.Mountable = append(s.Mountable, s.Names.Pod(i))
		}
	}
}

func (o *Observer) hasReadyNode(ctx context.Context, pod *corev1.Pod, volumeName string) (found bool, _ error) {
	volume, err := cycle.Get[corev1.PersistentVolume](ctx, o.Live, client.ObjectKey{Name: volumeName})
	if volume == nil {
		return false, err
	}
	err = kube.EachPage(ctx, o.Live, kube.NodesPerPage, func(nodes *corev1.NodeList) bool {
		found = slices.ContainsFunc(nodes.Items, func(node corev1.Node) bool {
			return successor.CanMount(&node, volume) && couldRun(node, pod, o.State.Pods)
		})
		return !found
	})
	return found, err
}

// temporaryTaints are those of a node that is cordoned or full.
var temporaryTaints = []string{corev1.TaintNodeUnschedulable, corev1.TaintNodeMemoryPressure, corev1.TaintNodeDiskPressure, corev1.TaintNodePIDPressure}

// couldRun reports whether a node would take a pod if the node were uncordoned and had room.
func couldRun(node corev1.Node, pod *corev1.Pod, members []corev1.Pod) bool {
	node.Spec.Unschedulable = false
	node.Spec.Taints = slices.DeleteFunc(slices.Clone(node.Spec.Taints), func(t corev1.Taint) bool { return slices.Contains(temporaryTaints, t.Key) })
	return successor.WhyNotOn(&node, pod, members) == ""
}
