package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
)

const (
	// keepFor is how long the data of a member stays available after a repair that may have replaced the only copy.
	keepFor = 7 * 24 * time.Hour
	// maxKept is the most that status.repair.keptVolumes can hold.
	maxKept = 32
)

var (
	errNoVolume    = errors.New("its PersistentVolume does not exist")
	errTooManyKept = errors.New("status.repair.keptVolumes is full")
)

// keepVolume makes the data of an ordinal outlast its PVC, in case no other member has it.
// The original reclaim policy is stored by the same patch, so a restart of the manager cannot lose it.
func (r *Reconciler) keepVolume(ctx context.Context, ordinal int) error {
	s, status, pvc := r.State, &r.Out.Status.Repair, r.State.PVC(ordinal)
	isListed := slices.ContainsFunc(status.KeptVolumes, func(k v1alpha1.KeptVolume) bool { return k.ClaimUID == string(pvc.UID) })
	kept := v1alpha1.KeptVolume{Member: s.Names.Pod(ordinal), Volume: pvc.Spec.VolumeName, ClaimUID: string(pvc.UID), Until: metav1.NewTime(s.Now().Add(keepFor))}
	volume, err := r.liveVolume(ctx, kept)
	switch {
	case err != nil:
		return err
	case volume == nil:
		return errNoVolume
	case !isListed && len(status.KeptVolumes) >= maxKept:
		return errTooManyKept
	}
	if policy := volume.Spec.PersistentVolumeReclaimPolicy; policy != corev1.PersistentVolumeReclaimRetain {
		unchanged := cycle.Unchanged(volume.DeepCopy())
		metav1.SetMetaDataAnnotation(&volume.ObjectMeta, v1alpha1.AnnotationReclaimPolicy, string(policy))
		volume.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
		if err := r.Client.Patch(ctx, volume, unchanged); err != nil {
			return err
		}
	}
	if !isListed {
		status.KeptVolumes = append(status.KeptVolumes, kept)
		r.Out.Inform(v1alpha1.EventVolumeRetained, fmt.Sprintf("Keeping the data of %s in PersistentVolume %s until %s.",
			kept.Member, kept.Volume, conditions.Time(kept.Until.Time)))
	}
	return nil
}

// liveVolume returns nil if the PersistentVolume is gone, or if somebody has given it to another PVC.
func (r *Reconciler) liveVolume(ctx context.Context, kept v1alpha1.KeptVolume) (*corev1.PersistentVolume, error) {
	volume, err := cycle.Get[corev1.PersistentVolume](ctx, r.Live, client.ObjectKey{Name: kept.Volume})
	if volume == nil || volume.Spec.ClaimRef == nil || string(volume.Spec.ClaimRef.UID) != kept.ClaimUID {
		return nil, err
	}
	return volume, nil
}

// ReleaseKeptVolumes gives the volumes whose time is up their reclaim policies back. It waits while the
// members disagree and nobody has chosen. A failure only keeps a volume for longer.
func (r *Reconciler) ReleaseKeptVolumes(ctx context.Context) error {
	status := &r.Out.Status.Repair
	status.KeptVolumes = slices.DeleteFunc(status.KeptVolumes, func(kept v1alpha1.KeptVolume) bool {
		released, err := r.release(ctx, kept)
		if err != nil {
			r.Out.Log.Info("cannot release a kept PersistentVolume", "volume", kept.Volume, "why", err.Error())
		}
		return released && err == nil
	})
	return nil
}

func (r *Reconciler) release(ctx context.Context, kept v1alpha1.KeptVolume) (released bool, _ error) {
	volume, err := r.liveVolume(ctx, kept)
	if volume == nil {
		if err == nil {
			r.Out.Warn(v1alpha1.EventVolumeRetained, fmt.Sprintf("PersistentVolume %s, which kept the data of %s, is gone or has another PVC. "+
				"Quorate does not delete its storage.", kept.Volume, kept.Member))
		}
		return true, err
	}
	if r.State.Clock.Now().Before(kept.Until.Time) || r.State.AwaitsDataChoice() {
		return false, nil
	}
	policy, changed := volume.Annotations[v1alpha1.AnnotationReclaimPolicy]
	if !changed {
		return true, nil
	}
	if blocked, err := r.Act.IsBlocked(ctx); blocked {
		return false, err
	}
	unchanged := cycle.Unchanged(volume.DeepCopy())
	delete(volume.Annotations, v1alpha1.AnnotationReclaimPolicy)
	volume.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimPolicy(policy)
	return true, r.Client.Patch(ctx, volume, unchanged)
}
