package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// A recovery has to stop every pod, and a lost node stops one unasked. So the PersistentVolume of a
// Terminating PVC gets the reclaim policy Retain while its data is needed, and is bound to a new PVC
// of the same name once the old one is gone. status.retainedVolumes is written before each change
// of a volume, so the work survives a restart of the manager.

// retainVolumes reports Terminating PVCs, and takes the next step for each retained volume.
func (c *etcdCycle) retainVolumes(ctx context.Context) error {
	s := &c.etcd.Status
	if c.isReplacingCluster() || len(s.RetainedVolumes) > 0 || len(c.terminatingVoters()) > 0 {
		if err := c.readPods(ctx, c.Live); err != nil {
			return err
		}
	}
	ordinals := c.terminatingVoters()
	if c.Metrics.set(c.etcd, map[string]int64{"terminating_volumes": int64(len(ordinals))}); len(ordinals) > 0 {
		c.fail(v1alpha1.ErrVolumeTerminating, c.terminatingText(ordinals))
	}
	var errs []error
	for _, i := range ordinals {
		// A volume of unknown content may be one that a person has deleted on purpose, to go on without it.
		if c.isDataNeeded(i) && (c.view != nil || c.isReplacingCluster() || c.diskState(i) == v1alpha1.DiskLog) {
			errs = append(errs, c.recordVolume(ctx, i))
		}
	}
	for _, retained := range slices.Clone(s.RetainedVolumes) {
		c.AgainWithin(busy)
		done, err := c.reconcileVolume(ctx, retained)
		if errs = append(errs, err); done && err == nil {
			s.RetainedVolumes = slices.DeleteFunc(s.RetainedVolumes, func(r v1alpha1.RetainedVolume) bool { return r == retained })
		}
	}
	c.retentionErr = errors.Join(errs...)
	return c.blockedBy(c.retentionErr)
}

func (c *etcdCycle) recordVolume(ctx context.Context, ordinal int) error {
	s, member := &c.etcd.Status, c.names.pod(ordinal)
	if slices.ContainsFunc(s.RetainedVolumes, func(r v1alpha1.RetainedVolume) bool { return r.Member == member }) {
		return nil
	}
	volume, err := c.liveVolume(ctx, c.claimOf(ordinal).Spec.VolumeName, ordinal)
	if volume == nil {
		return err
	}
	s.RetainedVolumes = append(s.RetainedVolumes, v1alpha1.RetainedVolume{Member: member, Volume: volume.Name, ReclaimPolicy: string(volume.Spec.PersistentVolumeReclaimPolicy)})
	c.Warn(v1alpha1.EventVolumeRetained, fmt.Sprintf("Retaining PersistentVolume %s, because the data of %s is still needed and its PVC is Terminating.", volume.Name, member))
	return c.WriteStatus(ctx)
}

// liveVolume returns a PersistentVolume, or nil if it is gone or is no longer for this ordinal's PVC.
func (c *etcdCycle) liveVolume(ctx context.Context, name string, ordinal int) (*corev1.PersistentVolume, error) {
	volume, err := cycle.Get[corev1.PersistentVolume](ctx, c.Live, client.ObjectKey{Name: name})
	if volume == nil {
		return nil, err
	}
	if ref := volume.Spec.ClaimRef; ref == nil || ref.Namespace != c.etcd.Namespace || ref.Name != c.names.claim(dataVolume, ordinal) {
		return nil, nil
	}
	return volume, nil
}

// reconcileVolume reports whether the volume need not be retained any longer.
func (c *etcdCycle) reconcileVolume(ctx context.Context, retained v1alpha1.RetainedVolume) (done bool, _ error) {
	ordinal, _ := c.ordinalOf(retained.Member)
	volume, err := c.liveVolume(ctx, retained.Volume, ordinal)
	if volume == nil {
		return true, err
	}
	claim := c.claimOf(ordinal)
	isBound := claim != nil && claim.UID == volume.Spec.ClaimRef.UID
	isKnown := c.view != nil || c.isReplacingCluster()
	if isBound && claim.DeletionTimestamp.IsZero() || isKnown && !c.isDataNeeded(ordinal) {
		return true, c.setReclaimPolicy(ctx, volume, retained.ReclaimPolicy)
	}
	if err := c.setReclaimPolicy(ctx, volume, string(corev1.PersistentVolumeReclaimRetain)); err != nil {
		return false, err
	}
	if isBound || c.view != nil { // With a quorum, the member is replaced.
		return false, nil
	}
	return false, c.rebind(ctx, volume, ordinal)
}

