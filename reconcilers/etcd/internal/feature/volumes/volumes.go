// Package volumes labels the members' PersistentVolumes, records what they hold while there is no quorum,
// and retains those whose data is needed.
package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Reconciler has the steps for one reconcile.
type Reconciler struct {
	State   *state.Observed
	Out     *state.Outcome
	Observe *observe.Observer
	Remote  *remote.Client
	Apply   *apply.Applier
	Act     *act.Actor
	Live    client.Reader
	// Enabled is false if the manager cannot read EtcdBackups and EtcdOperations.
	Enabled bool

	retentionErr, labelErr error
}

// RetentionError returns why RetainVolumes could not retain a volume whose data is needed.
func (r *Reconciler) RetentionError() error { return r.retentionErr }

// RecordDisks records what each volume holds while there is no member list, and reports if too many
// are lost for the quorum to come back. It never starts a recovery.
func (r *Reconciler) RecordDisks(ctx context.Context) error {
	s, status := r.State, r.Out.Status
	status.Disks = nil
	if !r.Enabled || s.ViewErr == nil || remote.IsMisconfigured(s.ViewErr) || !s.HasFormed() || status.Recovery != nil || s.Replicas() == 0 || diagnose.IsDecommissioned(s) {
		return nil
	}
	if isStartingRestoredCluster(s) {
		return nil
	}
	status.Disks = make([]v1alpha1.MemberDisk, min(s.Recorded().Size(), render.MaxOrdinals))
	parallel.For(len(status.Disks), func(i int) {
		status.Disks[i] = v1alpha1.MemberDisk{Name: s.Names.Pod(i), State: v1alpha1.DiskUnknown}
		if !awaitsRetainedVolume(s, i) { // Otherwise its data is not lost, whatever the agent finds meanwhile.
			status.Disks[i] = r.Remote.Disk(ctx, i)
		}
	})
	r.findRecordedChanges(ctx)
	if lost := diagnose.LostVolumes(s); lost.Cause != "" {
		r.Out.FailFirst(v1alpha1.ErrVolumesLost, lost)
	}
	return nil
}

// firstStartTime is how long the first member of a restored cluster may take to respond.
const firstStartTime = 2 * time.Minute

// isStartingRestoredCluster reports whether the volumes may be empty only because the data of spec.etcd.restoreFrom has not reached
// them yet. An operation has status.recovery for that time.
func isStartingRestoredCluster(s *state.Observed) bool {
	founder := s.Pod(0)
	isNew := founder == nil || s.Clock.Since(founder.CreationTimestamp.Time) < firstStartTime
	return s.Names.Settings().RestoreFrom != nil && len(s.Etcd.Status.Members) == 0 && isNew
}

// awaitsRetainedVolume reports whether a member's data is on a retained volume that its PVC does not have.
func awaitsRetainedVolume(s *state.Observed, ordinal int) bool {
	pvc := s.PVC(ordinal)
	return slices.ContainsFunc(s.AwaitedVolumes(), func(v v1alpha1.RetainedVolume) bool {
		return v.Member == s.Names.Pod(ordinal) && (pvc == nil || pvc.Spec.VolumeName != v.Volume)
	})
}

// RetainVolumes reports deleted PVCs and PersistentVolumes, and keeps their data while it is needed. A recovery has to stop
// every pod, and a lost node stops one unasked. So the PersistentVolume gets the reclaim policy Retain,
// and is bound to a new PVC of the same name once the old one is gone. status.retainedVolumes is written
// before each change of a volume, so the work survives a restart of the manager.
//
// A Terminating PersistentVolume disappears with its PVC whatever its reclaim policy, because the finalizer
// kubernetes.io/pv-protection lasts only while it is Bound. Retain still keeps the provisioner from erasing the storage.
func (r *Reconciler) RetainVolumes(ctx context.Context) error {
	s, status := r.State, r.Out.Status
	if s.IsReplacingCluster() || len(status.RetainedVolumes) > 0 || len(s.VotersLosingVolumes()) > 0 {
		if err := r.Observe.RefreshPods(ctx); err != nil {
			return err
		}
	}
	ordinals := s.VotersLosingVolumes()
	if r.Out.Metrics.ObserveDeletedVolumes(s.Etcd, len(ordinals)); len(ordinals) > 0 {
		r.Out.FailWith(v1alpha1.ErrVolumeTerminating, diagnose.DeletedVolumes(s, r.Out.ChangesHeld))
	}
	var errs []error
	for _, i := range ordinals {
		// A PVC of unknown content may be one that a person has deleted on purpose, to go on without it.
		if s.IsDataNeeded(i) && (s.View != nil || s.IsReplacingCluster() || s.DiskState(i) == v1alpha1.DiskLog || s.HasDeletedVolume(i)) {
			errs = append(errs, r.recordVolume(ctx, i))
		}
	}
	for _, retained := range slices.Clone(status.RetainedVolumes) {
		r.Out.AgainWithin(state.RequeueWaiting)
		done, err := r.reconcileVolume(ctx, retained)
		if errs = append(errs, err); done && err == nil {
			status.RetainedVolumes = slices.DeleteFunc(status.RetainedVolumes, func(v v1alpha1.RetainedVolume) bool { return v == retained })
		}
	}
	r.retentionErr = errors.Join(errs...)
	return r.Out.Tolerate(r.retentionErr)
}

