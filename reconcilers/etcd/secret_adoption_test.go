package etcd

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// A new owner reference would have Kubernetes delete the CA, although the user has asked to keep the Etcd's objects.
func TestSecretsAreNotAdoptedDuringADeletionThatOrphansThem(t *testing.T) {
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(int32(1)), Etcd: &v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}}})
	l.pass()
	readEarlier := l.etcd().DeepCopy()
	l.etcd().DeletionTimestamp = new(metav1.NewTime(l.clock.Now()))
	for _, secret := range all[*corev1.Secret](l.apiStore) {
		secret.OwnerReferences = nil
	}
	version := func() string { return one[*corev1.Secret](l.apiStore, l.names.ClientCASecret()).ResourceVersion }
	before := version()
	_, _ = l.r.runSteps(t.Context(), t.Context(), readEarlier)
	if version() != before {
		l.fatal("the CA's Secret was adopted")
	}
}
