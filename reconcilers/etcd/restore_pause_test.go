package etcd

import (
	"context"
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd/login"
)

// addForeignTokenKey turns on authentication beside a copy of another Etcd's token key.
func (l *life) addForeignTokenKey() *corev1.Secret {
	key := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: l.names.TokenKeySecret()},
		Type:       v1alpha1.SecretType, Data: map[string][]byte{login.TokenKeyFile: []byte("key")},
	}
	put(l.apiStore, key)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Auth = &v1alpha1.Auth{} })
	return key
}

func TestOperationDoesNotWaitForUnsafeSecrets(t *testing.T) {
	l := settledLife(t, 3)
	name, check := l.withBackup().add(1, nil), l.unchanged(0, 1, 2)
	key := l.addForeignTokenKey()
	op := l.restore(name)
	l.pass()
	l.wantPhase(op, v1alpha1.PhasePaused, "Secret "+key.Name)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Auth = nil })
	l.passFor(5 * time.Minute)
	check()
}

// slowClientSecret spares the Secret with the CAs, without which a reconcile ends earlier.
type slowClientSecret struct{ client.Reader }

func (r slowClientSecret) Get(ctx context.Context, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	if _, isSecret := into.(*corev1.Secret); isSecret && key.Name == "client" {
		return apierrors.NewTimeoutError("the API server is slow", 1)
	}
	return r.Reader.Get(ctx, key, into, opts...)
}

func TestSlowSecretsPauseAnOperationOnlyAfterTheDeadline(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.EtcdSpec){
		"the client certificate": func(*v1alpha1.EtcdSpec) {},
		"a change of the issuer": func(s *v1alpha1.EtcdSpec) {
			s.Etcd.ClientTLS, s.Etcd.TLS = nil, &v1alpha1.ManagedTLS{Peers: new(false)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := healthyLifeWithTLS(t)
			op := l.restore(l.withBackup().add(1, nil))
			l.edit(change)
			l.r.Live = slowClientSecret{l.r.Live}
			if l.reconcileRestore(5 * time.Minute); op.Ended() {
				l.fatal("the operation has ended: " + op.Status.Message)
			}
			l.reconcileRestore(6 * time.Minute)
			l.wantPhase(op, v1alpha1.PhasePaused, "unable to reconcile the Etcd")
		})
	}
}

func TestConflictDoesNotPauseARestore(t *testing.T) {
	c := awaitingBase(t)
	writer := c.r.Client
	c.r.Client = refusedStatus{writer, apierrors.NewConflict(schema.GroupResource{}, "main", errors.New("somebody has added a label"))}
	c.report("base", "")
	c.r.Client = writer
	c.pass()
	c.want(true, v1alpha1.PhasePending, "Saving the last changes")
}
