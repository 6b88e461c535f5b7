package access

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func etcdIn(namespace string) *state.Observed {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "orders", UID: types.UID(namespace)}}
	e.Spec.Etcd = &v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}, Auth: &v1alpha1.Auth{}}
	return &state.Observed{Etcd: e, Names: render.Names{Etcd: e}}
}

// issue returns the Secrets of the CA, the server and the clients, without an owner.
func issue(t *testing.T, s *state.Observed) (ca, server, clients *corev1.Secret) {
	t.Helper()
	issuer := certs.Issuer{Name: "ca", Now: time.Now()}
	authority, _, err := issuer.Advance(certs.Authority{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	leaf := func(subject certs.Subject) *corev1.Secret {
		data, err := issuer.Renew(authority, subject, nil)
		if err != nil {
			t.Fatal(err)
		}
		return &corev1.Secret{Data: data}
	}
	return authority.Write(&corev1.Secret{}), leaf(serverSubject(s.Names)), leaf(certs.Subject{})
}

func changed(secret *corev1.Secret, meta metav1.ObjectMeta) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: meta, Data: secret.Data}
}

func TestOwnCertificates(t *testing.T) {
	s, none := etcdIn("checkout"), &corev1.Secret{}
	ca, server, clients := issue(t, s)
	otherCA, otherServer, otherClients := issue(t, etcdIn("shop"))
	twin := otherClients.DeepCopy()
	twin.Data[v1alpha1.KeyEndpoint] = []byte(s.Names.ServiceURL())
	velero := metav1.ObjectMeta{Labels: map[string]string{labelVeleroRestore: "monday"}}
	adopt := func(namespace string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Annotations: map[string]string{v1alpha1.AnnotationAdoptSecret: namespace}}
	}
	namesake := s.Names.Meta("")
	namesake.OwnerReferences[0].Name, namesake.OwnerReferences[0].UID = "another", "another"
	for _, c := range []struct {
		name                string
		ca, server, clients *corev1.Secret
		want                []bool
	}{
		{"a new Etcd", none, none, none, []bool{true, true, true}},
		{"restored without owners", ca, server, clients, []bool{true, true, true}},
		{"restored without the CA", none, server, clients, []bool{true, true, true}},
		{"restored into another namespace", changed(otherCA, velero), changed(otherServer, velero), changed(otherClients, velero), []bool{true, true, true}},
		{"a copy for clients", none, none, otherClients, []bool{true, true, false}},
		{"a copy for clients beside own Secrets", ca, server, otherClients, []bool{true, true, false}},
		{"a copy of a restored Secret", none, none, changed(otherClients, velero), []bool{true, true, false}},
		{"a user's Secret from another Kubernetes cluster", none, none, twin, []bool{true, true, false}},
		{"a copy of the CA", otherCA, none, none, []bool{false, true, true}},
		{"a copy of the CA beside own Secrets", otherCA, server, clients, []bool{false, true, true}},
		{"a copy of everything", otherCA, otherServer, otherClients, []bool{false, false, false}},
		{"an annotated CA", changed(otherCA, adopt("checkout")), otherServer, otherClients, []bool{true, true, true}},
		{"a copy of an annotated CA", changed(otherCA, adopt("shop")), none, none, []bool{false, true, true}},
		{"controlled by another Etcd", ca, server, changed(clients, namesake), []bool{true, true, false}},
	} {
		ownsCA, owns := ownCertificates(s, c.ca, []*corev1.Secret{c.server, c.clients})
		if got := append([]bool{ownsCA}, owns...); !slices.Equal(got, c.want) {
			t.Errorf("%s: owns the CA, the server's and the clients' Secret: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestOwnTokenKey(t *testing.T) {
	key := &corev1.Secret{Data: map[string][]byte{"token-key": []byte("key")}}
	running := func(hash string) *state.Observed {
		s := etcdIn("checkout")
		s.Set = render.StatefulSet(render.Params{Names: s.Names, TokenKeyHash: hash}, 3)
		return s
	}
	for _, c := range []struct {
		name   string
		s      *state.Observed
		secret *corev1.Secret
		want   bool
	}{
		{"a copy", etcdIn("checkout"), key, false},
		{"restored by Velero", etcdIn("checkout"), changed(key, metav1.ObjectMeta{Labels: map[string]string{labelVeleroRestore: "monday"}}), true},
		{"in use by members of a released version", running(""), key, true},
		{"in use", running(hashOfKey(key)), key, true},
		{"another one is in use", running("0123"), key, false},
	} {
		if got := isOwnTokenKey(c.s, c.secret); got != c.want {
			t.Errorf("%s: %t, want %t", c.name, got, c.want)
		}
	}
}
