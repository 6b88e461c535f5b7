package webhooks

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/reservation"
)

const (
	podResource    = "v1/pods"
	pvcResource    = "v1/persistentvolumeclaims"
	volumeResource = "v1/persistentvolumes"
	nodeResource   = "v1/nodes"

	statefulSetResource = "apps/v1/statefulsets"
)

// PodFinder lists the pods of a node that match a label selector, never from a cache. An empty namespace stands for all.
type PodFinder interface {
	PodsOnNode(ctx context.Context, node, namespace, selector string) ([]any, error)
}

// disruptionOf returns how a request could disrupt members. It is empty for all other requests.
func disruptionOf(r *cel.Request) reservation.Action {
	switch {
	case r.Operation == cel.Delete:
		return deletions[r.Resource]
	case r.IsExternal && r.Resource == statefulSetResource:
		return reservation.ScaleDown
	case r.Operation != cel.Update || r.Resource != nodeResource:
		return ""
	case metadataString(r.OldObject, "deletionTimestamp") != "":
		return reservation.DeleteNode
	}
	return reservation.TaintNode
}

var deletions = map[string]reservation.Action{
	podResource: reservation.DeletePod, pvcResource: reservation.DeletePVC,
	volumeResource: reservation.DeleteVolume, nodeResource: reservation.DeleteNode,
}

// affected is an Etcd or an ExternalEtcd whose members a request could disrupt.
type affected struct {
	client.ObjectKey
	// external is nil for an Etcd. object is the same ExternalEtcd, as rules see it.
	external *v1alpha1.ExternalEtcd
	object   map[string]any
}

func (a affected) isOnlyWarned() bool {
	return a.external != nil && a.external.Spec.Action == v1alpha1.ExternalWarn
}

// affectedEtcds returns the clusters whose members a request could disrupt. Their order is the same for every request.
func (g *Gate) affectedEtcds(ctx context.Context, b budget, r *cel.Request, res resource) ([]affected, error) {
	sent := &unstructured.Unstructured{Object: r.OldObject}
	if !res.isClusterScoped && !r.IsExternal {
		return []affected{{ObjectKey: client.ObjectKey{Namespace: r.Namespace, Name: sent.GetLabels()[reservation.InstanceLabel]}}}, nil
	}
	ctx, cancel := b.bound(ctx)
	defer cancel()
	if !res.isClusterScoped {
		return g.externalEtcdsOf(ctx, r.Resource, r.Namespace, r.Name)
	}
	// The API server changes only the object that it has sent for review. Without this check, a forged review would
	// need only a Node's name to learn which Etcds run there, and to reserve their members.
	object, found, err := g.live.Get(ctx, r.Resource, "", r.Name)
	live := &unstructured.Unstructured{Object: object}
	if err != nil || !found || live.GetUID() != sent.GetUID() {
		return nil, err
	}
	if r.Resource == nodeResource {
		return g.etcdsOnNode(ctx, r.Name)
	}
	namespace, _, _ := unstructured.NestedString(object, "spec", "claimRef", "namespace")
	pvc, _, _ := unstructured.NestedString(object, "spec", "claimRef", "name")
	switch name := live.GetLabels()[v1alpha1.LabelMemberOf]; {
	case namespace == "" || !slices.Contains(g.namespaces, "") && !slices.Contains(g.namespaces, namespace):
	case r.IsExternal:
		return g.externalEtcdsOf(ctx, pvcResource, namespace, pvc)
	case name != "":
		return []affected{{ObjectKey: client.ObjectKey{Namespace: namespace, Name: name}}}, nil
	}
	return nil, nil
}

func (g *Gate) etcdsOnNode(ctx context.Context, node string) ([]affected, error) {
	pods, err := g.podsOnNode(ctx, node, reservation.MemberSelector)
	if err != nil {
		return nil, err
	}
	etcds, err := g.externalEtcdsOnNode(ctx, node)
	for _, pod := range pods {
		key := client.ObjectKey{Namespace: pod.GetNamespace(), Name: pod.GetLabels()[reservation.InstanceLabel]}
		if key.Name != "" && !slices.ContainsFunc(etcds, func(a affected) bool { return a.external == nil && a.ObjectKey == key }) {
			etcds = append(etcds, affected{ObjectKey: key})
		}
	}
	slices.SortStableFunc(etcds, func(a, b affected) int { return cmp.Compare(a.String(), b.String()) })
	return etcds, err
}

func (g *Gate) podsOnNode(ctx context.Context, node, selector string) (pods []*unstructured.Unstructured, _ error) {
	for _, namespace := range g.namespaces {
		items, err := g.pods.PodsOnNode(ctx, node, namespace, selector)
		if err != nil {
			return nil, err
		}
		for _, item := range items {
			pod := &unstructured.Unstructured{}
			pod.Object, _ = item.(map[string]any)
			pods = append(pods, pod)
		}
	}
	return pods, nil
}
