package successor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	storagehelpers "k8s.io/component-helpers/storage/volume"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

const (
	volumesPerPage         = 100
	defaultClassAnnotation = "storageclass.kubernetes.io/is-default-class"
	// betaDefaultClassAnnotation is deprecated, but the API server still follows it.
	betaDefaultClassAnnotation = "storageclass.beta.kubernetes.io/is-default-class"
)

// volumesOf returns the volumes of which a successor would get one. It returns none if its volume has yet to be provisioned.
func (c *Checker) volumesOf(ctx context.Context, next Successor) ([]*corev1.PersistentVolume, error) {
	if next.NewVolume {
		return c.newVolumes(ctx, next.Ordinal)
	}
	pvc := c.State.PVC(next.Ordinal)
	if pvc == nil || pvc.Spec.VolumeName == "" {
		return nil, nil
	}
	volume, err := cycle.Get[corev1.PersistentVolume](ctx, c.Live, client.ObjectKey{Name: pvc.Spec.VolumeName})
	switch {
	case c.State.HasLostPVC(next.Ordinal):
		return nil, fmt.Errorf("PVC %s has lost its PersistentVolume", pvc.Name)
	case volume == nil:
		return nil, err
	case !volume.DeletionTimestamp.IsZero():
		return nil, fmt.Errorf("PersistentVolume %s of PVC %s is Terminating, and may not be mounted again", volume.Name, pvc.Name)
	}
	return []*corev1.PersistentVolume{volume}, nil
}

// newVolumes fails unless the class of a new PVC has a provisioner, or a volume that the PVC can be bound to.
// Such volumes may name a class that does not exist.
func (c *Checker) newVolumes(ctx context.Context, ordinal int) (volumes []*corev1.PersistentVolume, _ error) {
	pvc := render.PVC(c.State.Names, ordinal)
	class, err := c.classOf(ctx, pvc)
	if err != nil {
		return nil, fmt.Errorf("list the StorageClasses: %w", err)
	}
	if class != nil {
		if class.Provisioner != storagehelpers.NotSupportedProvisioner {
			return nil, nil
		}
		pvc.Spec.StorageClassName = &class.Name
	}
	err = kube.EachPage(ctx, c.Live, volumesPerPage, func(page *corev1.PersistentVolumeList) bool {
		for i := range page.Items {
			if volume := &page.Items[i]; fits(volume, pvc) && (isAvailableTo(volume, pvc) || returnsAfterRelease(volume, c.State.PVC(ordinal))) {
				volumes = append(volumes, &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{NodeAffinity: volume.Spec.NodeAffinity}})
			}
		}
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("list the PersistentVolumes: %w", err)
	}
	if len(volumes) == 0 {
		return nil, errors.New(describeMissingVolume(pvc, class != nil))
	}
	return volumes, nil
}

// classOf returns the class that a PVC names, or else the newest default class, as the API server does. It is nil if there is none.
func (c *Checker) classOf(ctx context.Context, pvc *corev1.PersistentVolumeClaim) (found *storagev1.StorageClass, _ error) {
	err := kube.EachPage(ctx, c.Live, volumesPerPage, func(page *storagev1.StorageClassList) bool {
		for _, class := range page.Items {
			matches := class.Annotations[defaultClassAnnotation] == "true" || class.Annotations[betaDefaultClassAnnotation] == "true"
			if name := pvc.Spec.StorageClassName; name != nil {
				matches = class.Name == *name
			}
			if matches && (found == nil || class.CreationTimestamp.After(found.CreationTimestamp.Time)) {
				found = &class
			}
		}
		return true
	})
	return found, err
}

func fits(volume *corev1.PersistentVolume, pvc *corev1.PersistentVolumeClaim) bool {
	return volume.DeletionTimestamp.IsZero() &&
		storagehelpers.GetPersistentVolumeClass(volume) == storagehelpers.GetPersistentVolumeClaimClass(pvc) &&
		volume.Spec.Capacity.Storage().Cmp(*pvc.Spec.Resources.Requests.Storage()) >= 0 &&
		slices.Contains(volume.Spec.AccessModes, corev1.ReadWriteOnce) &&
		!storagehelpers.CheckVolumeModeMismatches(&pvc.Spec, &volume.Spec)
}

func isAvailableTo(volume *corev1.PersistentVolume, pvc *corev1.PersistentVolumeClaim) bool {
	return volume.Status.Phase == corev1.VolumeAvailable && (volume.Spec.ClaimRef == nil || storagehelpers.IsVolumeBoundToClaim(volume, pvc))
}

// returnsAfterRelease reports whether the member's own volume is erased and offered again once its PVC is deleted.
// The static provisioner for local disks does that, although its class names no provisioner.
func returnsAfterRelease(volume *corev1.PersistentVolume, old *corev1.PersistentVolumeClaim) bool {
	policy := volume.Spec.PersistentVolumeReclaimPolicy
	isErased := policy == corev1.PersistentVolumeReclaimRecycle ||
		policy == corev1.PersistentVolumeReclaimDelete && volume.Annotations[storagehelpers.AnnDynamicallyProvisioned] != "" && volume.Spec.Local != nil
	return isErased && old != nil && old.Spec.VolumeName == volume.Name
}

func describeMissingVolume(pvc *corev1.PersistentVolumeClaim, classExists bool) string {
	name, size := ptr.Deref(pvc.Spec.StorageClassName, ""), pvc.Spec.Resources.Requests.Storage()
	switch {
	case classExists:
		return fmt.Sprintf("StorageClass %s has no provisioner, and no Available PersistentVolume of at least %s. Add such a volume, or correct spec.storage", name, size)
	case name != "":
		return fmt.Sprintf("StorageClass %s does not exist. Create it, or correct spec.storage.class", name)
	}
	return fmt.Sprintf("PVC %s would have no StorageClass, and no Available PersistentVolume without a class has at least %s. "+
		"Add such a volume, or set spec.storage.class", pvc.Name, size)
}
