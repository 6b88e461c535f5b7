package observe

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

const (
	// nodesInterval spaces out the lists of all Nodes, which are not cached.
	nodesInterval = 15 * time.Second
	// readTimeout keeps slow reads from delaying a recovery.
	readTimeout = 5 * time.Second
)

// readVolumes reads the PersistentVolumes by name, because a cache would hold those of the whole cluster. The reconcile can go
// on without them.
func (o *Observer) readVolumes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	s := o.State
	var names []string
	for i := range render.MaxOrdinals {
		if pvc := s.PVC(i); pvc != nil && pvc.Spec.VolumeName != "" {
			names = append(names, pvc.Spec.VolumeName)
		}
	}
	for _, retained := range s.Etcd.Status.RetainedVolumes {
		names = append(names, retained.Volume)
	}
	slices.Sort(names)
	s.Volumes, s.VolumesErr = map[string]*corev1.PersistentVolume{}, nil
	for _, name := range slices.Compact(names) {
		if volume, err := cycle.Get[corev1.PersistentVolume](ctx, o.Live, client.ObjectKey{Name: name}); err != nil {
			s.VolumesErr = cmp.Or(s.VolumesErr, err)
		} else {
			s.Volumes[name] = volume
		}
	}
}

// mountable is what was last read about the volume of an unschedulable pod.
type mountable struct {
	volume       string
	hasReadyNode bool
	// node has no name unless the volume is local.
	node   state.VolumeNode
	readAt time.Time
}

// readMountable sets Mountable and VolumeNodes. The scheduler's message does not tell a cordoned or full node from one that
// is gone, because it names only one obstacle for each node. After an error, the last answer stands.
func (o *Observer) readMountable(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	s := o.State
	s.Mountable, s.VolumeNodes = nil, map[string]state.VolumeNode{}
	for i := range o.Memory.mountable {
		known := &o.Memory.mountable[i]
		pvc, _ := s.BoundPVC(i)
		if pvc == nil || diagnose.Unschedulable(s.Pod(i)) == nil {
			continue
		}
		if known.volume != pvc.Spec.VolumeName {
			*known = mountable{volume: pvc.Spec.VolumeName}
		}
		if volume := s.Volume(i); volume != nil && s.Clock.Since(known.readAt) >= nodesInterval {
			known.readAt = s.Clock.Now()
			if found, err := o.findNodes(ctx, s.Pod(i), volume); err != nil {
				o.Out.Log.V(1).Info("cannot check which nodes can mount the volume", "pvc", pvc.Name, "why", err.Error())
			} else {
				known.hasReadyNode, known.node = found.hasReadyNode, found.node
			}
		}
		if known.hasReadyNode {
			s.Mountable = append(s.Mountable, s.Names.Pod(i))
		}
		if known.node.Name != "" {
			s.VolumeNodes[s.Names.Pod(i)] = known.node
		}
	}
}

func (o *Observer) findNodes(ctx context.Context, pod *corev1.Pod, volume *corev1.PersistentVolume) (found mountable, _ error) {
	// The affinity of a local volume may also name several nodes, such as those with its replicas.
	isLocal, canMount := successor.IsTiedToNode(volume), 0
	err := kube.EachPage(ctx, o.Live, kube.NodesPerPage, func(nodes *corev1.NodeList) bool {
		for _, node := range nodes.Items {
			if successor.CanMount(&node, volume) {
				canMount++
				found.hasReadyNode = found.hasReadyNode || couldRun(node, pod, o.State.Pods)
				found.node = state.VolumeNode{Name: node.Name, IsCordoned: node.Spec.Unschedulable}
			}
		}
		return !found.hasReadyNode || isLocal && canMount == 1
	})
	if !isLocal || canMount > 1 {
		found.node = state.VolumeNode{}
	}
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
