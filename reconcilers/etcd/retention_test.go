package etcd

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// survivor is an Etcd without a quorum whose member main-0 has a Terminating PVC.
type survivor struct {
	*destroyed
	disk v1alpha1.DiskState
}

func newSurvivor(t *testing.T, disk v1alpha1.DiskState) *survivor {
	d := newDestroyed(t, func(o *destroyedObjects) {
		claim := o.claims[0]
		claim.DeletionTimestamp, claim.Finalizers = &metav1.Time{Time: destroyedAt}, []string{"kubernetes.io/pvc-protection"}
		claim.Spec.VolumeName, claim.Status.Phase = "disk", corev1.ClaimBound
	})
	d.r.Client, d.r.Gate = d.api, nil
	s := &survivor{d, disk}
	s.must(d.api.Create(t.Context(), &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "disk"}, Spec: corev1.PersistentVolumeSpec{
		PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimDelete, StorageClassName: "local",
		Capacity: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")},
		ClaimRef: &corev1.ObjectReference{Namespace: "plant", Name: "data-main-0", UID: "claim-uid"},
	}}))
	return s
}

func (s *survivor) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// step runs RetainVolumes, and returns the volume and its PVC afterwards. The PVC may be nil.
func (s *survivor) step() (*corev1.PersistentVolume, *corev1.PersistentVolumeClaim) {
	s.t.Helper()
	ctx, f := s.t.Context(), s.r.newFeatures(s.etcd())
	f.out.Status.Disks = []v1alpha1.MemberDisk{{Name: "main-0", State: s.disk}}
	volume := &corev1.PersistentVolume{}
	s.must(errors.Join(observe.ReadPods(ctx, s.api, f.state), f.volumes.RetainVolumes(ctx), f.out.WriteStatus(ctx),
		observe.ReadPods(ctx, s.api, f.state), s.api.Get(ctx, client.ObjectKey{Name: "disk"}, volume)))
	if i := slices.IndexFunc(f.out.Failures, func(f v1alpha1.Problem) bool { return f.Code != v1alpha1.ErrVolumeTerminating }); i >= 0 {
		s.t.Fatal(f.out.Failures[i])
	}
	return volume, f.state.PVC(0)
}

// losePVC lets Kubernetes finish the PVC's deletion.
func (s *survivor) losePVC(ctx context.Context, claim *corev1.PersistentVolumeClaim) {
	claim.Finalizers = nil
	s.must(s.api.Update(ctx, claim))
}

func TestRetainedVolumeGetsANewPVC(t *testing.T) {
	s := newSurvivor(t, v1alpha1.DiskLog)
	volume, claim := s.step()
	if volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain || volume.Spec.ClaimRef.UID == "" {
		t.Fatalf("while its PVC is Terminating, the volume is %+v", volume.Spec)
	}
	s.losePVC(t.Context(), claim)
	s.disk = v1alpha1.DiskUnknown
	volume, claim = s.step()
	if claim == nil || claim.Spec.VolumeName != "disk" || *claim.Spec.StorageClassName != "local" || claim.Spec.Resources.Requests.Storage().String() != "1Gi" || volume.Spec.ClaimRef.UID != "" {
		t.Fatalf("the new PVC is %+v, and the volume is for %+v", claim, volume.Spec.ClaimRef)
	}
	claim.UID, volume.Spec.ClaimRef.UID = "new", "new"
	s.must(s.api.Update(t.Context(), claim))
	if early, _ := s.step(); early.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
		t.Fatal("the volume has its reclaim policy back before it is bound")
	}
	s.must(s.api.Update(t.Context(), volume))
	if volume, _ = s.step(); volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete || len(s.etcd().Status.RetainedVolumes) > 0 {
		t.Errorf("the bound volume is %+v, and the status has %+v", volume.Spec, s.etcd().Status.RetainedVolumes)
	}
}

func TestEmptyPVCMakesWayForTheRetainedVolume(t *testing.T) {
	s := newSurvivor(t, v1alpha1.DiskLog)
	_, claim := s.step()
	s.losePVC(t.Context(), claim)
	s.must(s.api.Create(t.Context(), &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: claim.Name, Labels: claim.Labels, UID: "other"},
		Spec:       corev1.PersistentVolumeClaimSpec{VolumeName: "empty"},
	}))
	s.disk = v1alpha1.DiskUnknown
	if _, claim = s.step(); claim == nil {
		t.Fatal("a PVC of unknown content was deleted")
	}
	pod := &corev1.Pod{}
	s.must(s.api.Get(t.Context(), client.ObjectKey{Namespace: "plant", Name: "main-0"}, pod))
	pod.Status.Conditions, pod.Status.ContainerStatuses = nil, nil
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{
		Name: render.PrepareContainer, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 10, Message: lostDiskReason}},
	}}
	s.must(s.api.Status().Update(t.Context(), pod))
	s.r.Recovery = true
	f := s.r.newFeatures(s.etcd())
	f.state.ViewErr = errSilent
	s.must(errors.Join(observe.ReadPods(t.Context(), s.api, f.state), f.volumes.RecordDisks(t.Context())))
	if state := f.state.DiskState(0); state != v1alpha1.DiskUnknown {
		t.Errorf("the disk is %s, although its data is about to come back", state)
	}
	s.step()
	if volume, claim := s.step(); claim == nil || claim.Spec.VolumeName != "disk" || volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
		t.Errorf("the PVC is %+v, and the volume is %+v", claim, volume.Spec)
	}
}

