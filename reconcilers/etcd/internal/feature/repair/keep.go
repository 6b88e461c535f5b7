package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
)

const (
	// keepFor is how long the data of a member stays available after a repair or a restore that may have given up the only copy.
	keepFor = 7 * 24 * time.Hour
	// maxKept is the most that status.repair.keptVolumes can hold.
	maxKept = 32
)

var (
	errNoVolume    = errors.New("its PersistentVolume does not exist")
	errTooManyKept = errors.New("status.repair.keptVolumes is full")
)

// KeepVolume makes the data of an ordinal outlast its PVC, in case no other member has it.
func (r *Reconciler) KeepVolume(ctx context.Context, ordinal int) error {
	s, member := r.State, r.State.Names.Pod(ordinal)
	// The data may be on a retained volume that has lost its PVC. status.retainedVolumes has the policy that it had before.
	var name, policy string
	pvc := s.PVC(ordinal)
	switch i := slices.IndexFunc(r.Out.Status.RetainedVolumes, func(v v1alpha1.RetainedVolume) bool { return v.Member == member }); {
	case i >= 0:
		name, policy = r.Out.Status.RetainedVolumes[i].Volume, r.Out.Status.RetainedVolumes[i].ReclaimPolicy
	case pvc == nil || pvc.Spec.VolumeName == "":
		return errNoVolume
	default:
		name = pvc.Spec.VolumeName
	}
	volume, err := cycle.Get[corev1.PersistentVolume](ctx, r.Live, client.ObjectKey{Name: name})
	if volume == nil {
		return cmp.Or(err, errNoVolume)
	}
	switch ref := volume.Spec.ClaimRef; {
	case ref != nil && pvc != nil && ref.UID == pvc.UID:
	case ref == nil || policy == "" || ref.Namespace != s.Etcd.Namespace || ref.Name != s.Names.PVC(ordinal):
		return errNoVolume
	}
	changed := volume.DeepCopy()
	switch ref := changed.Spec.ClaimRef; {
	case ref.UID != "":
	case pvc != nil && pvc.Spec.VolumeName == name:
		ref.UID = pvc.UID
	default: // Without a UID, the member's next PVC would get the volume. No PVC has this one.
		ref.UID = s.Etcd.UID
	}
	// The same patch stores the original policy, so a restart of the manager cannot lose it.
	if policy = cmp.Or(policy, string(volume.Spec.PersistentVolumeReclaimPolicy)); policy != string(corev1.PersistentVolumeReclaimRetain) {
		metav1.SetMetaDataAnnotation(&changed.ObjectMeta, v1alpha1.AnnotationReclaimPolicy, policy)
	}
	changed.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
	return r.keep(ctx, member, volume, changed)
}

// keep changes a volume, and lists it in the status.
func (r *Reconciler) keep(ctx context.Context, member string, volume, changed *corev1.PersistentVolume) error {
	status, until := &r.Out.Status.Repair, metav1.NewTime(r.State.Now().Add(keepFor))
	kept := v1alpha1.KeptVolume{Member: member, Volume: volume.Name, ClaimUID: string(changed.Spec.ClaimRef.UID), Until: until}
	listed := slices.IndexFunc(status.KeptVolumes, func(k v1alpha1.KeptVolume) bool { return k.Volume == kept.Volume })
	if listed < 0 && len(status.KeptVolumes) >= maxKept {
		return errTooManyKept
	}
	if !equality.Semantic.DeepEqual(volume, changed) {
		if err := r.Client.Patch(ctx, changed, cycle.Unchanged(volume)); err != nil {
			return err
		}
	}
	switch {
	case listed < 0:
		status.KeptVolumes = append(status.KeptVolumes, kept)
		r.Out.Inform(v1alpha1.EventVolumeRetained, fmt.Sprintf("Keeping the data of %s in PersistentVolume %s until %s.",
			kept.Member, kept.Volume, conditions.Time(kept.Until.Time)))
	case until.Sub(status.KeptVolumes[listed].Until.Time) > time.Hour || status.KeptVolumes[listed].ClaimUID != kept.ClaimUID:
		status.KeptVolumes[listed] = kept // An earlier attempt has kept it.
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