func (c *etcdCycle) setReclaimPolicy(ctx context.Context, volume *corev1.PersistentVolume, policy string) error {
	if string(volume.Spec.PersistentVolumeReclaimPolicy) == policy {
		return nil
	}
	unchanged := cycle.Unchanged(volume.DeepCopy())
	volume.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimPolicy(policy)
	if err := c.Client.Patch(ctx, volume, unchanged); err != nil {
		return fmt.Errorf("set the reclaim policy of PersistentVolume %s to %s: %w", volume.Name, policy, err)
	}
	return nil
}

// rebind gives a released volume to the next PVC of its member.
func (c *etcdCycle) rebind(ctx context.Context, volume *corev1.PersistentVolume, ordinal int) error {
	claim := c.claimOf(ordinal)
	if claim != nil && claim.Spec.VolumeName == volume.Name {
		return nil // Kubernetes is about to bind it.
	}
	if ref := volume.Spec.ClaimRef; ref.UID != "" { // Without a UID, the volume is reserved for any PVC of that name.
		unchanged := cycle.Unchanged(volume.DeepCopy())
		ref.UID, ref.ResourceVersion = "", ""
		if err := c.Client.Patch(ctx, volume, unchanged); err != nil {
			return fmt.Errorf("reserve PersistentVolume %s for a new PVC: %w", volume.Name, err)
		}
	}
	if claim == nil {
		return c.createClaimFor(ctx, volume, ordinal)
	}
	// The StatefulSet was faster, and its PVC got a new volume. The next PVC gets the reserved one.
	asking, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	if !claim.DeletionTimestamp.IsZero() || c.diskOf(asking, ordinal).State != v1alpha1.DiskEmpty {
		return nil
	}
	if waits, err := c.untouched(ctx); err != nil || waits {
		return err
	}
	if err := c.deleteExactly(ctx, claim); err != nil {
		return err
	}
	return c.deleteExactly(ctx, c.podOf(ordinal))
}

func (c *etcdCycle) createClaimFor(ctx context.Context, volume *corev1.PersistentVolume, ordinal int) error {
	claim := c.claimTemplate()
	claim.Namespace, claim.Name = c.etcd.Namespace, c.names.claim(dataVolume, ordinal)
	claim.Spec.VolumeName, claim.Spec.StorageClassName = volume.Name, &volume.Spec.StorageClassName
	if capacity := volume.Spec.Capacity.Storage(); capacity.Cmp(c.volumeSize()) < 0 {
		claim.Spec.Resources.Requests[corev1.ResourceStorage] = *capacity
	}
	if err := c.Client.Create(ctx, &claim); err != nil {
		return client.IgnoreAlreadyExists(fmt.Errorf("create PVC %s for PersistentVolume %s: %w", claim.Name, volume.Name, err))
	}
	c.Inform(v1alpha1.EventVolumeRetained, fmt.Sprintf("Created PVC %s again, with the data in PersistentVolume %s.", claim.Name, volume.Name))
	return nil
}

// awaitsRetainedVolume reports whether a member's data is on a retained volume that its PVC does not have.
func (c *etcdCycle) awaitsRetainedVolume(ordinal int) bool {
	claim := c.claimOf(ordinal)
	return slices.ContainsFunc(c.etcd.Status.RetainedVolumes, func(r v1alpha1.RetainedVolume) bool {
		return r.Member == c.names.pod(ordinal) && (claim == nil || claim.Spec.VolumeName != r.Volume)
	})
}

// awaitedClaim names a PVC that has yet to be created for a retained volume, or is empty. No pod
// may be created meanwhile, because it would get an empty volume.
func (c *etcdCycle) awaitedClaim() string {
	for _, retained := range c.etcd.Status.RetainedVolumes {
		ordinal, _ := c.ordinalOf(retained.Member)
		if claim := c.claimOf(ordinal); claim == nil || !claim.DeletionTimestamp.IsZero() {
			return c.names.claim(dataVolume, ordinal)
		}
	}
	return ""
}

// releaseVolumes gives the retained volumes of a deleted Etcd their reclaim policies back. A failure
// only leaves a volume behind, and must not keep the Etcd or its namespace.
func (c *etcdCycle) releaseVolumes(ctx context.Context) {
	for _, retained := range c.etcd.Status.RetainedVolumes {
		ordinal, _ := c.ordinalOf(retained.Member)
		volume, err := c.liveVolume(ctx, retained.Volume, ordinal)
		if volume != nil {
			err = c.setReclaimPolicy(ctx, volume, retained.ReclaimPolicy)
		}
		if err != nil {
			c.log.Error(err, "a PersistentVolume stays retained", "volume", retained.Volume)
		}
	}
}
