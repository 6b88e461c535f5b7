package members

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func (e *entry) isStaying() bool { return e.pod != nil && e.pod.DeletionTimestamp == nil }

func (e *entry) isInPhase(phase corev1.PodPhase) bool {
	return e.pod != nil && e.pod.Status.Phase == phase
}

func (e *entry) readyCondition() corev1.PodCondition {
	if e.pod != nil {
		for _, c := range e.pod.Status.Conditions {
			if c.Type == corev1.PodReady {
				return c
			}
		}
	}
	return corev1.PodCondition{}
}

func (e *entry) isReady() bool { return e.readyCondition().Status == corev1.ConditionTrue }

// readinessChangedBefore is false if the pod does not say when it has become ready or unready.
func (e *entry) readinessChangedBefore(t time.Time) bool {
	changed := e.readyCondition().LastTransitionTime
	return !changed.IsZero() && changed.Time.Before(t)
}

func (e *entry) hasContainer(is func(corev1.ContainerStatus) bool) bool {
	return e.pod != nil && slices.ContainsFunc(e.pod.Status.ContainerStatuses, is)
}

func (e *entry) isListedHealthy() bool { return e.voter != nil && e.voter.Healthy }

func (e *entry) hasDeletedPVC() bool {
	return slices.ContainsFunc(e.pvcs, func(pvc *corev1.PersistentVolumeClaim) bool { return pvc.DeletionTimestamp != nil })
}

func (e *entry) hasDeletedVolume() bool {
	return e.voter != nil && e.voter.VolumeDeleted ||
		slices.ContainsFunc(e.pvcs, func(pvc *corev1.PersistentVolumeClaim) bool { return pvc.Status.Phase == corev1.ClaimLost })
}

// holdsLastMount reports whether a member's data goes with its pod. A Terminating PVC does, and a deleted volume cannot be attached again.
func (l *list) holdsLastMount(e *entry) bool {
	return e.isStaying() &&
		(e.hasDeletedPVC() || l.isEphemeral && !e.isInPhase(corev1.PodPending) || e.hasDeletedVolume() && e.isInPhase(corev1.PodRunning))
}

func (l *list) hasData(e *entry) bool {
	isBound := func(pvc *corev1.PersistentVolumeClaim) bool { return pvc.Status.Phase != corev1.ClaimPending }
	if l.isEphemeral || len(l.claimTemplates) == 0 {
		return e.pod != nil && !e.isInPhase(corev1.PodPending)
	}
	return slices.ContainsFunc(e.pvcs, isBound)
}
