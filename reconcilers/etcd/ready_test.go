package etcd

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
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
