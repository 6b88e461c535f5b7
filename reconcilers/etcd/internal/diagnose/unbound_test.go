package diagnose

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func TestUnboundPVCsAreExplained(t *testing.T) {
	const driver, onlyScheduler = "csi.example.com", "no node fits."
	for name, c := range map[string]struct {
		class               *string
		provisioner, volume string
		age                 time.Duration
		want                string
	}{
		"no default class":   {want: "no node fits; its PVC has no StorageClass, because the cluster has no default StorageClass"},
		"a missing driver":   {class: new("fast"), provisioner: driver, age: StartTimeout, want: driver + " has not created its volume"},
		"a busy driver":      {class: new("fast"), provisioner: driver, want: onlyScheduler},
		"waiting for a node": {class: new("fast"), age: StartTimeout, want: onlyScheduler},
		"a chosen volume":    {volume: "kept", want: onlyScheduler},
	} {
		e, created := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}}, metav1.Now()
		s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Clock: clocktesting.NewFakeClock(created.Add(c.age))}
		s.PVCs = []corev1.PersistentVolumeClaim{{
			ObjectMeta: metav1.ObjectMeta{
				Name: s.Names.PVC(1), CreationTimestamp: created, Annotations: map[string]string{provisionerAnnotation: c.provisioner},
			},
			Spec:   corev1.PersistentVolumeClaimSpec{StorageClassName: c.class, VolumeName: c.volume},
			Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimPending},
		}}
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: s.Names.Pod(1)}}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: onlyScheduler}}
		got := memberProblem(s, pod)
		if !strings.HasSuffix(got.Text, c.want) || strings.Contains(describeSteps(got.Steps), "spec.storage.class") == (c.want == onlyScheduler) {
			t.Errorf("%s: got %+v, want %q", name, got, c.want)
		}
		e.Spec.Replicas, e.Status.ScaleOperation = new(int32(2)), &v1alpha1.ScaleOperation{Type: v1alpha1.ScaleOut, From: 1, To: 2}
		s.Pods = []corev1.Pod{*pod}
		if got := conditions.Describe(UnschedulableScaleOut(s)); !strings.Contains(got, c.want) {
			t.Errorf("%s: a scale-out reports %q, want %q", name, got, c.want)
		}
	}
}

func TestSchedulerThatWaitsForAVolumeIsExplained(t *testing.T) {
	for age, want := range map[time.Duration]string{0: "", StartTimeout: "the scheduler has not bound its PVC to a volume"} {
		e, created := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}}, metav1.Now()
		s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Clock: clocktesting.NewFakeClock(created.Add(age))}
		s.PVCs = []corev1.PersistentVolumeClaim{{
			ObjectMeta: metav1.ObjectMeta{Name: s.Names.PVC(1)},
			Spec:       corev1.PersistentVolumeClaimSpec{StorageClassName: new("local")},
			Status:     corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimPending},
		}}
		if got := memberProblem(s, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: s.Names.Pod(1), CreationTimestamp: created}}); got.Text != want {
			t.Errorf("after %s: got %+v, want %q", age, got, want)
		}
	}
}

func TestRestoredPVCKeepsItsCauseWithAnotherRemedy(t *testing.T) {
	missingClass := state.Event{Reason: state.ReasonProvisioningFailed, Note: "class fast not found"}
	for name, c := range map[string]struct {
		class         *string
		provisioner   string
		event         state.Event
		cause, remedy string
	}{
		"no default class": {cause: "has no default StorageClass", remedy: "Mark a StorageClass as the default"},
		"a missing class":  {class: new("fast"), event: missingClass, cause: missingClass.Note, remedy: "StorageClass, which is fast"},
		"a missing driver": {class: new("fast"), provisioner: "csi.example.com", cause: "has not created its volume", remedy: "storage driver"},
		"no known cause":   {class: new("fast"), cause: "waiting for a restored volume", remedy: "the tool that restores"},
	} {
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}}
		s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Clock: clocktesting.NewFakeClock(time.Now())}
		s.PVCs = []corev1.PersistentVolumeClaim{{
			ObjectMeta: metav1.ObjectMeta{
				Name:        s.Names.PVC(1),
				Labels:      map[string]string{veleroRestoreLabel: "nightly"},
				Annotations: map[string]string{provisionerAnnotation: c.provisioner},
			},
			Spec:   corev1.PersistentVolumeClaimSpec{StorageClassName: c.class},
			Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimPending},
		}}
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: s.Names.Pod(1)}, Status: corev1.PodStatus{Phase: corev1.PodPending}}
		s.PodEvents = map[string]state.PodEvents{pod.Name: {Obstacle: c.event}}
		got := memberProblem(s, pod)
		remedy := describeSteps(got.Steps)
		if !strings.HasSuffix(got.Text, c.cause) || !strings.Contains(remedy, c.remedy) || strings.Contains(remedy, "spec.storage") {
			t.Errorf("%s: got %+v, want %q and %q", name, got, c.cause, c.remedy)
		}
	}
}
