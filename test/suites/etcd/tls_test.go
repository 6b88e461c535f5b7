package etcd

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
)

// authority signs certificates of one Etcd.
type authority struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	next int64
	// age is how long ago the certificates that it issues became valid.
	age time.Duration
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	a := &authority{t: t}
	a.cert, a.key = a.issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: "authority"}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	})
	return a
}

// issue makes a certificate; without a key of its own the authority signs itself.
func (a *authority) issue(template *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(a.t, err)
	a.next++
	template.SerialNumber, template.NotBefore = big.NewInt(a.next), time.Now().Add(-time.Minute-a.age)
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	must(a.t, err)
	cert, err := x509.ParseCertificate(der)
	must(a.t, err)
	return cert, key
}

// pair is the content of a Secret: a certificate for the members and Services of the
// Etcd, its key, and the authority. It has the names that members need on real nodes.
// Here connections between pods come from 127.0.0.1, which no DNS is asked for: the hosts
// file has it.
func (a *authority) pair(p *plant) map[string][]byte {
	a.t.Helper()
	return a.pairFor(fmt.Sprintf("*.%s-peer.%s.svc", p.name, p.ns), fmt.Sprintf("*.%s-peer.%s.svc.cluster.local", p.name, p.ns), fmt.Sprintf("%s.%s.svc", p.name, p.ns))
}

func (a *authority) pairFor(names ...string) map[string][]byte {
	a.t.Helper()
	return a.pairAt(net.IPv4(127, 0, 0, 1), names...)
}

func (a *authority) pairAt(address net.IP, names ...string) map[string][]byte {
	a.t.Helper()
	cert, key := a.issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: "member"}, NotAfter: time.Now().Add(time.Hour), KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    names,
		IPAddresses: []net.IP{address},
	})
	der, err := x509.MarshalPKCS8PrivateKey(key)
	must(a.t, err)
	return map[string][]byte{
		corev1.TLSCertKey: pemOf("CERTIFICATE", cert.Raw), corev1.TLSPrivateKeyKey: pemOf("PRIVATE KEY", der),
		corev1.ServiceAccountRootCAKey: pemOf("CERTIFICATE", a.cert.Raw),
	}
}

func pemOf(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// client is a person's way in.
func (a *authority) client(p *plant) *tls.Config {
	a.t.Helper()
	data := a.pair(p)
	pair, err := tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])
	must(a.t, err)
	roots := x509.NewCertPool()
	roots.AddCert(a.cert)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, MinVersion: tls.VersionTLS12}
}

// secret makes a Secret, or replaces what is in it.
func (p *plant) secret(name string, data map[string][]byte) {
	p.t.Helper()
	s := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: name}, Data: data}
	err := admin.Create(p.t.Context(), s)
	if err == nil {
		return
	}
	must(p.t, admin.Get(p.t.Context(), client.ObjectKeyFromObject(s), s))
	s.Data = data
	must(p.t, admin.Update(p.t.Context(), s))
}

// overTLS secures clients and peers by Secrets of these names.
func overTLS(e *v1alpha1.Etcd) {
	e.Spec.Etcd.ClientTLS = &v1alpha1.ClientTLS{ServerSecretRef: v1alpha1.LocalRef{Name: "server"}, ClientSecretRef: v1alpha1.LocalRef{Name: "client"}}
	e.Spec.Etcd.PeerTLS = &v1alpha1.PeerTLS{SecretRef: v1alpha1.LocalRef{Name: "peer"}}
}

// renew issues all three Secrets.
func (p *plant) renew(a *authority) {
	p.t.Helper()
	for _, name := range []string{"server", "client", "peer"} {
		p.secret(name, a.pair(p))
	}
}

// 1→3→1 with client and peer TLS, and every certificate renewed in the middle: what
// started before and what starts after go on together.
//
//
func TestTLSIsRenewedWhileScaling(t *testing.T) {
	t.Parallel()
	p := &plant{t: t, ns: newNamespace(t), name: "main"}
	ca := newAuthority(t)
	p.tls = ca.client(p)
	p.renew(ca)
	p.create(1, overTLS)
	p.settled(1)
	p.put("one")
	p.scale(3)
	p.renew(ca)
	p.settled(3)
	p.want(3)
	p.put("three")
	if _, err := viewAt(t.Context(), nil, "http://"+p.service()[len("https://"):]); err == nil {
		t.Error("the members answer without TLS")
	}
	p.renew(ca)
	p.scale(1)
	p.settled(1)
	p.want(1)
	p.kept()
	served := p.served()
	if served.SerialNumber.Int64() <= 4 {
		t.Errorf("the certificate number %d is served, want a renewed one", served.SerialNumber)
	}
	p.scale(3)
	p.settled(3)
	p.kept()
}

