package doctor

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/quorate/quorate/internal/base/pemcerts"
)

// LeafReader fetches what a server serves.
type LeafReader interface {
	// Leaf returns the certificates served at host:port, the leaf first, whoever
	// signed them.
	Leaf(ctx context.Context, address, serverName string) ([]*x509.Certificate, error)
}

// Dialer reads leaves by a TLS handshake.
type Dialer struct{}

// ErrNoCertificate is a handshake without a certificate.
var ErrNoCertificate = errors.New("no certificate was served")

// Leaf implements LeafReader. It does not verify: an untrusted certificate is what
// it has to show.
func (Dialer) Leaf(ctx context.Context, address, serverName string) ([]*x509.Certificate, error) {
	dialer := tls.Dialer{Config: &tls.Config{ServerName: serverName, InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("TLS handshake with %s: %w", address, err)
	}
	defer conn.Close()
	served := conn.(*tls.Conn).ConnectionState().PeerCertificates
	if len(served) == 0 {
		return nil, fmt.Errorf("TLS handshake with %s: %w", address, ErrNoCertificate)
	}
	return served, nil
}

func checkLeaves(ctx context.Context, c Config) []Finding {
	configuration, problem := c.installed(ctx)
	if problem != nil {
		return []Finding{*problem}
	}
	var findings []Finding
	for _, d := range doors(configuration) {
		trusted := bundleOf(configuration, d)
		for _, address := range c.Addresses {
			findings = append(findings, c.checkLeaf(ctx, d, endpoint{address: address}, trusted))
		}
		if len(c.Addresses) > 0 {
			continue
		}
		if d.url != "" {
			findings = append(findings, notAPod(d.url))
			continue
		}
		endpoints, problem := c.endpoints(ctx, d)
		if problem != nil {
			findings = append(findings, *problem)
		}
		for _, e := range endpoints {
			if e.pod == "" {
				findings = append(findings, notAPod(e.address))
			} else {
				findings = append(findings, c.checkLeaf(ctx, d, e, trusted))
			}
		}
	}
	if len(findings) == 0 {
		return []Finding{{Unknown, "the webhook has no ready endpoint, so its certificate cannot be checked", "See the webhook-endpoints check."}}
	}
	return findings
}

// notAPod is for an address that the cluster names. From this machine, it may lead to something else.
func notAPod(address string) Finding {
	return Finding{Unknown, fmt.Sprintf("the webhook at %s is not a pod, so it cannot be reached through the API server", address),
		"If this machine can reach the webhook, pass its address with --webhook-address."}
}

// bundleOf gives what the API server trusts behind a door.
func bundleOf(w *admissionregistrationv1.ValidatingWebhookConfiguration, d door) []*x509.Certificate {
	for _, e := range w.Webhooks {
		single := &admissionregistrationv1.ValidatingWebhookConfiguration{Webhooks: []admissionregistrationv1.ValidatingWebhook{e}}
		if doors(single)[0] == d {
			return pemcerts.Parse(e.ClientConfig.CABundle)
		}
	}
	return nil
}

// checkLeaf connects to a pod only through the API server.
func (c Config) checkLeaf(ctx context.Context, d door, e endpoint, trusted []*x509.Certificate) Finding {
	served, err := read(ctx, c, func(ctx context.Context) (_ []*x509.Certificate, err error) {
		address := e.address
		if e.pod != "" {
			if address, err = c.Forward(ctx, d.namespace, e.pod, e.port); err != nil {
				return nil, err
			}
		}
		return c.Leaves.Leaf(ctx, address, d.serverName())
	})
	switch {
	case err == nil:
		return JudgeLeaf(served, trusted, e.address, d.serverName(), c.Now())
	case e.pod == "":
		return Finding{Unknown, fmt.Sprintf("the webhook at %s is unreachable from this machine: %v", e.address, err), "Check the value of --webhook-address."}
	}
	return Finding{Unknown, fmt.Sprintf("the port-forward to pod %s failed: %v", e.pod, err),
		fmt.Sprintf("Make sure that you may create pods/portforward in %s, and that the pod's Node is ready.", d.namespace)}
}

// JudgeLeaf verifies what is served at an address as the API server would.
func JudgeLeaf(served, trusted []*x509.Certificate, address, serverName string, now time.Time) Finding {
	roots, between := x509.NewCertPool(), x509.NewCertPool()
	for _, c := range trusted {
		roots.AddCert(c)
	}
	for _, c := range served[1:] {
		between.AddCert(c)
	}
	what := "the certificate served at " + address
	life := judgeLife(what, served[0], false, now)
	if life.State == Failed {
		return life
	}
	_, err := served[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, DNSName: serverName, CurrentTime: now})
	if err != nil {
		return Finding{Failed, fmt.Sprintf("%s is not trusted by the API server: %v", what, err),
			"See the certificate-authority check. The manager serves a new certificate within seconds after the CA is fixed."}
	}
	return life
}