// loseRaceForPVC leaves the only member with a new, empty PVC from the StatefulSet, and its data on the returned volume.
func (l *life) loseRaceForPVC() *corev1.PersistentVolume {
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "disk"}, Spec: corev1.PersistentVolumeSpec{
		Capacity: l.claim(0).Spec.Resources.Requests.DeepCopy(), StorageClassName: classes[0],
		ClaimRef: &corev1.ObjectReference{Namespace: "plant", Name: l.claim(0).Name, UID: l.claim(0).UID},
	}}
	put(l.apiStore, volume)
	l.etcd().Status.RetainedVolumes = []v1alpha1.RetainedVolume{{Member: "main-0", Volume: volume.Name, ReclaimPolicy: "Delete"}}
	l.r.Recovery = true
	l.drop(l.pod(0))
	l.drop(l.claim(0))
	l.kubernetes()
	return volume
}

func TestRetainedVolumeThatFitsTheStatefulSet(t *testing.T) {
	l := settledLife(t, 1)
	l.loseRaceForPVC()
	if l.reconcileOnly(1); l.claim(0).DeletionTimestamp.IsZero() {
		l.fatal("the empty PVC was not deleted")
	}
}

func TestRetainedVolumeThatDoesNotFitTheStatefulSet(t *testing.T) {
	for mismatch, change := range map[string]func(*corev1.PersistentVolumeSpec){
		"is smaller":            func(v *corev1.PersistentVolumeSpec) { v.Capacity[corev1.ResourceStorage] = resource.MustParse("100Mi") },
		"VolumeAttributesClass": func(v *corev1.PersistentVolumeSpec) { v.VolumeAttributesClassName = new("fast") },
	} {
		t.Run(mismatch, func(t *testing.T) {
			l := settledLife(t, 1)
			data, volume := l.diskOf(0), l.loseRaceForPVC()
			change(&volume.Spec)
			empty := l.claim(0).UID
			if l.passFor(time.Minute); l.claim(0).UID != empty {
				l.fatal("the PVC was deleted, although the next one cannot get the volume either")
			}
			l.wantStatus(mismatch, "kubectl delete -n plant statefulset/main --cascade=orphan", "spec.paused to false")

			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true })
			l.mustDelete(one[*appsv1.StatefulSet](l.apiStore, "main"))
			l.passFor(time.Minute)
			claim := l.claim(0)
			if claim.Spec.VolumeName != volume.Name || !ptr.Equal(claim.Spec.VolumeAttributesClassName, volume.Spec.VolumeAttributesClassName) {
				t.Fatalf("after the remedy, the PVC is %+v", claim.Spec)
			}
			volume.Spec.ClaimRef.UID, l.disks[string(claim.UID)] = claim.UID, data
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = false })
			for range 8 {
				if l.pass(); l.etcd().Status.RecoveryCommand != "" {
					l.fatal("a recovery is advised, although the volume is back")
				}
			}
			if !l.quorate() || len(l.etcd().Status.RetainedVolumes) > 0 {
				l.fatal("the member has not started with its data")
			}
		})
	}
}

func TestVolumeWithoutALogIsNotRetained(t *testing.T) {
	for _, disk := range []v1alpha1.DiskState{v1alpha1.DiskEmpty, v1alpha1.DiskUnknown} {
		if volume, _ := newSurvivor(t, disk).step(); volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete {
			t.Errorf("a disk in state %s is retained", disk)
		}
	}
}

func TestReservedVolumeIsReleasedWithItsEtcd(t *testing.T) {
	for name, keepsPVC := range map[string]bool{"without a PVC": false, "with a PVC that is about to be bound": true} {
		t.Run(name, func(t *testing.T) {
			s := newSurvivor(t, v1alpha1.DiskLog)
			_, claim := s.step()
			s.losePVC(t.Context(), claim)
			volume, claim := s.step()
			if !keepsPVC {
				s.must(s.api.Delete(t.Context(), claim))
			}
			s.r.newFeatures(s.etcd()).volumes.ReleaseVolumes(t.Context())
			s.must(s.api.Get(t.Context(), client.ObjectKeyFromObject(volume), volume))
			// Kubernetes reclaims a volume only if its claimRef has a UID.
			if isReserved := volume.Spec.ClaimRef.UID == ""; isReserved != keepsPVC || volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete {
				t.Errorf("the volume has the policy %s and is for %+v", volume.Spec.PersistentVolumeReclaimPolicy, volume.Spec.ClaimRef)
			}
		})
	}
}
