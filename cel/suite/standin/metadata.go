package standin

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// SetServerMetadata adds the metadata that the API server sets before validating admission, unless the request's objects have it.
func (k *Kind) SetServerMetadata(r *cel.Request) {
	if r.OldObject == nil {
		generateName(r.Object)
	}
	r.Namespace, r.Name = Identity(r.Object, r.OldObject)
	after, before := MetadataOf(r.Object), MetadataOf(r.OldObject)
	// Objects with different names must not pass for the same one.
	sum := sha256.Sum256([]byte(k.Name + "/" + r.Namespace + "/" + r.Name))
	values := map[string]string{
		"uid":               fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16]),
		"creationTimestamp": r.Now.UTC().Format(time.RFC3339),
	}
	if r.OldObject != nil { // An object gets its first version when it is stored.
		values["resourceVersion"] = "1"
	}
	for name, value := range values {
		value = cmp.Or(manifestfile.Text(before[name]), manifestfile.Text(after[name]), value)
		before[name], after[name] = cmp.Or(manifestfile.Text(before[name]), value), cmp.Or(manifestfile.Text(after[name]), value)
	}
	written, isWritten := after["generation"].(int64)
	isWritten = isWritten && before["generation"] != written // A patch inherits the old one.
	k.SetGeneration(r.Object, r.OldObject)
	if isWritten {
		after["generation"] = written
	}
}

// MetadataOf returns a map that belongs to no object if the object is nil or malformed.
func MetadataOf(object map[string]any) map[string]any {
	if metadata, ok := object["metadata"].(map[string]any); ok {
		return metadata
	}
	return map[string]any{}
}

func generateName(object map[string]any) {
	u := &unstructured.Unstructured{Object: object}
	if prefix := u.GetGenerateName(); prefix != "" && u.GetName() == "" {
		u.SetName(prefix[:min(len(prefix), 58)] + "x7k2p") // The API server adds five random letters.
	}
}

// withGeneration are the built-in kinds whose metadata.generation the API server maintains.
var withGeneration = []string{
	"CronJob", "DaemonSet", "Deployment", "Job", "Pod", "PodDisruptionBudget", "PodTemplate", "ReplicaSet", "ReplicationController",
	"StatefulSet",
	"EndpointSlice", "Ingress", "IngressClass", "NetworkPolicy",
	"DeviceClass", "FlowSchema", "PriorityClass", "PriorityLevelConfiguration", "ResourceSlice",
	CRDKind, "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration",
}

// SetGeneration does what the API server does before admission. old is nil for a creation, and object for a deletion.
func (k *Kind) SetGeneration(object, old map[string]any) {
	if k.BuiltIn != nil && !slices.Contains(withGeneration, k.Name) || k.Resource.Group == APIService.Group {
		return
	}
	after, before := &unstructured.Unstructured{Object: object}, &unstructured.Unstructured{Object: old}
	generation := max(before.GetGeneration(), 1)
	if old != nil {
		before.SetGeneration(generation)
		if object != nil && !reflect.DeepEqual(k.generational(before), k.generational(after)) {
			generation++
		}
	}
	after.SetGeneration(generation) // A nil object stays nil.
}

// generational returns the parts of an object whose change starts a new generation.
func (k *Kind) generational(u *unstructured.Unstructured) map[string]any {
	parts := maps.Clone(u.Object)
	delete(parts, "metadata")
	if k.HasStatus {
		delete(parts, "status")
	}
	if k.BuiltIn != nil && k.Name == "Deployment" { // Its ReplicaSets inherit the annotations.
		parts["metadata"] = u.GetAnnotations()
	}
	return parts
}

func (k *Kind) Scaled(before, after map[string]any) map[string]any {
	kept := runtime.DeepCopyJSON(before)
	replicas, found, err := unstructured.NestedFieldNoCopy(after, k.ReplicasPath...)
	if err == nil && found {
		_ = unstructured.SetNestedField(kept, replicas, k.ReplicasPath...)
	}
	return kept
}

func Identity(after, before map[string]any) (namespace, name string) {
	object := after
	if object == nil {
		object = before
	}
	u := unstructured.Unstructured{Object: object}
	return u.GetNamespace(), u.GetName()
}
