package etcd

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/dial"
)

// certified looks at the members' certificates while not all of them are well, and so also
// before the first one has started: etcd rejects what lacks a name or is not valid, and says
// so in its log alone. Nothing is held up for it.
func (c *etcdCycle) certified(ctx context.Context) {
	s := c.names.settings()
	if c.replicas() == 0 || c.gone() || c.view != nil && len(c.ill()) == 0 {
		return
	}
	var clients, peers []string
	for _, p := range c.names.places(c.replicas()) {
		clients, peers = append(clients, hostOf(c.names.clientURL(p.Name))), append(peers, hostOf(c.names.peerURL(p.Name)))
	}
	if s.ClientTLS != nil {
		c.certificate(ctx, "spec.etcd.clientTLS.serverSecretRef", pairOf(s.ClientTLS.ServerSecretRef, s.ClientTLS.CASecretRef), func(cert *x509.Certificate) []string {
			return lacksServed(cert, append(clients, hostOf(c.names.serviceURL())))
		}, x509.ExtKeyUsageServerAuth)
	}
	if s.PeerTLS != nil {
		c.certificate(ctx, "spec.etcd.peerTLS.secretRef", pairOf(s.PeerTLS.SecretRef, s.PeerTLS.CASecretRef), func(cert *x509.Certificate) []string {
			if len(peers) == 1 && c.joining() == nil {
				return nil // it has no peers
			}
			return slices.Concat(lacksServed(cert, peers), lacksPeer(cert, peers, cmp.Or(dial.ClusterDomain(), "cluster.local")))
		}, x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
	}
}

func hostOf(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return "" // connecting says it
	}
	return u.Hostname()
}

// certificate says what is wrong with the one in a Secret. A Secret that cannot be used at
// all was told before.
func (c *etcdCycle) certificate(ctx context.Context, field string, ref secretPair, lacks func(*x509.Certificate) []string, uses ...x509.ExtKeyUsage) {
	config, err := c.secret(ctx, field, ref)
	if err != nil {
		return
	}
	var chain []*x509.Certificate
	for _, der := range config.Certificates[0].Certificate {
		if cert, err := x509.ParseCertificate(der); err == nil { // the first one was parsed before
			chain = append(chain, cert)
		}
	}
	wrong := ""
	if names := lacks(chain[0]); len(names) > 0 {
		wrong = fmt.Sprintf("etcd rejects the certificate of some members: it lacks the DNS names %s", strings.Join(names, ", "))
	}
	if err := c.valid(chain, config.RootCAs, uses); err != nil {
		wrong = "etcd rejects the certificate: " + oneLine(err)
	}
	if wrong != "" {
		c.fail(v1alpha1.ErrReadTLS, fmt.Sprintf("%s: Secret %s: %s", field, ref.secret, wrong))
		c.AgainWithin(busy)
	}
}

// valid verifies a certificate as etcd does, for each of its uses.
func (c *etcdCycle) valid(chain []*x509.Certificate, roots *x509.CertPool, uses []x509.ExtKeyUsage) error {
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}
	for _, use := range uses {
		_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, CurrentTime: c.Clock.Now(), KeyUsages: []x509.ExtKeyUsage{use}})
		if err != nil {
			return fmt.Errorf("as that of a %s: %w", map[x509.ExtKeyUsage]string{x509.ExtKeyUsageServerAuth: "server", x509.ExtKeyUsageClientAuth: "client"}[use], err)
		}
	}
	return nil
}

// lacksServed are the names that clients look for and do not find, those of members by the
// one wildcard that stands for all.
func lacksServed(cert *x509.Certificate, hosts []string) (out []string) {
	for _, host := range hosts {
		if cert.VerifyHostname(host) == nil {
			continue
		}
		if _, service, _ := strings.Cut(host, "."); strings.Count(host, ".") > 2 { // main-0.main-peer.plant.svc
			host = "*." + service
		}
		if !slices.Contains(out, host) {
			out = append(out, host)
		}
	}
	return out
}

// lacksPeer is the name without which etcd takes no connection from the members at these
// hosts; none if it takes them all.
func lacksPeer(cert *x509.Certificate, hosts []string, domain string) []string {
	for _, host := range hosts {
		if !takesPeer(cert, host, domain) {
			_, service, _ := strings.Cut(host, ".")
			return []string{"*." + service + "." + domain}
		}
	}
	return nil
}

// takesPeer tells whether etcd takes a connection from the pod with this host name, such as
// main-0.main-peer.plant.svc, by the rule of checkCertSAN in its package
// client/pkg/v3/transport. Reverse DNS has the host name with the cluster's domain for the
// pod's address. That must end as a wildcard of the certificate does, or be one of its
// names, or another one of them must lead to the address.
func takesPeer(cert *x509.Certificate, host, domain string) bool {
	if len(cert.DNSNames) == 0 && len(cert.IPAddresses) == 0 {
		return true
	}
	if slices.ContainsFunc(cert.IPAddresses, func(ip net.IP) bool { return !ip.IsLoopback() }) {
		return true // it may be the pod's
	}
	name := host + "." + domain
	_, service, _ := strings.Cut(name, ".")
	return slices.ContainsFunc(cert.DNSNames, func(dns string) bool {
		if ending, wild := strings.CutPrefix(dns, "*"); wild {
			return strings.HasSuffix(name, ending)
		}
		// The headless Service leads to all members, and both may be shortened.
		return leads(dns, service) || strings.Contains(dns, ".") && leads(dns, name)
	})
}

// leads tells whether a name is another one or its begin, which the search domains complete.
func leads(dns, name string) bool { return dns == name || strings.HasPrefix(name, dns+".") }
