package diagnose

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/internal/dial"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// ServerCertificate says why etcd's clients would reject the server certificate, or is empty.
func ServerCertificate(s *state.Observed, config *tls.Config) string {
	hosts := append(memberHosts(s), s.Names.ServiceHost())
	return certificateProblem(s, config, missingServerNames(config.Certificates[0].Leaf, hosts), x509.ExtKeyUsageServerAuth)
}

// PeerCertificate says why other members would reject the peer certificate, or is empty.
func PeerCertificate(s *state.Observed, config *tls.Config) string {
	var missing []string
	if cert, hosts := config.Certificates[0].Leaf, memberHosts(s); len(hosts) > 1 || s.JoiningSource() != nil {
		missing = slices.Concat(missingServerNames(cert, hosts), missingPeerName(cert, hosts, cmp.Or(dial.ClusterDomain(), "cluster.local")))
	}
	return certificateProblem(s, config, missing, x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
}

// ExpiredCertificate says when a certificate expired or becomes valid, or is empty. Like
// ServerCertificate and PeerCertificate, it completes a sentence that begins with "The certificate".
func ExpiredCertificate(s *state.Observed, config *tls.Config) string {
	switch cert := config.Certificates[0].Leaf; {
	case s.Clock.Now().After(cert.NotAfter):
		return "expired at " + conditions.Time(cert.NotAfter) + ". Renew it"
	case s.Clock.Now().Before(cert.NotBefore):
		return "is not valid before " + conditions.Time(cert.NotBefore) + ". Check the clocks of the nodes and of the issuer"
	}
	return ""
}

func memberHosts(s *state.Observed) (hosts []string) {
	for i := range s.Replicas() {
		hosts = append(hosts, s.Names.Host(s.Names.Pod(i)))
	}
	return hosts
}

// certificateProblem verifies a certificate for each usage, as etcd does.
func certificateProblem(s *state.Observed, config *tls.Config, missingNames []string, usages ...x509.ExtKeyUsage) string {
	pair, intermediates := config.Certificates[0], x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if cert, err := x509.ParseCertificate(der); err == nil {
			intermediates.AddCert(cert)
		}
	}
	if problem := ExpiredCertificate(s, config); problem != "" {
		return problem
	}
	for _, usage := range usages {
		_, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: config.RootCAs, Intermediates: intermediates, CurrentTime: s.Clock.Now(), KeyUsages: []x509.ExtKeyUsage{usage}})
		role := map[x509.ExtKeyUsage]string{x509.ExtKeyUsageServerAuth: "server", x509.ExtKeyUsageClientAuth: "client"}[usage]
		switch invalid, _ := errors.AsType[x509.CertificateInvalidError](err); {
		case err == nil:
		case errors.As(err, new(x509.UnknownAuthorityError)):
			return "is not signed by a CA in ca.crt. Add its CA to ca.crt, or reissue the certificate"
		case invalid.Reason == x509.Expired: // The error's text has the current time.
			return "is signed by a CA that has expired or is not valid yet. Renew the CA"
		case invalid.Reason == x509.IncompatibleUsage:
			return fmt.Sprintf("is not valid for %[1]s authentication. Reissue it with the usage \"%[1]s auth\"", role)
		default:
			return fmt.Sprintf("is not valid as a %s certificate: %s", role, conditions.OneLine(err))
		}
	}
	if len(missingNames) > 0 {
		return "lacks the DNS names " + strings.Join(missingNames, ", ") + ". Reissue it with these names"
	}
	return ""
}

// missingServerNames returns the hosts that a certificate does not cover. One wildcard stands for all pods.
func missingServerNames(cert *x509.Certificate, hosts []string) (out []string) {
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

// missingPeerName returns the name that a certificate needs before etcd accepts connections from all these hosts.
func missingPeerName(cert *x509.Certificate, hosts []string, domain string) []string {
	for _, host := range hosts {
		if !acceptsPeer(cert, host, domain) {
			_, service, _ := strings.Cut(host, ".")
			return []string{"*." + service + "." + domain}
		}
	}
	return nil
}

// acceptsPeer reports whether etcd accepts a connection from the pod with this host name. It follows
// checkCertSAN in etcd's client/pkg/v3/transport. Reverse DNS gives the host name plus the cluster
// domain. That name must match a name or a wildcard of the certificate, or one of the certificate's
// names must resolve to the pod's address.
func acceptsPeer(cert *x509.Certificate, host, domain string) bool {
	if len(cert.DNSNames) == 0 && len(cert.IPAddresses) == 0 {
		return true
	}
	if slices.ContainsFunc(cert.IPAddresses, func(ip net.IP) bool { return !ip.IsLoopback() }) {
		return true // It may be the pod's address.
	}
	name := host + "." + domain
	_, service, _ := strings.Cut(name, ".")
	return slices.ContainsFunc(cert.DNSNames, func(dns string) bool {
		if suffix, wildcard := strings.CutPrefix(dns, "*"); wildcard {
			return strings.HasSuffix(name, suffix)
		}
		// The headless Service resolves to all pods.
		return resolvesTo(dns, service) || strings.Contains(dns, ".") && resolvesTo(dns, name)
	})
}

// resolvesTo reports whether dns is the full name, or a prefix that the search domains complete.
func resolvesTo(dns, full string) bool { return dns == full || strings.HasPrefix(full, dns+".") }
