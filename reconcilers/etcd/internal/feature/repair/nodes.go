package repair

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

// nodesInterval spaces out the lists of all Nodes, which are not cached.
const nodesInterval = 15 * time.Second

// recordAbsentNodes keeps status.repair.absentNodes current for these unhealthy members.
func (r *Reconciler) recordAbsentNodes(ctx context.Context, ordinals []int) error {
	s, status := r.State, &r.Out.Status.Repair
	ordinals = slices.DeleteFunc(slices.Clone(ordinals), func(i int) bool { return diagnose.Unschedulable(s.Pod(i)) == nil })
	if len(ordinals) > 0 && s.Clock.Since(r.Memory.nodesListedAt) < nodesInterval {
		return nil
	}
	var absent []v1alpha1.AbsentNode
	for _, i := range ordinals {
		volume, err := cycle.Get[corev1.PersistentVolume](ctx, r.Live, client.ObjectKey{Name: s.PVC(i).Spec.VolumeName})
		if err != nil {
			return err
		}
		if volume == nil || !successor.IsTiedToNode(volume) {
			continue
		}
		var isPresent, hasFreeNode bool
		err = kube.EachPage(ctx, r.Live, kube.NodesPerPage, func(nodes *corev1.NodeList) bool {
			isPresent = slices.ContainsFunc(nodes.Items, func(node corev1.Node) bool { return successor.CanMount(&node, volume) })
			hasFreeNode = hasFreeNode || slices.ContainsFunc(nodes.Items, func(node corev1.Node) bool { return successor.WhyNotOn(&node, s.Pod(i), s.Pods) == "" })
			return !isPresent
		})
		if err != nil {
			return fmt.Errorf("list the Nodes: %w", err)
		}
		if isPresent {
			continue
		}
		entry := v1alpha1.AbsentNode{ID: repairID(s, i), Since: s.Now()}
		if known := slices.IndexFunc(status.AbsentNodes, func(e v1alpha1.AbsentNode) bool { return e.ID == entry.ID }); known >= 0 {
			entry = status.AbsentNodes[known]
		}
		absent = append(absent, entry)
		r.Memory.hasFreeNode = hasFreeNode
	}
	status.AbsentNodes = absent
	if len(ordinals) > 0 {
		r.Memory.nodesListedAt = s.Clock.Now()
	}
	return nil
}
