package state

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// PVC returns the data PVC of an ordinal, or nil.
func (s *Observed) PVC(ordinal int) *corev1.PersistentVolumeClaim {
	return findByName(s.PVCs, s.Names.PVC(ordinal))
}

// AllPVCs returns the PVCs of an ordinal for every template of the live StatefulSet.
func (s *Observed) AllPVCs(ordinal int) (out []*corev1.PersistentVolumeClaim) {
	names := []string{s.Names.PVC(ordinal)}
	if s.Set != nil {
		names = nil
		for _, template := range s.Set.Spec.VolumeClaimTemplates {
			names = append(names, template.Name+"-"+s.Names.Pod(ordinal))
		}
	}
	for _, name := range names {
		if pvc := findByName(s.PVCs, name); pvc != nil {
			out = append(out, pvc)
		}
	}
	return out
}

// BoundPVC returns the PVC of an ordinal and its capacity, or nil unless the PVC is bound and not Terminating.
func (s *Observed) BoundPVC(ordinal int) (*corev1.PersistentVolumeClaim, *resource.Quantity) {
	pvc := s.PVC(ordinal)
	if pvc == nil || pvc.Status.Phase != corev1.ClaimBound || !pvc.DeletionTimestamp.IsZero() {
		return nil, nil
	}
	if capacity := pvc.Status.Capacity.Storage(); !capacity.IsZero() {
		return pvc, capacity
	}
	return pvc, pvc.Spec.Resources.Requests.Storage()
}

// SmallestVolume returns the capacity of the smallest bound PVC, or nil.
func (s *Observed) SmallestVolume() (smallest *resource.Quantity) {
	for i := range s.Recorded().Size() {
		if _, capacity := s.BoundPVC(i); capacity != nil && (smallest == nil || capacity.Cmp(*smallest) < 0) {
			smallest = capacity
		}
	}
	return smallest
}

// HasTerminatingPVC reports whether the PVC of an ordinal was deleted. That cannot be undone: the
// PVC stays Terminating while its pod exists, and its data is lost when that pod stops.
func (s *Observed) HasTerminatingPVC(ordinal int) bool {
	pvc := s.PVC(ordinal)
	return pvc != nil && !pvc.DeletionTimestamp.IsZero() && pvc.Status.Phase == corev1.ClaimBound
}

// Volume returns the PersistentVolume of an ordinal's PVC, or nil.
func (s *Observed) Volume(ordinal int) *corev1.PersistentVolume {
	if pvc := s.PVC(ordinal); pvc != nil {
		return s.Volumes[pvc.Spec.VolumeName]
	}
	return nil
}

// HasLostPVC reports whether the PVC of an ordinal has lost its PersistentVolume.
func (s *Observed) HasLostPVC(ordinal int) bool {
	pvc := s.PVC(ordinal)
	return pvc != nil && pvc.Status.Phase == corev1.ClaimLost
}

// HasDeletedVolume reports whether the PersistentVolume of an ordinal is Terminating or gone. A running pod keeps its mount,
// but the next one may not start: a CSI attacher refuses a Terminating volume, and the scheduler a Lost PVC.
// Without a PersistentVolume to look at, the answer in status.members stands.
func (s *Observed) HasDeletedVolume(ordinal int) bool {
	switch pvc, volume := s.PVC(ordinal), s.Volume(ordinal); {
	case pvc != nil && pvc.Status.Phase != corev1.ClaimBound:
		return s.HasLostPVC(ordinal)
	case volume != nil:
		return !volume.DeletionTimestamp.IsZero()
	}
	return slices.ContainsFunc(s.Etcd.Status.Members, func(m v1alpha1.EtcdMember) bool {
		return m.VolumeDeleted && m.ID == s.MemberID(ordinal)
	})
}

// MemberID returns the ID of an ordinal's member from the member list, or from status.members while there is none. It may be empty.
func (s *Observed) MemberID(ordinal int) v1alpha1.HexID {
	if m, listed := s.Member(ordinal); listed {
		return etcdclient.FormatID(m.ID)
	}
	for _, m := range guard.MembersWithoutForeign(s.Etcd) {
		if s.View == nil && m.Name == s.Names.Pod(ordinal) {
			return m.ID
		}
	}
	return ""
}

