package export

import (
	"encoding/json"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// stateAnnotations are what controllers have recorded about an object that no longer exists.
var stateAnnotations = map[string][]string{
	"daemonsets":               {"deprecated.daemonset.template.generation"},
	"deployments":              {"deployment.kubernetes.io/revision"},
	"horizontalpodautoscalers": {"autoscaling.alpha.kubernetes.io/conditions", "autoscaling.alpha.kubernetes.io/current-metrics"},
	"persistentvolumes":        {"pv.kubernetes.io/bound-by-controller"},
	// With bind-completed, a new claim would be Lost instead of being bound.
	"persistentvolumeclaims": {
		"pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller", "volume.kubernetes.io/selected-node",
		"volume.kubernetes.io/storage-provisioner", "volume.beta.kubernetes.io/storage-provisioner",
	},
}

// clean removes what the API server would refuse in a new object, or what would harm it, and returns warnings.
func clean(l location, o *unstructured.Unstructured, keepStatus bool) (warnings []string) {
	warnings = append(cleanSpec(l, o), warnOfAllocated(l, o)...)
	if o.GetDeletionTimestamp() != nil {
		warnings = append(warnings, "deletion had begun, so the snapshot may lack contents or dependents; prefer an earlier snapshot or --revision")
		// These two belong to that deletion, and would decide how the next one treats dependents.
		o.SetFinalizers(slices.DeleteFunc(o.GetFinalizers(), func(f string) bool {
			return f == metav1.FinalizerDeleteDependents || f == metav1.FinalizerOrphanDependents
		}))
	}
	if len(o.GetOwnerReferences()) > 0 {
		warnings = append(warnings, "owner references were removed, because the garbage collector deletes an object whose owners' UIDs do not exist")
	}
	remove(o, []string{"metadata"}, "uid", "resourceVersion", "generation", "selfLink", "creationTimestamp",
		"deletionTimestamp", "deletionGracePeriodSeconds", "managedFields", "ownerReferences")
	remove(o, []string{"metadata", "annotations"}, append([]string{corev1.LastAppliedConfigAnnotation}, stateAnnotations[l.qualified()]...)...)
	if len(o.GetFinalizers()) == 0 {
		o.SetFinalizers(nil)
	}
	if !keepStatus {
		delete(o.Object, "status")
	}
	return warnings
}

func cleanSpec(l location, o *unstructured.Unstructured) (warnings []string) {
	spec := []string{"spec"}
	switch l.qualified() {
	case "services":
		return cleanService(o)
	case "persistentvolumeclaims":
		// Without volumeName, the application would start on a new, empty volume.
		if text(o, "spec", "volumeName") != "" {
			return []string{"the claim stays Pending until its PersistentVolume is available; remove spec.claimRef.uid from a Released volume, or spec.volumeName from the claim to get an empty one"}
		}
	case "persistentvolumes":
		// With the old claim's UID, the volume would be released at once, and perhaps deleted.
		remove(o, []string{"spec", "claimRef"}, "uid", "resourceVersion")
		return []string{"the snapshot has only the PersistentVolume object; check that its storage still exists"}
	case "jobs":
		if manual, _, _ := unstructured.NestedBool(o.Object, "spec", "manualSelector"); !manual {
			remove(o, spec, "selector")
			remove(o, []string{"metadata", "labels"}, "controller-uid", batchv1.ControllerUidLabel)
			remove(o, []string{"spec", "template", "metadata", "labels"}, "controller-uid", batchv1.ControllerUidLabel)
		}
		return []string{"the Job runs from the start when it is applied"}
	case "pods":
		// Admission computes the priority again, and refuses a pod that has another.
		remove(o, spec, "ephemeralContainers", "priority")
		if !isSetByClient(o, "nodeName") {
			remove(o, spec, "nodeName")
		}
	case "clusterroles":
		if o.Object["aggregationRule"] != nil {
			delete(o.Object, "rules")
		}
	case definitions:
		if preserves, _, _ := unstructured.NestedBool(o.Object, "spec", "preserveUnknownFields"); preserves {
			return []string{"a new CRD cannot have spec.preserveUnknownFields; replace it with x-kubernetes-preserve-unknown-fields in the schema"}
		}
	}
	return nil
}

func cleanService(o *unstructured.Unstructured) (warnings []string) {
	switch ip := text(o, "spec", "clusterIP"); {
	case ip == "" || ip == corev1.ClusterIPNone:
	case isSetByClient(o, "clusterIP") || isSetByClient(o, "clusterIPs"):
		warnings = append(warnings, "the Service keeps the cluster IP that was chosen for it, and is refused if that address is in use")
	default:
		remove(o, []string{"spec"}, "clusterIP", "clusterIPs")
		warnings = append(warnings, "the Service gets a new cluster IP")
	}
	return warnings
}

// isSetByClient reports whether a client has set a field of the spec. A value that the API server or
// the scheduler has assigned has no field manager.
func isSetByClient(o *unstructured.Unstructured, field string) bool {
	return slices.ContainsFunc(o.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		var managed struct {
			Spec map[string]any `json:"f:spec"`
		}
		data, err := json.Marshal(entry.FieldsV1)
		return err == nil && json.Unmarshal(data, &managed) == nil && managed.Spec["f:"+field] != nil
	})
}

// remove deletes keys from the map at a path, and the map itself if that leaves it empty.
func remove(o *unstructured.Unstructured, path []string, keys ...string) {
	field, _, _ := unstructured.NestedFieldNoCopy(o.Object, path...)
	m, _ := field.(map[string]any)
	for _, key := range keys {
		delete(m, key)
	}
	if len(m) == 0 {
		unstructured.RemoveNestedField(o.Object, path...)
	}
}
