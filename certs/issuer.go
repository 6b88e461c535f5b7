package certs

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Lifetimes of what an Issuer signs. Each certificate is replaced after two thirds of its lifetime.
const (
	issuerCALifetime   = 10 * 365 * 24 * time.Hour
	issuerLeafLifetime = 365 * 24 * time.Hour
	issuerSkew         = time.Hour
)

// Issuer maintains a CA whose certificates are stored in Secrets, for servers that read their CAs only
// when they start. Its methods make no requests.
type Issuer struct {
	// Name is the common name of a new CA.
	Name string
	// Overlap is how long clients have to load a new CA, and then to load their new certificates.
	Overlap time.Duration
	// IsLoaded reports whether all servers trust a CA.
	IsLoaded func(*x509.Certificate) bool
	Now      time.Time
	// IsShared is set while servers rely on the CA that would not learn of another one. A rotation then waits.
	IsShared bool
}

// Advance takes the next step of the CA's life, if one is due. issued is the data of the Secrets that Renew
// has filled. A CA whose Secret was lost stays trusted through them, and is replaced as in any rotation.
func (i Issuer) Advance(a Authority, issued []map[string][]byte) (Authority, Step, error) {
	if a.Current == nil {
		for _, data := range issued {
			a.Previous = add(a.Previous, parseBundle(data[corev1.ServiceAccountRootCAKey])...)
		}
		a.Previous = slices.DeleteFunc(a.Previous, func(c *x509.Certificate) bool {
			return i.Now.After(c.NotAfter) || a.Next != nil && c.Equal(a.Next.Cert)
		})
	}
	unused := a.Current == nil && len(a.Previous) == 0
	hasPassed := func(since time.Time) bool { return !since.IsZero() && i.Now.Sub(since) >= i.Overlap }
	switch {
	case i.HoldsRotation(a):
	case a.Next != nil && (unused || hasPassed(a.PublishedAt)):
		return a.promote(i.Now), Promote, nil
	case a.Next != nil && a.PublishedAt.IsZero() && i.IsLoaded(a.Next.Cert):
		return a.confirm(i.Now), Confirm, nil
	case a.Next != nil:
	case unused:
		ca, err := i.newCA()
		return Authority{Current: ca}, Begin, err
	case a.Current == nil, len(a.Previous) == 0 && a.due(i.Now):
		ca, err := i.newCA()
		return a.stage(ca), Stage, err
	case len(a.Previous) > 0 && hasPassed(a.PromotedAt) && !slices.ContainsFunc(issued, func(data map[string][]byte) bool { return !isSignedBy(parseLeaf(data), a.Current) }):
		return a.retire(), Retire, nil
	}
	return a, Rest, nil
}

// HoldsRotation reports whether a rotation is due or in progress, and has to wait. A lost CA still gets its
// successor, which does not sign yet.
func (i Issuer) HoldsRotation(a Authority) bool {
	if a.Current == nil {
		return i.IsShared && a.Next != nil && len(a.Previous) > 0
	}
	return i.IsShared && (a.Next != nil || len(a.Previous) > 0 || a.due(i.Now))
}

func (i Issuer) newCA() (*CA, error) {
	data, err := signPEM(nil, &x509.Certificate{
		// The time tells two CAs apart in the list of names that a server sends to its clients.
		Subject:   pkix.Name{CommonName: i.Name, SerialNumber: i.Now.UTC().Format("20060102150405")},
		NotBefore: i.Now.Add(-issuerSkew), NotAfter: i.Now.Add(issuerCALifetime), IsCA: true, KeyUsage: x509.KeyUsageCertSign,
	})
	if err != nil {
		return nil, err
	}
	return ParseCA(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])
}

// Subject describes a certificate. Every certificate is valid for clients, and one with DNS names also for servers.
type Subject struct {
	CommonName string
	DNSNames   []string
	// IPAddresses are only for a certificate with DNS names.
	IPAddresses []net.IP
}

// Renew returns the data that a certificate's Secret should have, given the data that it has. The
// authority must be a result of Advance. Other keys than those of TLS are kept.
func (i Issuer) Renew(a Authority, s Subject, data map[string][]byte) (_ map[string][]byte, err error) {
	leaf, signer := parseLeaf(data), a.Current
	keep := leaf != nil && i.Now.Before(leaf.NotAfter)
	if signer == nil { // No server would accept a certificate of the next CA yet.
		signer = a.Next
	} else {
		keep = isSignedBy(leaf, signer) && i.Now.Before(twoThirds(leaf.NotBefore, leaf.NotAfter)) &&
			leaf.Subject.CommonName == s.CommonName && slices.Equal(leaf.DNSNames, s.DNSNames) && slices.EqualFunc(leaf.IPAddresses, s.IPAddresses, net.IP.Equal)
	}
	out := map[string][]byte{}
	if maps.Copy(out, data); !keep {
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: s.CommonName, Organization: []string{"quorate.dev"}}, DNSNames: s.DNSNames, IPAddresses: s.IPAddresses,
			NotBefore: i.Now.Add(-issuerSkew), NotAfter: i.Now.Add(issuerLeafLifetime),
			KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		}
		if len(s.DNSNames) > 0 {
			template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
		}
		if data, err = signPEM(signer, template); err != nil {
			return nil, err
		}
		maps.Copy(out, data)
	}
	out[corev1.ServiceAccountRootCAKey] = encodeBundle(a.Wanted())
	return out, nil
}

// parseLeaf is nil unless the data has a certificate and its key.
func parseLeaf(data map[string][]byte) *x509.Certificate {
	pair, err := tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return nil
	}
	return pair.Leaf
}

func isSignedBy(leaf *x509.Certificate, ca *CA) bool {
	return leaf != nil && leaf.CheckSignatureFrom(ca.Cert) == nil
}

func signPEM(ca *CA, template *x509.Certificate) (map[string][]byte, error) {
	pair, err := sign(ca, template)
	if err != nil {
		return nil, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		return nil, fmt.Errorf("encode a key: %w", err)
	}
	return map[string][]byte{
		corev1.TLSCertKey:       encodeBundle([]*x509.Certificate{pair.Leaf}),
		corev1.TLSPrivateKeyKey: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
	}, nil
}
