package export

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Category is a reason to leave an object out.
type Category string

const (
	// Secrets are left out so that nobody prints them by accident.
	Secrets Category = "secrets"
	// Owned objects have a controller, which creates them again with the same content.
	Owned Category = "owned"
	// Generated objects are maintained by Kubernetes itself.
	Generated Category = "generated"
	// Finished objects would run again: Jobs and pods that have ended, and Quorate's operations.
	Finished Category = "finished"
)

var generatedResources = []string{
	"certificatesigningrequests", "csinodes", "csistoragecapacities", "events", "evictionrequests", "evictions", "ipaddresses", "leasecandidates",
	"leases", "nodes", "podcertificaterequests", "resourceslices", "storageversionmigrations", "storageversions", "volumeattachments",
}

// categoryOfResource returns the category that the key alone shows, if any.
func categoryOfResource(l location) Category {
	switch {
	case l.qualified() == "secrets":
		return Secrets
	case slices.Contains(generatedResources, l.qualified()):
		return Generated
	case l.group == v1alpha1.Group && strings.HasSuffix(l.resource, "operations"):
		// Without its status, a restore that ended long ago would be requested again.
		return Finished
	}
	return ""
}

// reasonToOmit returns a category that the content shows and that is not included, if any. An object can
// be in several, as a finished Job of a CronJob is.
func reasonToOmit(l location, o *unstructured.Unstructured, include map[Category]bool) Category {
	switch {
	case !include[Owned] && isRecreated(l, o):
		return Owned
	case !include[Generated] && isGenerated(l, o):
		return Generated
	case !include[Finished] && hasFinished(l, o):
		return Finished
	}
	return ""
}

// isRecreated reports whether an object has a controller that brings it back. A controller would give a Secret a new password,
// and a PVC an empty volume. The PVC of an ephemeral volume is meant to be empty, and its next pod does not start while it exists.
func isRecreated(l location, o metav1.Object) bool {
	owner := metav1.GetControllerOfNoCopy(o)
	if owner == nil || l.qualified() == "secrets" {
		return false
	}
	return l.qualified() != "persistentvolumeclaims" || owner.APIVersion == "v1" && owner.Kind == "Pod"
}

func isGenerated(l location, o *unstructured.Unstructured) bool {
	labels, annotations := o.GetLabels(), o.GetAnnotations()
	isAPIServer := l.namespace == metav1.NamespaceDefault && l.name == "kubernetes"
	switch l.qualified() {
	case "configmaps":
		return l.name == "kube-root-ca.crt" || l.namespace == metav1.NamespaceSystem &&
			(l.name == "extension-apiserver-authentication" || l.name == "kube-apiserver-legacy-service-account-token-tracking")
	case "secrets":
		// The token names the UID of a ServiceAccount, and a new one has another.
		return text(o, "type") == string(corev1.SecretTypeServiceAccountToken)
	case "serviceaccounts":
		// kubectl would race the controller that creates it, so it is exported only if somebody has changed it.
		return l.name == "default" && len(labels)+len(annotations) == 0 &&
			o.Object["imagePullSecrets"] == nil && o.Object["automountServiceAccountToken"] == nil
	case "services", "endpointslices":
		return isAPIServer
	case "endpoints":
		return isAPIServer || labels["endpoints.kubernetes.io/managed-by"] != "" || annotations[corev1.EndpointsLastChangeTriggerTime] != ""
	case "servicecidrs":
		return l.name == "kubernetes"
	case "priorityclasses":
		return strings.HasPrefix(l.name, "system-")
	case "clusterroles", "clusterrolebindings", "roles", "rolebindings":
		return labels["kubernetes.io/bootstrapping"] == "rbac-defaults" && annotations["rbac.authorization.kubernetes.io/autoupdate"] == "true"
	case "flowschemas", "prioritylevelconfigurations":
		return annotations["apf.kubernetes.io/autoupdate-spec"] == "true"
	case apiServices:
		return labels["kube-aggregator.kubernetes.io/automanaged"] != ""
	}
	return false
}

func hasFinished(l location, o *unstructured.Unstructured) bool {
	switch l.qualified() {
	case "pods":
		phase := corev1.PodPhase(text(o, "status", "phase"))
		return phase == corev1.PodSucceeded || phase == corev1.PodFailed
	case "jobs":
		conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
		return slices.ContainsFunc(conditions, func(item any) bool {
			c, _ := item.(map[string]any)
			return c["status"] == "True" && (c["type"] == "Complete" || c["type"] == "Failed")
		})
	}
	return false
}

// text returns a string field, which is empty if it is missing.
func text(o *unstructured.Unstructured, fields ...string) string {
	value, _, _ := unstructured.NestedString(o.Object, fields...)
	return value
}
