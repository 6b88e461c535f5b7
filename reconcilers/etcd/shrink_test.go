package etcd

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
)

func (l *life) resize(size, quota string) {
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Storage.Size, s.Storage.OnResize = new(resource.MustParse(size)), v1alpha1.ResizeReplace
		s.Etcd.Quota = new(resource.MustParse(quota))
	})
}

// roundUpVolumes gives every PVC more than it asks for, as a provisioner with a minimum size and an admission policy do.
func (l *life) roundUpVolumes() {
	for _, pvc := range all[*corev1.PersistentVolumeClaim](l.apiStore) {
		size := corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("20Gi")}
		pvc.Spec.Resources.Requests, pvc.Status.Capacity = size, size
	}
}

func TestVolumesShrinkOnceTheQuotaFits(t *testing.T) {
	l := settledLife(t, 3)
	check := l.unchanged(0, 1, 2)
	l.resize("512Mi", "256Mi")
	l.passFor(5 * time.Minute)
	check()
	l.wantStatus("the quota of 256", "is more than 40% of 512Mi")

	l.resize("512Mi", "128Mi")
	l.passFor(15 * time.Minute)
	l.wantReady()
	for i := range 3 {
		if size := l.claim(i).Spec.Resources.Requests.Storage(); size.String() != "512Mi" {
			l.fatal("a PVC requests " + size.String())
		}
	}
}

func TestShrinkingReplacesEachMemberOnce(t *testing.T) {
	l := settledLife(t, 3)
	l.resize("512Mi", "128Mi")
	l.passWithFault(30*time.Minute, l.roundUpVolumes)
	if l.wantReady(); l.events("Removed member") != 3 {
		l.fatal("not each member was replaced exactly once")
	}
}

func TestOnlyALoweredSizeShrinksVolumes(t *testing.T) {
	l := settledLife(t, 3)
	l.roundUpVolumes()
	check := l.unchanged(0, 1, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Storage.OnResize = v1alpha1.ResizeReplace })
	l.passFor(5 * time.Minute)
	l.etcd().Status.Space.Requested = nil // An earlier release has written the status.
	l.passFor(5 * time.Minute)
	check()
}

func TestVolumesDoNotShrinkWhileAMemberIsUnhealthy(t *testing.T) {
	l := settledLife(t, 5)
	l.diskOf(4).full = true
	l.resize("768Mi", "256Mi")
	if l.passFor(5 * time.Minute); l.events("Removed member") > 0 {
		l.fatal("a member was removed")
	}
}
