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
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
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

// Verify checks the certificate of a configuration against its own RootCAs.
func Verify(s *state.Observed, config *tls.Config, usage x509.ExtKeyUsage) (chains [][]*x509.Certificate, _ error) {
	pair, intermediates := config.Certificates[0], x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if cert, err := x509.ParseCertificate(der); err == nil {
			intermediates.AddCert(cert)
		}
	}
	return pair.Leaf.Verify(x509.VerifyOptions{Roots: config.RootCAs, Intermediates: intermediates, CurrentTime: s.Clock.Now(), KeyUsages: []x509.ExtKeyUsage{usage}})
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// Chain returns a certificate with the CAs that verify it for the longest time, or alone if none does.
func Chain(s *state.Observed, config *tls.Config) []*x509.Certificate {
	chains, err := Verify(s, config, x509.ExtKeyUsageAny)
	if err != nil {
		return []*x509.Certificate{config.Certificates[0].Leaf}
	}
	return slices.MaxFunc(chains, func(a, b []*x509.Certificate) int {
		return byExpiry(slices.MinFunc(a, byExpiry), slices.MinFunc(b, byExpiry))
	})
}

// expiryNotice is how long before its expiry a certificate is reported. A short-lived one is reported in
// the last quarter of its life, because cert-manager renews it when a third is left.
const expiryNotice = 21 * 24 * time.Hour

// ExpiringCertificates has a sentence for each TLS Secret whose certificate or CA expires soon, or has
// expired. first is the earliest expiry of all, and zero without TLS.
func ExpiringCertificates(s *state.Observed) (warnings []string, first time.Time) {
	for _, c := range s.Certificates {
		cert, what, verb := slices.MinFunc(c.Chain, byExpiry), "The certificate", "expires"
		if first.IsZero() || cert.NotAfter.Before(first) {
			first = cert.NotAfter
		}
		left := cert.NotAfter.Sub(s.Clock.Now())
		if left > min(expiryNotice, cert.NotAfter.Sub(cert.NotBefore)/4) {
			continue
		}
		if cert != c.Chain[0] {
			what = "The CA of the certificate"
		}
		if left < 0 {
			verb = "expired"
		}
		warnings = append(warnings, fmt.Sprintf("%s in Secret %s (%s) %s at %s.", what, c.Secret.Name, c.Secret.Field, verb, conditions.Time(cert.NotAfter)))
	}
	return warnings, first
}

// DistrustsPeers reports whether a pod's etcd rejects the current peer certificate, because it started
// with other CAs. etcd reloads its certificate for each connection, but reads its CAs only once. It is
// false while a Secret is unusable, since a restart would not help then.
func DistrustsPeers(s *state.Observed, pod *corev1.Pod) bool {
	trusted := pod.Annotations[render.TrustAnnotation]
	_, peerCAs, found := strings.Cut(trusted, "peer: ")
	return found && trusted != s.TrustedCAs && !strings.Contains(peerCAs, s.PeerCA) && len(s.CertificateProblems) == 0
}

func memberHosts(s *state.Observed) (hosts []string) {
	for i := range s.Replicas() {
		hosts = append(hosts, s.Names.Host(s.Names.Pod(i)))
	}
	return hosts
}

// certificateProblem verifies a certificate for each usage, as etcd does.
func certificateProblem(s *state.Observed, config *tls.Config, missingNames []string, usages ...x509.ExtKeyUsage) string {
	if problem := ExpiredCertificate(s, config); problem != "" {
		return problem
	}
	for _, usage := range usages {
		_, err := Verify(s, config, usage)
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