// Client TLS is switched on, and off again, while clients write: no acknowledged key is lost,
// and the cluster ends as it was asked for.
func TestClientTLSIsSwitched(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			p := newPlant(t, size, open)
			ca := newAuthority(t)
			p.renew(ca)
			for _, next := range []*tls.Config{ca.client(p), nil} {
				w := p.write()
				e := p.get()
				before := e.DeepCopy()
				if e.Spec.Etcd.ClientTLS = nil; next != nil {
					e.Spec.Etcd.ClientTLS = &v1alpha1.ClientTLS{ServerSecretRef: v1alpha1.LocalRef{Name: "server"}, ClientSecretRef: v1alpha1.LocalRef{Name: "client"}}
				}
				must(t, admin.Patch(t.Context(), e, client.MergeFrom(before)))
				p.tls = next
				p.until("all members to speak "+p.scheme(), func(e *v1alpha1.Etcd) error {
					for i := range size {
						ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
						_, err := p.client(p.member(i)).Status(ctx, p.member(i))
						if cancel(); err != nil {
							return fmt.Errorf("%w: %s: %w", errNotYet, p.pod(i), err)
						}
					}
					return settledAt(e, size)
				})
				w.kept()
			}
		})
	}
}

// served is the certificate that the client Service leads to now.
func (p *plant) served() *x509.Certificate {
	p.t.Helper()
	dialer := &tls.Dialer{Config: p.tls}
	var connection net.Conn
	p.until("a Service that routes to its ready pods", func(*v1alpha1.Etcd) (err error) {
		connection, err = dialer.DialContext(p.t.Context(), "tcp", p.service()[len("https://"):])
		return err
	})
	defer func() { _ = connection.Close() }()
	return connection.(*tls.Conn).ConnectionState().PeerCertificates[0]
}

// A new cluster that cannot start says why, and what to do: a name that its certificate
// lacks at once, and what the scheduler says after a while.
func TestNewClusterSaysWhy(t *testing.T) {
	t.Parallel()
	p := &plant{t: t, ns: newNamespace(t), name: "main"}
	ca := newAuthority(t)
	p.tls = ca.client(p)
	p.renew(ca)
	p.secret("peer", ca.pairFor(fmt.Sprintf("*.main-peer.%s.svc", p.ns)))
	housed := []func(){p.unschedulable(0), p.unschedulable(1)}
	p.create(2, overTLS)
	p.blockedBy(v1alpha1.ErrReadTLS, "Secret peer", fmt.Sprintf("*.main-peer.%s.svc.cluster.local", p.ns))
	p.blockedBy(v1alpha1.ErrListMembers, "The cluster cannot form.", "main-0, main-1: pod cannot be scheduled: "+noNode)
	p.secret("peer", ca.pair(p))
	for _, house := range housed {
		house()
	}
	p.settled(2)
}

// Both authorities are trusted, then each certificate is issued anew with its own ca.crt, as
// cert-manager does it, and then the old authority goes. The quorum is never lost.
func TestAuthorityIsReplaced(t *testing.T) {
	t.Parallel()
	p, old, next := &plant{t: t, ns: newNamespace(t), name: "main"}, newAuthority(t), newAuthority(t)
	p.tls = old.client(p)
	p.tls.RootCAs.AddCert(next.cert)
	p.renew(old)
	p.create(3, overTLS)
	p.settled(3)
	trusts := func(authorities ...*authority) {
		t.Helper()
		w := p.write()
		var file []byte
		for _, a := range authorities {
			file = append(file, pemOf("CERTIFICATE", a.cert.Raw)...)
		}
		p.secret("authorities", map[string][]byte{"ca.crt": file})
		p.change(`{"etcd":{"clientTLS":{"caSecretRef":{"name":"authorities"}},"peerTLS":{"caSecretRef":{"name":"authorities"}}}}`)
		p.until("the authorities to be trusted", func(e *v1alpha1.Etcd) error {
			if strings.Count(e.Status.Trusted, "authority (") != 2*len(authorities) {
				return fmt.Errorf("trusted are %s", e.Status.Trusted)
			}
			return settledAt(e, 3)
		})
		w.kept()
	}
	trusts(old, next)
	p.renew(next)
	stale := p.tls
	p.tls = next.client(p)
	for i := range 3 {
		p.answered(func(ctx context.Context) error {
			_, err := viewAt(ctx, p.tls, p.member(i))
			return err
		})
	}
	trusts(next)
	if _, err := etcd.MemberStatus(t.Context(), etcd.Options{Endpoints: []string{p.member(0)}, TLS: stale}); err == nil {
		t.Error("a client of the old authority is still let in")
	}
	for _, event := range p.story("PodRestarted") {
		if strings.HasPrefix(event, v1alpha1.EventQuorumLost) {
			t.Error(event)
		}
	}
}

func TestAuthorityIsReplacedInOneStep(t *testing.T) {
	t.Parallel()
	for _, secrets := range [][]string{{"server", "client", "peer"}, {"peer"}} {
		t.Run(strings.Join(secrets, " "), func(t *testing.T) {
			t.Parallel()
			p, old, next := &plant{t: t, ns: newNamespace(t), name: "main"}, newAuthority(t), newAuthority(t)
			p.tls = old.client(p)
			p.renew(old)
			p.create(3, overTLS, withShortDeadline)
			p.settled(3)
			p.put("before")
			p.until("status.trusted", func(e *v1alpha1.Etcd) error { return expect(e.Status.Trusted != "") })
			before := p.get().Status.Trusted
			for _, name := range secrets {
				p.secret(name, next.pair(p))
			}
			if len(secrets) > 1 {
				p.tls = next.client(p)
			}
			p.until("the new CA to be trusted", func(e *v1alpha1.Etcd) error { return errors.Join(expect(e.Status.Trusted != before), settledAt(e, 3)) })
			p.kept()
		})
	}
}