func (r *Reconciler) recordVolume(ctx context.Context, ordinal int) error {
	status, member := r.Out.Status, r.State.Names.Pod(ordinal)
	if slices.ContainsFunc(status.RetainedVolumes, func(v v1alpha1.RetainedVolume) bool { return v.Member == member }) {
		return nil
	}
	volume, err := r.liveVolume(ctx, r.State.PVC(ordinal).Spec.VolumeName, ordinal)
	if volume == nil {
		return err
	}
	status.RetainedVolumes = append(status.RetainedVolumes, v1alpha1.RetainedVolume{
		Member: member, Volume: volume.Name, ReclaimPolicy: string(volume.Spec.PersistentVolumeReclaimPolicy),
	})
	why := "its PVC is Terminating"
	if !volume.DeletionTimestamp.IsZero() {
		why = "the volume is Terminating" + describeStorage(volume)
	}
	r.Out.Warn(v1alpha1.EventVolumeRetained,
		fmt.Sprintf("Retaining PersistentVolume %s, because the data of %s is still needed and %s.", volume.Name, member, why))
	return r.Out.WriteStatus(ctx)
}

// describeStorage says where the data of a volume is, for the time after the object has gone. It may be empty.
func describeStorage(volume *corev1.PersistentVolume) string {
	switch source := volume.Spec.PersistentVolumeSource; {
	case source.CSI != nil:
		return fmt.Sprintf(". Its storage is volume %s of the CSI driver %s", source.CSI.VolumeHandle, source.CSI.Driver)
	case source.Local != nil:
		return ". Its storage is the local path " + source.Local.Path
	}
	return ""
}

// liveVolume returns a PersistentVolume, or nil if it is gone or is no longer for this ordinal's PVC.
func (r *Reconciler) liveVolume(ctx context.Context, name string, ordinal int) (*corev1.PersistentVolume, error) {
	volume, err := cycle.Get[corev1.PersistentVolume](ctx, r.Live, client.ObjectKey{Name: name})
	if volume == nil {
		return nil, err
	}
	if ref := volume.Spec.ClaimRef; ref == nil || ref.Namespace != r.State.Etcd.Namespace || ref.Name != r.State.Names.PVC(ordinal) {
		return nil, nil
	}
	return volume, nil
}

// reconcileVolume reports whether the volume need not be retained any longer.
func (r *Reconciler) reconcileVolume(ctx context.Context, retained v1alpha1.RetainedVolume) (done bool, _ error) {
	s := r.State
	ordinal, _ := s.Names.Ordinal(retained.Member)
	volume, err := r.liveVolume(ctx, retained.Volume, ordinal)
	if err != nil {
		return false, err
	}
	isUnneeded := (s.View != nil || s.IsReplacingCluster()) && !s.IsDataNeeded(ordinal)
	if volume == nil {
		return r.reportGone(retained, ordinal, isUnneeded), nil
	}
	pvc := s.PVC(ordinal)
	isBound := pvc != nil && pvc.UID == volume.Spec.ClaimRef.UID
	isTerminating := !volume.DeletionTimestamp.IsZero()
	if isBound && pvc.DeletionTimestamp.IsZero() && !isTerminating || isUnneeded {
		if slices.ContainsFunc(r.Out.Status.Repair.KeptVolumes, func(kept v1alpha1.KeptVolume) bool { return kept.Volume == volume.Name }) {
			return true, nil // A repair relies on Retain.
		}
		if isUnneeded && s.IsReplacingCluster() { // The member is given up, and the attempt to keep its volume for a week has failed.
			r.Out.Warn(v1alpha1.EventVolumeRetained, fmt.Sprintf("PersistentVolume %s has the data of %s, and keeps the reclaim policy "+
				"Retain. Delete it and its storage yourself once you no longer need them.", volume.Name, retained.Member))
			return true, r.release(ctx, volume, string(corev1.PersistentVolumeReclaimRetain))
		}
		// A CSI provisioner drops its finalizer at Retain, and adds none to a Terminating volume.
		if isTerminating && retained.ReclaimPolicy != string(corev1.PersistentVolumeReclaimRetain) {
			r.Out.Warn(v1alpha1.EventVolumeRetained, fmt.Sprintf("The data of %s on PersistentVolume %s is no longer needed%s. "+
				"Delete that storage yourself if it outlasts the volume.", retained.Member, volume.Name, describeStorage(volume)))
		}
		return true, r.release(ctx, volume, retained.ReclaimPolicy)
	}
	if err := r.setReclaimPolicy(ctx, volume, string(corev1.PersistentVolumeReclaimRetain)); err != nil {
		return false, err
	}
	if isBound || isTerminating || s.View != nil { // With a quorum, the member is replaced.
		return false, nil
	}
	return false, r.rebind(ctx, volume, ordinal)
}

