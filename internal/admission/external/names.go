// Package external decides which requests concern an ExternalEtcd, and makes the API server send those to the webhook.
//
// Quorate must not label a chart's objects, so the webhooks list them by name. The manifests ship the webhooks without rules, and they
// have none while there is no ExternalEtcd.
package external

import (
	"regexp"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
)

var ordinal = regexp.MustCompile(`-(0|[1-9][0-9]{0,9})$`)

// hasOrdinal reports whether a name consists of a stem, a dash and an ordinal.
func hasOrdinal(name, stem string) bool {
	suffix := ordinal.FindString(name)
	return suffix != "" && name == stem+suffix
}

// HasPod reports whether a pod's name is that of one of the StatefulSet's replicas.
func HasPod(e *v1alpha1.ExternalEtcd, name string) bool {
	return hasOrdinal(name, e.Spec.StatefulSetRef.Name)
}

// HasPVC reports whether a PVC's name is one that the StatefulSet gives to a replica's PVC.
func HasPVC(e *v1alpha1.ExternalEtcd, name string) bool {
	return slices.ContainsFunc(PVCsOf(e, e.Spec.StatefulSetRef.Name), func(stem string) bool { return hasOrdinal(name, stem) })
}

// PVCsOf returns the names of a pod's PVCs.
func PVCsOf(e *v1alpha1.ExternalEtcd, pod string) (names []string) {
	if e.Status.StatefulSet == nil {
		return nil
	}
	for _, template := range e.Status.StatefulSet.ClaimTemplates {
		names = append(names, template+"-"+pod)
	}
	return names
}

// KnownPVCs returns the names of the PVCs of the pods that the status knows, and of further pods. They are read by name, because a PVC
// that was created by hand, as for a restore, lacks the StatefulSet's labels.
func KnownPVCs(e *v1alpha1.ExternalEtcd, pods ...string) (names []string) {
	pods = slices.Clone(pods)
	for _, m := range e.Status.Members {
		pods = append(pods, m.Pod)
	}
	for _, pod := range e.Status.Pods {
		pods = append(pods, pod.Name)
	}
	for _, pod := range sortedSet(pods) {
		if HasPod(e, pod) {
			names = append(names, PVCsOf(e, pod)...)
		}
	}
	return names
}
