package access

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func TestUserGetsTheCAWithoutPrivateKeys(t *testing.T) {
	s := etcdIn("shop")
	_, _, secret := issue(t, s)
	want := secret.Data[corev1.ServiceAccountRootCAKey]
	secret.Data[corev1.ServiceAccountRootCAKey] = slices.Concat(want, secret.Data[corev1.TLSPrivateKeyKey])
	ref := v1alpha1.LocalRef{Name: "own"}
	s.Etcd.Spec.Etcd = &v1alpha1.EtcdConfig{ClientTLS: &v1alpha1.ClientTLS{ServerSecretRef: ref, ClientSecretRef: ref}}
	live := fake.NewClientBuilder().WithObjects(changed(secret, metav1.ObjectMeta{Namespace: "shop", Name: ref.Name})).Build()
	data := map[string][]byte{}
	(&Reconciler{State: s, Remote: &remote.Client{State: s, Live: live}}).copyCA(t.Context(), data)
	if got := data[corev1.ServiceAccountRootCAKey]; len(got) == 0 || !bytes.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// existingUsers is an etcd with these users. It accepts every change, and stores none.
type existingUsers struct {
	remote.Authenticator
	users map[string][]string
}

func (e existingUsers) Accounts(context.Context) (etcdclient.Accounts, error) {
	return etcdclient.Accounts{Users: e.users}, nil
}

func (existingUsers) ChangeAuth(context.Context, etcdclient.AuthChange) error { return nil }

func TestUserThatQuorateHasNotCreatedIsReported(t *testing.T) {
	s := etcdIn("shop")
	s.Etcd.Spec.Etcd.Auth.Users = &v1alpha1.EtcdUsers{{Name: "billing", Login: v1alpha1.LoginPassword}}
	out := &state.Outcome{Frame: cycle.New(s.Etcd, cycle.Options{Clock: clock.RealClock{}}), Status: &s.Etcd.Status}
	r := &Reconciler{State: s, Out: out, users: map[v1alpha1.UserName]credentials{"billing": {"billing", "secret"}}}
	etcd := existingUsers{users: map[string][]string{"billing": {"by-hand"}}}
	if matches, err := r.applyAuth(t.Context(), etcd, cluster{enabled: true}, rootPassword{}); matches || err != nil {
		t.Fatalf("got %t and %v, want a mismatch", matches, err)
	}
	if len(out.Failures) != 1 || out.Failures[0].Code != v1alpha1.ErrAuthentication || !strings.Contains(out.Failures[0].Message, "has not created them: billing.") {
		t.Errorf("the failures are %+v", out.Failures)
	}
}
