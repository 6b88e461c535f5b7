package etcd

import (
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

func TestRecoveryBehindItsBackupNeedsAWaiver(t *testing.T) {
	r := failingRecovery(t, &failingCalls{})
	r.apiStore.listsBackups = true
	r.backup.Status.Snapshots = []v1alpha1.Snapshot{{Name: "newer", Revision: 9000, ClusterID: string(r.oldCluster)}}
	survivor := *r.diskOf(1)
	r.reconcileRestore(restoreTakes)
	r.wantPhase(r.op, v1alpha1.PhasePaused, "EtcdBackup hourly has the writes up to revision 9000")
	r.wantPhase(r.op, v1alpha1.PhasePaused, "--recover-quorum --allow-outdated")
	if r.etcd().Status.ClusterID != r.oldCluster || r.diskOf(1).cluster != survivor.cluster {
		r.fatal("the survivor's data was replaced")
	}
	op := r.restore("")
	op.Spec.Kind, op.Spec.Restore, op.Spec.AllowOutdated = v1alpha1.OperationRecoverQuorum, nil, true
	r.reconcileRestore(restoreTakes)
	r.wantPhase(op, v1alpha1.PhaseCompleted, "")
}

func TestVolumeOfAGivenUpMemberIsRetainedForAWeek(t *testing.T) {
	for _, isGone := range []bool{false, true} {
		l := lifeWithVolumes(t, 3)
		b := l.withBackup()
		volume, claim := l.volume(2).Name, l.claim(2).UID
		if isGone {
			l.drop(l.volume(2))
		}
		l.stopNode(2)
		op := l.restore(b.add(1, nil))
		op.Spec.Without = []string{"main-2"}
		l.reconcileRestore(restoreTakes)
		if l.wantPhase(op, v1alpha1.PhaseCompleted, ""); l.claim(2) != nil && l.claim(2).UID == claim {
			l.fatal("the member was not given up")
		}
		if isGone {
			continue
		}
		policy, kept := one[*corev1.PersistentVolume](l.apiStore, volume).Spec.PersistentVolumeReclaimPolicy, l.etcd().Status.Repair.KeptVolumes
		if policy != corev1.PersistentVolumeReclaimRetain || len(kept) != 1 || kept[0].Until.Sub(l.clock.Now()) < 7*23*time.Hour {
			t.Errorf("the volume has the policy %s, and the status keeps %+v", policy, kept)
		}
	}
}

func TestNewVersionWaitsForASnapshot(t *testing.T) {
	l := settledLife(t, 3)
	l.withBackup()
	l.apiStore.listsBackups = true
	backup := one[*v1alpha1.EtcdBackup](l.apiStore, "hourly")
	backup.Status.Conditions = notReady(v1alpha1.ReasonStoreUnreachable)
	check := l.unchanged(0, 1, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Version = "3.6.99" })
	l.passFor(time.Hour)
	check()
	l.wantError(v1alpha1.ErrSnapshotBefore, "set spec.holdChanges of EtcdBackup hourly to false")
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(0)) })
	l.passFor(time.Hour)
	check()
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(3)) })
	backup.Spec.HoldChanges = new(false)
	l.passFor(10 * time.Minute)
	if image := render.EtcdImageOf(one[*appsv1.StatefulSet](l.apiStore, "main")); !strings.Contains(image, "3.6.99") {
		l.fatal("the waiver has left the image at " + image)
	}
}

func TestRetainedVolumeOfAGivenUpMemberIsKeptToo(t *testing.T) {
	// With a full list in the status, the volume cannot be kept for just a week.
	for listed, policyAfterAWeek := range map[int]string{0: "Delete", 32: ""} {
		l := lifeWithVolumes(t, 3)
		b, volume, status := l.withBackup(), l.volume(2), &l.etcd().Status
		// The member's PVC was deleted, and the volume waits for a new one.
		volume.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
		volume.Spec.ClaimRef.UID, l.claim(2).Spec.VolumeName = "", ""
		status.RetainedVolumes = []v1alpha1.RetainedVolume{{Member: "main-2", Volume: volume.Name, ReclaimPolicy: "Delete"}}
		other := v1alpha1.KeptVolume{Volume: l.volume(0).Name, ClaimUID: string(l.claim(0).UID)}
		other.Until.Time = l.clock.Now().Add(time.Hour)
		status.Repair.KeptVolumes = slices.Repeat([]v1alpha1.KeptVolume{other}, listed)
		*l.diskOf(1) = played{}
		l.stopNode(2)
		l.kubernetes()
		op := l.restore(b.add(1, nil))
		op.Spec.Without = []string{"main-2"}
		l.reconcileRestore(restoreTakes)
		l.wantPhase(op, v1alpha1.PhaseCompleted, "")
		volume = one[*corev1.PersistentVolume](l.apiStore, volume.Name)
		if volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain || volume.Spec.ClaimRef.UID == "" ||
			volume.Annotations[v1alpha1.AnnotationReclaimPolicy] != policyAfterAWeek {
			t.Errorf("with %d kept volumes, the volume is %+v", listed, volume)
		}
	}
}
