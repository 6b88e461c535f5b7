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

// affectedEtcds returns the Etcds whose members a request could disrupt. Their order is the same for every request.
func (g *Gate) affectedEtcds(ctx context.Context, b budget, r *cel.Request, res resource) ([]client.ObjectKey, error) {
	sent := &unstructured.Unstructured{Object: r.OldObject}
	if !res.isClusterScoped {
		return []client.ObjectKey{{Namespace: r.Namespace, Name: sent.GetLabels()[reservation.InstanceLabel]}}, nil
	}
	ctx, cancel := b.bound(ctx)
	defer cancel()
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
	name := live.GetLabels()[v1alpha1.LabelMemberOf]
	if name == "" || namespace == "" || !slices.Contains(g.namespaces, "") && !slices.Contains(g.namespaces, namespace) {
		return nil, nil
	}
	return []client.ObjectKey{{Namespace: namespace, Name: name}}, nil
}

func (g *Gate) etcdsOnNode(ctx context.Context, node string) (etcds []client.ObjectKey, _ error) {
	for _, namespace := range g.namespaces {
		pods, err := g.pods.PodsOnNode(ctx, node, namespace, reservation.MemberSelector)
		if err != nil {
			return nil, err
		}
		for _, item := range pods {
			pod := &unstructured.Unstructured{}
			pod.Object, _ = item.(map[string]any)
			if name := pod.GetLabels()[reservation.InstanceLabel]; name != "" {
				etcds = append(etcds, client.ObjectKey{Namespace: pod.GetNamespace(), Name: name})
			}
		}
	}
	slices.SortFunc(etcds, func(a, b client.ObjectKey) int { return cmp.Compare(a.String(), b.String()) })
	return slices.Compact(etcds), nil
}