// IsLosingVolume reports whether the PVC or the PersistentVolume of an ordinal was deleted.
func (s *Observed) IsLosingVolume(ordinal int) bool {
	return s.HasTerminatingPVC(ordinal) || s.HasDeletedVolume(ordinal)
}

// VotersLosingVolumes returns the ordinals of the voters whose PVC exists only because their pod does, or whose PVC has a
// deleted PersistentVolume.
func (s *Observed) VotersLosingVolumes() (ordinals []int) {
	unlisted := s.View == nil && len(s.Etcd.Status.Members) == 0
	for i := range render.MaxOrdinals {
		isLosing := s.HasTerminatingPVC(i) && s.Pod(i) != nil || s.PVC(i) != nil && s.HasDeletedVolume(i)
		if s.HasFormed() && isLosing && (unlisted || s.IsVoter(i)) {
			ordinals = append(ordinals, i)
		}
	}
	return ordinals
}

// HoldsNeededData reports whether stopping the pod of an ordinal would cost the cluster data that it
// still needs. Package act refuses to stop such a pod.
func (s *Observed) HoldsNeededData(ordinal int) bool {
	pod := s.Pod(ordinal)
	mayHaveMounted := pod != nil && len(pod.Status.InitContainerStatuses) > 0 // Only a kubelet reports these.
	return (s.HasTerminatingPVC(ordinal) || mayHaveMounted && s.HasDeletedVolume(ordinal)) && s.IsDataNeeded(ordinal)
}

// IsDataNeeded reports whether the volume of an ordinal may have writes that no lasting volume has.
func (s *Observed) IsDataNeeded(ordinal int) bool {
	switch {
	case !s.HasFormed():
		return false
	case s.IsReplacingCluster(): // If the operation fails, the members start as they were.
		return !slices.Contains(s.Etcd.Status.Recovery.Abandoned, s.Names.Pod(ordinal))
	case s.View == nil:
		return s.DiskState(ordinal) != v1alpha1.DiskEmpty
	case !s.IsVoter(ordinal):
		return false
	}
	if m, _ := s.Member(ordinal); s.MayHaveOnlyGoodCopy(m) {
		return true
	}
	lasting := s.ForeignMembers()
	for i := range render.MaxOrdinals {
		if m, listed := s.Member(i); listed && i != ordinal && s.PVC(i) != nil && !s.IsLosingVolume(i) {
			lasting = append(lasting, m)
		}
	}
	return guard.CountOf(lasting).Healthy < guard.CountOf(s.View.Members).Quorum
}

// IsReplacingCluster reports whether a restore or a recovery has begun and has not recorded its new cluster yet.
func (s *Observed) IsReplacingCluster() bool {
	r := s.Etcd.Status.Recovery
	return r != nil && r.Step != v1alpha1.RecoveryRejoining
}

// IsRejoining reports whether a restore or a recovery has recorded its new cluster, and waits for the members.
func (s *Observed) IsRejoining() bool {
	return s.Etcd.Status.Recovery != nil && !s.IsReplacingCluster()
}

// DiskState returns what status.disks says about an ordinal.
func (s *Observed) DiskState(ordinal int) v1alpha1.DiskState {
	if disks := s.Etcd.Status.Disks; ordinal < len(disks) {
		return disks[ordinal].State
	}
	return v1alpha1.DiskUnknown
}

// AwaitedVolumes returns the retained volumes that a new PVC can get. A Terminating one disappears with its old PVC.
func (s *Observed) AwaitedVolumes() []v1alpha1.RetainedVolume {
	return slices.DeleteFunc(slices.Clone(s.Etcd.Status.RetainedVolumes), func(retained v1alpha1.RetainedVolume) bool {
		volume, isRead := s.Volumes[retained.Volume]
		return isRead && (volume == nil || !volume.DeletionTimestamp.IsZero())
	})
}

// AwaitedPVC names a PVC that has yet to be created for a retained volume, or is empty. No pod may
// be created meanwhile, because it would get an empty volume.
func (s *Observed) AwaitedPVC() string {
	for _, retained := range s.AwaitedVolumes() {
		ordinal, _ := s.Names.Ordinal(retained.Member)
		if pvc := s.PVC(ordinal); pvc == nil || !pvc.DeletionTimestamp.IsZero() {
			return s.Names.PVC(ordinal)
		}
	}
	return ""
}
