package diagnose

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// provisionerAnnotation is set by Kubernetes when it hands a PVC to a storage driver.
const provisionerAnnotation = "volume.kubernetes.io/storage-provisioner"

// veleroRestoreLabel is on every object that Velero has restored.
const veleroRestoreLabel = "velero.io/restore-name"

// IsBlankPVC reports whether a PVC has no volume yet and would get an empty one, so that deleting the PVC loses nothing.
func IsBlankPVC(pvc *corev1.PersistentVolumeClaim) bool {
	return isUnbound(pvc) && !awaitsData(pvc)
}

func isUnbound(pvc *corev1.PersistentVolumeClaim) bool {
	return pvc != nil && pvc.Status.Phase == corev1.ClaimPending && pvc.Spec.VolumeName == ""
}

// awaitsData reports whether an unbound PVC asks for a snapshot, a clone or an existing volume, which Quorate's own PVCs never do.
// Velero's file system restore leaves no trace in the spec, because it copies the files once the pod has mounted the volume.
func awaitsData(pvc *corev1.PersistentVolumeClaim) bool {
	return pvc.Spec.DataSource != nil || pvc.Spec.DataSourceRef != nil || pvc.Spec.Selector != nil || pvc.Labels[veleroRestoreLabel] != ""
}

// unboundProblem says why a pod's PVC gets no volume, where neither the scheduler nor a warning event does.
func unboundProblem(s *state.Observed, pod *corev1.Pod) Problem {
	for i := range render.MaxOrdinals {
		if s.Names.Pod(i) != pod.Name {
			continue
		}
		if p := whyUnbound(s, s.PVC(i)); p.Text != "" && pod.Spec.NodeName == "" {
			return Problem{afterPodProblem(s, pod, p.Text), p.Remedy}
		}
	}
	return Problem{}
}

func whyUnbound(s *state.Observed, pvc *corev1.PersistentVolumeClaim) Problem {
	if !isUnbound(pvc) {
		return Problem{}
	}
	class, provisioner := pvc.Spec.StorageClassName, pvc.Annotations[provisionerAnnotation]
	switch {
	case awaitsData(pvc): // A new spec.storage.class does not replace this PVC.
		if s.Clock.Since(pvc.CreationTimestamp.Time) >= StartTimeout {
			return Problem{"its PVC is waiting for a restored volume", "Check the PVC's events, and the tool that restores the volume"}
		}
	case provisioner != "":
		if s.Clock.Since(pvc.CreationTimestamp.Time) >= StartTimeout { // A working driver also takes a while.
			return Problem{"provisioner " + provisioner + " has not created its volume",
				"Check that this storage driver is installed and running, or change spec.storage.class"}
		}
	case class == nil: // Kubernetes fills in the default class as soon as there is one.
		return Problem{"its PVC has no StorageClass, because the cluster has no default StorageClass",
			"Set spec.storage.class to a class that kubectl get storageclass lists, or mark one as the default"}
	}
	return Problem{}
}

// afterPodProblem appends a cause to what the pod's status says.
func afterPodProblem(s *state.Observed, pod *corev1.Pod, cause string) string {
	return strings.TrimPrefix(strings.TrimSuffix(PodProblem(s, pod).Text, ".")+"; "+cause, "; ")
}
