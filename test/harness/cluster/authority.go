package cluster

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/siderolabs/crypto/x509"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

// Authority is the one that signs for the API server: the certificate by which clients
// know it, and its key, both in PEM. A secrets bundle of Talos that has them is of this
// cluster.
func (c *Cluster) Authority() *x509.PEMEncodedCertificateAndKey { return c.authority }

// authorityLife is long against a cluster that is kept running for people.
const authorityLife = 30 * 24 * time.Hour

// authorize writes the server's certificates where envtest looks before it makes its own,
// whose authority nobody else can have.
func (c *Cluster) authorize(server *envtest.APIServer) error {
	end := x509.NotAfter(time.Now().Add(authorityLife))
	ca, err := x509.NewSelfSignedCertificateAuthority(x509.Organization("kubernetes"), x509.ECDSA(true), end)
	if err != nil {
		return fmt.Errorf("make the API server's authority: %w", err)
	}
	pair, err := x509.NewKeyPair(ca, x509.CommonName("kube-apiserver"), x509.DNSNames([]string{"localhost"}), x509.IPAddresses([]net.IP{net.IPv4(127, 0, 0, 1)}), end)
	if err != nil {
		return fmt.Errorf("make the API server's certificate: %w", err)
	}
	c.authority = x509.NewCertificateAndKeyFromCertificateAuthority(ca)
	server.SecureServing.CA = ca.CrtPEM
	for name, content := range map[string][]byte{
		"apiserver.crt": pair.CrtPEM, "apiserver.key": pair.KeyPEM,
		"sa-signer.crt": pair.CrtPEM, "sa-signer.key": pair.KeyPEM, // tokens of ServiceAccounts
	} {
		if err := os.WriteFile(filepath.Join(server.CertDir, name), content, 0o600); err != nil {
			return fmt.Errorf("write the API server's certificates: %w", err)
		}
	}
	return nil
}
