package successor

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const noProvisioner = "kubernetes.io/no-provisioner"

func newDefaultClass(name, provisioner string) *storagev1.StorageClass {
	return &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{defaultClassAnnotation: "true"}}, Provisioner: provisioner}
}

// useLocalClass asks for a class without a provisioner.
func (w *world) useLocalClass() {
	w.class, w.others = new("local"), append(w.others, &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "local"}, Provisioner: noProvisioner})
}

// offer adds an Available volume of the class local, with the size that the Etcd needs.
func (w *world) offer() *corev1.PersistentVolume {
	volume := &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("offered-", len(w.others))},
		Spec: corev1.PersistentVolumeSpec{
			StorageClassName: "local", Capacity: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("8Gi")},
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		},
		Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeAvailable},
	}
	w.others = append(w.others, volume)
	return volume
}

// ownLocalDisk makes the member's volume one that the static provisioner has created.
func (w *world) ownLocalDisk(policy corev1.PersistentVolumeReclaimPolicy) {
	w.volume.Spec = w.offer().Spec
	w.others = w.others[:len(w.others)-1]
	w.volume.Spec.Local, w.volume.Spec.PersistentVolumeReclaimPolicy = &corev1.LocalVolumeSource{Path: "/mnt/disk"}, policy
	w.volume.Annotations, w.volume.Status.Phase = map[string]string{"pv.kubernetes.io/provisioned-by": "local-volume-provisioner"}, corev1.VolumeBound
}

func TestNewVolume(t *testing.T) {
	const none = "StorageClass local has no provisioner, and no Available PersistentVolume of at least 8Gi. Add such a volume, or correct spec.storage"
	offerAtCordonedHome := func(w *world) {
		w.tieVolume()
		w.offer().Spec.NodeAffinity, w.home.Spec.Unschedulable = w.volume.Spec.NodeAffinity, true
	}
	for name, tc := range map[string]struct {
		change func(*world)
		want   string
	}{
		"a provisioner":            {func(w *world) { w.class = new("standard") }, ""},
		"the default class":        {func(w *world) { w.class = nil }, ""},
		"a mistyped class":         {func(w *world) { w.class = new("standrad") }, "StorageClass standrad does not exist. Create it, or correct spec.storage.class"},
		"classes cannot be listed": {func(w *world) { w.listErr = context.DeadlineExceeded }, "list the StorageClasses: context deadline exceeded"},
		"no default class": {
			func(w *world) { w.class, w.others = nil, nil },
			"PVC data-main-0 would have no StorageClass, and no Available PersistentVolume without a class has at least 8Gi. Add such a volume, or set spec.storage.class",
		},
		"a newer default class": {func(w *world) {
			newer := newDefaultClass("unprovisioned", noProvisioner)
			newer.CreationTimestamp = metav1.NewTime(time.Unix(1893596645, 0))
			w.class, w.others = nil, append(w.others, newer)
		}, strings.Replace(none, "local", "unprovisioned", 1)},
		"a volume without a class":                {func(w *world) { w.class, w.offer().Spec.StorageClassName = new(""), "" }, ""},
		"a volume of a class that does not exist": {func(w *world) { w.class, w.offer().Spec.StorageClassName = new("manual"), "manual" }, ""},

		"no volume":                 {func(*world) {}, none},
		"an Available volume":       {func(w *world) { w.offer() }, ""},
		"a small volume":            {func(w *world) { w.offer().Spec.Capacity[corev1.ResourceStorage] = resource.MustParse("7Gi") }, none},
		"a volume of another class": {func(w *world) { w.offer().Spec.StorageClassName = "other" }, none},
		"a Released volume":         {func(w *world) { w.offer().Status.Phase = corev1.VolumeReleased }, none},
		"a block device":            {func(w *world) { w.offer().Spec.VolumeMode = new(corev1.PersistentVolumeBlock) }, none},
		"a read-only volume":        {func(w *world) { w.offer().Spec.AccessModes[0] = corev1.ReadOnlyMany }, none},
		"a volume for another PVC":  {func(w *world) { w.offer().Spec.ClaimRef = &corev1.ObjectReference{Namespace: "plant", Name: "web"} }, none},
		"a volume for this PVC": {func(w *world) {
			w.offer().Spec.ClaimRef = &corev1.ObjectReference{Namespace: "plant", Name: "data-main-0"}
		}, ""},
		"its own disk, once erased":  {func(w *world) { w.ownLocalDisk(corev1.PersistentVolumeReclaimDelete) }, ""},
		"its own disk, but retained": {func(w *world) { w.ownLocalDisk(corev1.PersistentVolumeReclaimRetain) }, none},

		"a volume on a cordoned node": {offerAtCordonedHome, "node home is cordoned, and no other node that can mount the volume of pod main-0 can take the pod"},
		"a second volume elsewhere":   {func(w *world) { offerAtCordonedHome(w); w.offer() }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.newVolume = true
			w.useLocalClass()
			tc.change(w)
			if got := strings.TrimPrefix(fmt.Sprint(w.check(t.Context())), "<nil>"); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
