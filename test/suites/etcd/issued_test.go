package etcd

import (
	"crypto/ecdsa"
	"crypto/tls"
	"errors"
	"maps"
	"reflect"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// copyTo copies a Secret as a person does for clients in another namespace.
func (p *plant) copyTo(other *plant, name string) *corev1.Secret {
	p.t.Helper()
	from := p.readSecret(name)
	to := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: other.ns, Name: name, Labels: from.Labels}, Type: from.Type, Data: from.Data}
	must(p.t, admin.Create(p.t.Context(), to))
	return to
}

func TestCopiedSecretsAreNotTrusted(t *testing.T) {
	t.Parallel()
	const fields = "tls: {}, " + rootAuth
	shop := newSecured(t, 1, fields)
	for _, name := range []string{"main-client-tls", "main-quorate-client-ca", "main-quorate-root", "main-quorate-token-key"} {
		t.Run(name, func(t *testing.T) {
			p := &plant{t: t, ns: newNamespace(t), name: "main"}
			copied := shop.copyTo(p, name)
			p.setRootPassword("first")
			p.create(1, p.withEtcd(fields))
			p.until("a verdict on the copy", func(e *v1alpha1.Etcd) error {
				return expect(e.Status.Trusted != "" || name != "main-client-tls" && strings.Contains(describe(e), "may be a copy"))
			})
			if e := p.get(); strings.Contains(e.Status.Trusted, strings.TrimPrefix(shop.get().Status.Trusted, "client: ")) || !strings.Contains(describe(e), "Secret "+name+": it exists and may be a copy") {
				t.Fatalf("the Etcd trusts %q: %s", e.Status.Trusted, describe(e))
			}
			if pods, _ := p.pods(t.Context()); name != "main-client-tls" && len(pods) > 0 {
				t.Error("a pod has the other Etcd's Secret")
			}
			if now := p.readSecret(name); !reflect.DeepEqual(now.Data, copied.Data) || len(now.OwnerReferences) > 0 {
				t.Error("the copy was taken over")
			}
			p.deleteSecret(name)
			p.settled(1)
		})
	}
}

func TestServerCertificateHasIPAddresses(t *testing.T) {
	t.Parallel()
	p := newSecured(t, 1, "tls: {dnsNames: [192.0.2.10, etcd.example.com], ipAddresses: ['2001:db8::1']}")
	p.tls = loginOf(t, p.readSecret("main-client-tls")).tls
	for _, host := range []string{"192.0.2.10", "etcd.example.com", "2001:db8::1"} {
		if err := p.served().VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
}

// authorityIn signs with a CA of Quorate, as a cert-manager Issuer for that Secret does.
func (p *plant) authorityIn(name string) *authority {
	p.t.Helper()
	data := p.readSecret(name).Data
	pair, err := tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])
	must(p.t, err)
	return &authority{t: p.t, cert: pair.Leaf, key: pair.PrivateKey.(*ecdsa.PrivateKey)}
}

// The move of the peers' certificate needs real DNS, so the suite realnodes tests it.
func TestMoveToOwnCertificates(t *testing.T) {
	t.Parallel()
	p := newSecured(t, 3, "insecure: true, tls: {peers: false}, auth: {rootPasswordSecretRef: {name: root}, users: ["+shopUser+"]}")
	before := p.readyPods()
	p.renew(newAuthority(t))
	p.change(`{"etcd":{"tls":null,"clientTLS":{"serverSecretRef":{"name":"server"},"clientSecretRef":{"name":"client"}}}}`)
	p.blockedBy(v1alpha1.ErrReadTLS, "Quorate changes nothing", "Issue the new certificates from the current CAs")
	if p.passes(1); !maps.Equal(p.readyPods(), before) {
		t.Error("a pod was restarted with certificates of another CA")
	}

	if !meta.IsStatusConditionTrue(p.get().Status.Conditions, v1alpha1.ConditionQuorate) {
		t.Errorf("the controller has lost its access: %s", describe(p.get()))
	}

	shop := p.user("shop")
	p.renew(p.authorityIn("main-quorate-client-ca"))
	p.until("every pod to restart", func(e *v1alpha1.Etcd) error {
		now := p.readyPods()
		if len(now) < 2 {
			t.Errorf("only %v are ready", now)
		}
		for name, uid := range before {
			if now[name] == uid {
				return errNotYet
			}
		}
		return errors.Join(expect(len(now) == 3), settledAt(e, 3))
	})
	p.allows(shop, clientv3.OpPut("/shop/cart", ""))
	if p.tls = shop.tls; p.served().Subject.CommonName != "member" {
		t.Errorf("the members present %s", p.served().Subject)
	}
}
