package etcd

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// A script that waits for Ready connects through the Service next.
func TestEtcdIsNotReadyBeforeAnyPodIs(t *testing.T) {
	l := settledLife(t, 1)
	setPod(l, l.pod(0), func(s *corev1.PodStatus) { s.Conditions[0].Status = corev1.ConditionFalse })
	if l.reconcileOnly(1); l.isReady() {
		l.fatal("the Etcd is Ready, although its Service has no endpoints")
	}
	l.wantStatus("No pod is ready")
	l.passUntilSettled()
	l.wantReady()
}

// A failing sidecar makes pods unready while their members stay healthy.
func TestUnreadyPodsAreNoRollingUpdate(t *testing.T) {
	l := settledLife(t, 3)
	setReady := func(status corev1.ConditionStatus, ordinals ...int) {
		for _, i := range ordinals {
			setPod(l, l.pod(i), func(s *corev1.PodStatus) { s.Conditions[0].Status = status })
		}
		l.reconcileOnly(3)
	}
	setReady(corev1.ConditionFalse, 0, 1, 2)
	l.wantStatus("No pod is ready")
	setReady(corev1.ConditionTrue, 0, 1)
	l.wantReady()
}

// Admission refuses to delete a pod while another one is unready, and advises waiting for Ready.
func TestScaleOutWaitsForTheLastPod(t *testing.T) {
	l := settledLife(t, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(3)) })
	for range 20 {
		if m := l.seat(2); m == nil || m.Learner {
			l.pass()
		}
	}
	l.setUnready("main-2")
	setPod(l, l.pod(2), func(s *corev1.PodStatus) {
		running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(l.clock.Now())}}
		s.ContainerStatuses = append(s.ContainerStatuses, corev1.ContainerStatus{Name: render.GuardContainer, State: running})
	})
	if l.reconcileOnly(35); l.isReady() {
		l.fatal("the Etcd is Ready, although the new member is still connecting")
	}
	l.wantStatus("Waiting for pod main-2 to become ready")
	l.reconcileOnly(30) // A scale operation that never ended would block other changes.
	l.wantReady()
}
