package etcd

import (
	"errors"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// enforceOwnerPermissions plays the admission plugin OwnerReferencesPermissionEnforcement for the kinds that the manager cannot delete.
func (l *life) enforceOwnerPermissions() (refusals *int) {
	refusals = new(0)
	l.apiStore.updatePolicy = func(old, next client.Object) error {
		switch old.(type) {
		case *corev1.Service, *corev1.ConfigMap, *corev1.ServiceAccount, *corev1.Secret:
			if !equality.Semantic.DeepEqual(old.GetOwnerReferences(), next.GetOwnerReferences()) {
				*refusals++
				return errors.New("the owners must not change")
			}
		}
		return nil
	}
	return refusals
}

func TestAdoptionWithoutChangingOwners(t *testing.T) {
	l := settledLife(t, 1)
	refusals := l.enforceOwnerPermissions()
	l.recreate(func(*v1alpha1.EtcdSpec) {})
	l.passFor(2 * time.Minute)
	if l.wantReady(); !metav1.IsControlledBy(one[*appsv1.StatefulSet](l.apiStore, "main"), l.etcd()) {
		l.fatal("the StatefulSet has no owner")
	}
	*refusals = 0
	if l.pass(); *refusals > 0 {
		l.fatal("an idle reconcile repeats the refused requests")
	}
	op := l.restore(l.withBackup().add(1, nil))
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
}

func TestSecretsAreWrittenWithoutChangingOwners(t *testing.T) {
	for name, change := range map[string]func(*life, *corev1.Secret){
		"no owner": func(l *life, _ *corev1.Secret) { l.recreate(func(*v1alpha1.EtcdSpec) {}) },
		"a second owner": func(_ *life, secret *corev1.Secret) {
			secret.OwnerReferences = append(secret.OwnerReferences, metav1.OwnerReference{Kind: "App", Name: "shop", UID: "app"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			auth := &v1alpha1.Auth{Users: &v1alpha1.EtcdUsers{{Name: "shop"}}}
			l := lifeWithSettings(t, v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}, Auth: auth})
			l.withAuthStore(true)
			l.passFor(2 * time.Minute)
			l.wantReady()
			refusals, secret := l.enforceOwnerPermissions(), one[*corev1.Secret](l.apiStore, l.names.UserSecret("shop"))
			change(l, secret)
			l.passFor(2 * time.Minute)
			l.wantReady()
			*refusals = 0
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Auth.Users = nil })
			if l.pass(); len(secret.Data) > 0 || *refusals > 0 {
				t.Errorf("the removed user's Secret has %d keys, and %d requests were refused", len(secret.Data), *refusals)
			}
		})
	}
}