// reportGone is for a retained volume that no longer exists, or that somebody has given to another PVC. Its entry stays for
// as long as a person may have to bring the data back, and reportGone reports whether that time is over.
func (r *Reconciler) reportGone(retained v1alpha1.RetainedVolume, ordinal int, isUnneeded bool) (done bool) {
	s, volume := r.State, r.State.Volumes[retained.Volume]
	isGivenAway := volume != nil && volume.DeletionTimestamp.IsZero()
	switch {
	case isUnneeded, !s.IsLosingVolume(ordinal) && (s.View != nil || isGivenAway):
		r.Out.Warn(v1alpha1.EventVolumeRetained, fmt.Sprintf("PersistentVolume %s, which had the data of %s, is gone or has another PVC, "+
			"so Quorate cannot restore its reclaim policy %s. Delete its storage yourself if that is unused.",
			retained.Volume, retained.Member, retained.ReclaimPolicy))
		return true
	case !s.IsLosingVolume(ordinal) || s.PVC(ordinal) == nil: // Otherwise DeletedVolumes has the steps.
		r.Out.FailFirst(v1alpha1.ErrVolumeTerminating, diagnose.GoneVolume(s, ordinal, retained.Volume))
	}
	return false
}

// release gives a volume its reclaim policy back, and ends a reservation that rebind has made for no existing
// PVC. Kubernetes reclaims only a volume whose claimRef has a UID, and would bind it to the next PVC of that name.
func (r *Reconciler) release(ctx context.Context, volume *corev1.PersistentVolume, policy string) error {
	if ref := volume.Spec.ClaimRef; ref.UID == "" {
		pvc, err := cycle.Get[corev1.PersistentVolumeClaim](ctx, r.Live, r.State.Names.Key(ref.Name))
		if err != nil {
			return err
		}
		if pvc == nil || pvc.Spec.VolumeName != volume.Name || !pvc.DeletionTimestamp.IsZero() {
			unchanged := cycle.Unchanged(volume.DeepCopy())
			ref.UID = r.State.Etcd.UID // No PVC has this UID.
			if err := r.Apply.Client.Patch(ctx, volume, unchanged); err != nil {
				return fmt.Errorf("release PersistentVolume %s: %w", volume.Name, err)
			}
		}
	}
	return r.setReclaimPolicy(ctx, volume, policy)
}

func (r *Reconciler) setReclaimPolicy(ctx context.Context, volume *corev1.PersistentVolume, policy string) error {
	if string(volume.Spec.PersistentVolumeReclaimPolicy) == policy {
		return nil
	}
	unchanged := cycle.Unchanged(volume.DeepCopy())
	volume.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimPolicy(policy)
	if err := r.Apply.Client.Patch(ctx, volume, unchanged); err != nil {
		return fmt.Errorf("set the reclaim policy of PersistentVolume %s to %s: %w", volume.Name, policy, err)
	}
	return nil
}

