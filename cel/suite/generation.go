package suite

import (
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// withGeneration are the built-in kinds whose metadata.generation the API server maintains.
var withGeneration = []string{
	"CronJob", "DaemonSet", "Deployment", "Job", "Pod", "PodDisruptionBudget", "PodTemplate", "ReplicaSet", "ReplicationController", "StatefulSet",
	"EndpointSlice", "Ingress", "IngressClass", "NetworkPolicy",
	"DeviceClass", "FlowSchema", "PriorityClass", "PriorityLevelConfiguration", "ResourceSlice",
	crdKind, "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration",
}

// setGeneration does what the API server does before admission. old is nil for a creation.
func (k *kind) setGeneration(object, old map[string]any) {
	if k.builtIn != nil && !slices.Contains(withGeneration, k.name) || k.resource.Group == apiService.Group {
		return
	}
	after, before := &unstructured.Unstructured{Object: object}, &unstructured.Unstructured{Object: old}
	generation := max(before.GetGeneration(), 1)
	if old != nil {
		before.SetGeneration(generation)
		if !reflect.DeepEqual(k.generational(before), k.generational(after)) {
			generation++
		}
	}
	after.SetGeneration(generation)
}

// generational returns the parts of an object whose change starts a new generation.
func (k *kind) generational(u *unstructured.Unstructured) map[string]any {
	parts := maps.Clone(u.Object)
	delete(parts, "metadata")
	if k.hasStatus {
		delete(parts, "status")
	}
	if k.builtIn != nil && k.name == "Deployment" { // Its ReplicaSets inherit the annotations.
		parts["metadata"] = u.GetAnnotations()
	}
	return parts
}
