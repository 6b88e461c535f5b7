package talos

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/base/pemcerts"
)

// kubernetesAdmin is a client of the cluster's Kubernetes API. Talos' own kubeconfig
// is of the same group.
const kubernetesAdmin Role = "system:masters"

// kubernetesUser is the name that the API server's audit log has.
const kubernetesUser = "quorate"

// kubernetes is the authority of the cluster's Kubernetes API. One that has no key, or
// another one's, is none: everybody may read the certificate.
func (b *Bundle) kubernetes() (*tls.Certificate, error) {
	ca := b.secrets.Certs.K8s
	if ca == nil {
		return nil, fmt.Errorf("%w: certs.k8s (the Kubernetes CA) is missing", ErrBundle)
	}
	pair, err := tls.X509KeyPair(ca.Crt, ca.Key)
	if err != nil {
		return nil, fmt.Errorf("%w: certs.k8s.crt and certs.k8s.key are not a valid key pair: %w", ErrBundle, err)
	}
	return &pair, nil
}

// Serves tells whether one of the certificates, in PEM, is of the bundle's authority of
// Kubernetes: an API server that is known by them is one of the bundle's cluster. An
// authority whose certificate was renewed is known by its key.
func (b *Bundle) Serves(roots []byte) (bool, error) {
	own, err := b.kubernetes()
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(pemcerts.Parse(roots), func(root *x509.Certificate) bool {
		return bytes.Equal(root.RawSubjectPublicKeyInfo, own.Leaf.RawSubjectPublicKeyInfo)
	}), nil
}

// KubernetesTLS is for connections to the cluster's Kubernetes API as an administrator.
func (b *Bundle) KubernetesTLS() (*tls.Config, error) {
	own, err := b.kubernetes()
	if err != nil {
		return nil, err
	}
	config := b.tls(kubernetesAdmin)
	config.RootCAs = x509.NewCertPool()
	config.RootCAs.AddCert(own.Leaf)
	return config, nil
}

// issueForKubernetes makes the certificate of an administrator, whom Kubernetes knows by
// name and group.
func (b *Bundle) issueForKubernetes(now time.Time) (*tls.Certificate, error) {
	authority, err := b.kubernetes()
	if err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate a key: %w", err)
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, fmt.Errorf("generate a serial number: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{CommonName: kubernetesUser, Organization: []string{string(kubernetesAdmin)}},
		NotBefore:    now.Add(-clockSkew), NotAfter: now.Add(certificateLife),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, authority.Leaf, key.Public(), authority.PrivateKey)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("parse the certificate: %w", err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, nil
}
