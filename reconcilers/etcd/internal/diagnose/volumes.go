package diagnose

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// LostVolumes names the lost volumes and the remedy. It is zero while a quorum can still come back.
func LostVolumes(s *state.Observed) v1alpha1.Problem {
	disks := s.Etcd.Status.Disks
	if len(disks) == 0 || canRegainQuorum(s.Etcd, v1alpha1.EtcdOperationSpec{}) || s.MayShareCluster() {
		return v1alpha1.Problem{}
	}
	var lost []string
	for _, d := range disks {
		if d.State == v1alpha1.DiskEmpty || d.State == v1alpha1.DiskDamaged {
			lost = append(lost, d.Name)
		}
	}
	cause := "The data of " + strings.Join(lost, ", ") + " is lost, so the cluster cannot regain its quorum."
	return FindQuorumRemedy(s).AddTo(v1alpha1.Problem{ID: v1alpha1.ReasonVolumesLost, Cause: cause})
}

// IsExpansionUnsupported reports whether a PVC was not expanded because of its StorageClass. A
// refusal by a ResourceQuota is different, because it would hit a new volume too.
func IsExpansionUnsupported(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "support resize")
}

// ExpansionFailure returns the condition with which the storage driver reports a failed expansion, or nil.
func ExpansionFailure(pvc *corev1.PersistentVolumeClaim) *corev1.PersistentVolumeClaimCondition {
	for _, c := range pvc.Status.Conditions {
		isError := c.Type == corev1.PersistentVolumeClaimControllerResizeError || c.Type == corev1.PersistentVolumeClaimNodeResizeError
		if isError && c.Status == corev1.ConditionTrue {
			return &c
		}
	}
	return nil
}

var errOnlyCopy = errors.New("the volumes cannot expand, and are not replaced while they have old data that may be the only copy")

// CheckOldData fails if replacing all volumes would delete old data. Its safety snapshot, if it has one, may be gone.
func CheckOldData(s *state.Observed) error {
	for _, data := range ptr.Deref(s.Etcd.Status.Lineage, v1alpha1.Lineage{}).OldData {
		if !data.Deleting {
			return fmt.Errorf("%w. Save that data if you need it, and delete it (%s)", errOnlyCopy, data.DeleteCommand)
		}
	}
	return nil
}

// MismatchedVolumes names the volumes that differ from spec.storage, and says why. It is empty if there are none.
func MismatchedVolumes(s *state.Observed, expansionErrors map[string]error) string {
	size, class := render.VolumeSize(s.Etcd), s.Etcd.Spec.Storage.Class
	smaller, reverted, last := map[string][]string{}, map[string][]string{}, 0
	var others, texts []string
	for i := range s.Replicas() {
		pvc, capacity := s.BoundPVC(i)
		if pvc == nil {
			continue
		}
		hasFailed := ExpansionFailure(pvc) != nil && pvc.Spec.Resources.Requests.Storage().Cmp(*capacity) > 0
		if capacity.Cmp(size) < 0 {
			why := whyNotExpanded(pvc, expansionErrors[pvc.Name])
			smaller[why] = append(smaller[why], fmt.Sprintf("%s (%s)", pvc.Name, capacity))
		} else if hasFailed {
			why := whyNotExpanded(pvc, nil)
			reverted[why] = append(reverted[why], fmt.Sprintf("%s (%s)", pvc.Name, pvc.Spec.Resources.Requests.Storage()))
		}
		switch {
		case class != nil && ptr.Deref(pvc.Spec.StorageClassName, *class) != *class:
			others, last = append(others, fmt.Sprintf("%s (%s of class %s)", pvc.Name, capacity, *pvc.Spec.StorageClassName)), i
		case !hasFailed && pvc.Spec.Resources.Requests.Storage().Cmp(size) > 0:
			others, last = append(others, fmt.Sprintf("%s (%s)", pvc.Name, pvc.Spec.Resources.Requests.Storage())), i
		}
	}
	for _, why := range slices.Sorted(maps.Keys(smaller)) {
		texts = append(texts, fmt.Sprintf("These PVCs are smaller than spec.storage.size (%s): %s. %s", &size, strings.Join(smaller[why], ", "), why))
	}
	for _, why := range slices.Sorted(maps.Keys(reverted)) {
		texts = append(texts, fmt.Sprintf("These PVCs still request more than spec.storage.size: %s. %s", strings.Join(reverted[why], ", "), why))
	}
	if len(others) > 0 {
		texts = append(texts, fmt.Sprintf("These PVCs do not match spec.storage, which applies only to new PVCs: %s. %s", strings.Join(others, ", "), howToReplace(s, last)))
	}
	return strings.Join(texts, " ")
}

func whyNotExpanded(pvc *corev1.PersistentVolumeClaim, err error) string {
	switch {
	case IsExpansionUnsupported(err):
		return "Their StorageClass does not support expansion. With three or more members, set spec.storage.onResize to Replace to give each member a new PVC."
	case errors.Is(err, errOnlyCopy):
		return "Waiting, because " + conditions.Sentence(err)
	case err != nil:
		return "The API server rejected the expansion: " + conditions.Sentence(err)
	}
	if failure := ExpansionFailure(pvc); failure != nil {
		return fmt.Sprintf("The storage driver could not expand them: %s If the request is too large, set spec.storage.size below it "+
			"but above %s, because Kubernetes cannot cancel an expansion.", WithPeriod(failure.Message), pvc.Status.Capacity.Storage())
	}
	for _, c := range pvc.Status.Conditions {
		// This condition's own message asks for a restart, even if the driver expands mounted volumes.
		if c.Status == corev1.ConditionTrue && c.Type == corev1.PersistentVolumeClaimFileSystemResizePending {
			return "Expansion is in progress: waiting for the kubelet to expand the file system. " +
				"If this takes more than a few minutes, restart the pods one at a time."
		}
		if c.Status == corev1.ConditionTrue && c.Message != "" {
			return "Expansion is in progress: " + WithPeriod(c.Message)
		}
	}
	return "Expansion is in progress: waiting for the storage driver."
}

func howToReplace(s *state.Observed, ordinal int) string {
	if hold := ReplaceHold(s, ordinal); hold != "" {
		return hold
	}
	if n := s.Replicas(); guard.Quorum(n) == n {
		return "To replace a PVC, scale out to three members first, because it may hold the only copy of the data."
	}
	return fmt.Sprintf("Replace one member at a time, while the Etcd is Ready: %s.", ReplaceCommand(s.Names, ordinal))
}
