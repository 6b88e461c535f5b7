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