// rebind gives a released volume to the next PVC of its member.
func (r *Reconciler) rebind(ctx context.Context, volume *corev1.PersistentVolume, ordinal int) error {
	pvc := r.State.PVC(ordinal)
	if pvc != nil && pvc.Spec.VolumeName == volume.Name {
		return nil // Kubernetes is about to bind it.
	}
	if ref := volume.Spec.ClaimRef; ref.UID != "" { // Without a UID, the volume is reserved for any PVC of that name.
		unchanged := cycle.Unchanged(volume.DeepCopy())
		ref.UID, ref.ResourceVersion = "", ""
		if err := r.Apply.Client.Patch(ctx, volume, unchanged); err != nil {
			return fmt.Errorf("reserve PersistentVolume %s for a new PVC: %w", volume.Name, err)
		}
	}
	if pvc == nil {
		return r.createPVCFor(ctx, volume, ordinal)
	}
	// The StatefulSet was faster, and its PVC got a new volume. Its next PVC gets the reserved one only if that fits.
	if why := whyUnfit(volume, pvc); why != "" && ordinal < r.State.SetReplicas() {
		r.Out.FailFirst(v1alpha1.ErrVolumeTerminating, unfitProblem(r.State.Names, ordinal, volume.Name, why))
		return nil
	}
	if !pvc.DeletionTimestamp.IsZero() || r.Remote.Disk(ctx, ordinal).State != v1alpha1.DiskEmpty {
		return nil
	}
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return err
	}
	if err := action.DeletePVCs(ctx, pvc); err != nil {
		return err
	}
	return action.DeletePod(ctx, r.State.Pod(ordinal))
}

// whyUnfit says why Kubernetes ignores a volume's reservation for a PVC like this one, or is empty. A PVC that names
// the volume is bound in any case.
func whyUnfit(volume *corev1.PersistentVolume, pvc *corev1.PersistentVolumeClaim) string {
	switch {
	case volume.Spec.Capacity.Storage().Cmp(*pvc.Spec.Resources.Requests.Storage()) < 0:
		return "is smaller"
	case ptr.Deref(volume.Spec.VolumeAttributesClassName, "") != ptr.Deref(pvc.Spec.VolumeAttributesClassName, ""):
		return "has another VolumeAttributesClass"
	}
	return ""
}

// unfitProblem says how to keep the StatefulSet from creating the next PVC. RetainVolumes also runs for a paused Etcd.
func unfitProblem(n render.Names, ordinal int, volume, why string) v1alpha1.Problem {
	namespace, set := n.Etcd.Namespace, "statefulset/"+n.StatefulSet()
	orphan := shell.Command("kubectl", "annotate", "-n", namespace, set, v1alpha1.AnnotationSkipProtection+"=true", "--overwrite") +
		" && " + shell.Command("kubectl", "delete", "-n", namespace, set, "--cascade=orphan")
	return v1alpha1.Problem{
		Cause: fmt.Sprintf("The data of %s is safe in PersistentVolume %s, but the StatefulSet's PVC cannot get that volume, which %s.",
			n.Pod(ordinal), volume, why),
		Steps: []v1alpha1.ProblemStep{
			{Text: "Set spec.paused to true"},
			{Text: "Delete the StatefulSet without its pods", Command: orphan},
			{Text: "Once PVC " + n.PVC(ordinal) + " is bound to that volume, set spec.paused to false"},
		},
	}
}

func (r *Reconciler) createPVCFor(ctx context.Context, volume *corev1.PersistentVolume, ordinal int) error {
	pvc := render.PVC(r.State.Names, ordinal)
	pvc.Spec.VolumeName, pvc.Spec.StorageClassName = volume.Name, &volume.Spec.StorageClassName
	pvc.Spec.VolumeAttributesClassName = volume.Spec.VolumeAttributesClassName
	if capacity := volume.Spec.Capacity.Storage(); capacity.Cmp(render.VolumeSize(r.State.Etcd)) < 0 {
		pvc.Spec.Resources.Requests[corev1.ResourceStorage] = *capacity
	}
	if err := r.Apply.Client.Create(ctx, pvc); err != nil {
		return client.IgnoreAlreadyExists(fmt.Errorf("create PVC %s for PersistentVolume %s: %w", pvc.Name, volume.Name, err))
	}
	r.Out.Inform(v1alpha1.EventVolumeRetained, fmt.Sprintf("Recreated PVC %s with the data in PersistentVolume %s.", pvc.Name, volume.Name))
	return nil
}

// ReleaseVolumes gives the retained volumes of a deleted Etcd their reclaim policies back. A failure
// only leaves a volume behind, and must not keep the Etcd or its namespace.
func (r *Reconciler) ReleaseVolumes(ctx context.Context) {
	for _, retained := range r.Out.Status.RetainedVolumes {
		ordinal, _ := r.State.Names.Ordinal(retained.Member)
		volume, err := r.liveVolume(ctx, retained.Volume, ordinal)
		if volume != nil {
			err = r.release(ctx, volume, retained.ReclaimPolicy)
		}
		if err != nil {
			r.Out.Log.Error(err, "cannot restore the reclaim policy of a PersistentVolume", "volume", retained.Volume)
		}
	}
}
