package observe

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/pemcerts"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// ReadTrustedCAs reads which CAs the members are to trust. While a Secret has none, the pod
// template keeps its current value, so that no pod restarts.
func (o *Observer) ReadTrustedCAs(ctx context.Context) error {
	s := o.State
	var parts []string
	for _, role := range []struct {
		name string
		ref  render.TLSSecret
	}{{"client", render.ServerSecret(s.Names)}, {"peer", render.PeerSecret(s.Names)}} {
		if role.ref.Name == "" {
			continue
		}
		secret, err := o.Remote.Secret(ctx, cmp.Or(role.ref.CA, role.ref.Name))
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("read the CAs: %w", err)
		}
		names := caNames(secret.Data[corev1.ServiceAccountRootCAKey])
		if names == "" {
			if s.Set != nil {
				s.TrustedCAs = s.Set.Spec.Template.Annotations[render.TrustAnnotation]
			}
			return nil
		}
		parts = append(parts, role.name+": "+names)
	}
	s.TrustedCAs = strings.Join(parts, "; ")
	return nil
}

// CAsOfRole returns the part of status.trusted that lists the CAs for "client" or "peer".
func CAsOfRole(trusted, role string) string {
	for part := range strings.SplitSeq(trusted, "; ") {
		if names, ok := strings.CutPrefix(part, role+": "); ok {
			return names
		}
	}
	return ""
}

// SetTokenKeyHash records which token key the pods are to get.
func (o *Observer) SetTokenKeyHash(hash string) { o.State.TokenKeyHash = hash }

// maxNamedCAs is how many CAs of one bundle are listed by name.
const maxNamedCAs = 5

// CAName is how status.trusted lists a CA.
func CAName(cert *x509.Certificate) string {
	return fmt.Sprintf("%.64s (%.4x)", cert.Subject.CommonName, sha256.Sum256(cert.Raw))
}

// caNames names the certificates of a bundle, regardless of their order and of line endings.
func caNames(bundle []byte) string {
	var names []string
	for _, cert := range pemcerts.Parse(bundle) {
		names = append(names, CAName(cert))
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > maxNamedCAs {
		return fmt.Sprintf("%d authorities (%.4x)", len(names), sha256.Sum256([]byte(strings.Join(names, ""))))
	}
	return strings.Join(names, ", ")
}

// expiryReminder is the time between two events about a certificate that expires soon.
const expiryReminder = 24 * time.Hour

// CheckCertificates warns of certificates that expire soon. It reports unusable TLS Secrets while any
// member is unhealthy or has not started: a pod's status does not mention a missing Secret, and only
// etcd's log mentions a rejected certificate.
func (o *Observer) CheckCertificates(ctx context.Context) error {
	s := o.State
	if s.Replicas() == 0 || diagnose.IsDecommissioned(s) {
		o.Out.Metrics.ObserveCertificates(s.Etcd, time.Time{}, 0)
		return nil
	}
	o.ReadCertificates(ctx)
	warnings, first := diagnose.ExpiringCertificates(s)
	o.Out.Metrics.ObserveCertificates(s.Etcd, first, len(warnings))
	if len(warnings) > 0 && s.Clock.Since(o.Memory.expiryWarnedAt) >= expiryReminder {
		o.Memory.expiryWarnedAt = s.Clock.Now()
		o.Out.Warn(v1alpha1.EventCertificateExpiring, strings.Join(warnings, " ")+" Renew it. Members and clients cannot connect with an expired certificate.")
	}
	if s.View != nil && len(diagnose.UnhealthyMembers(s)) == 0 {
		return nil
	}
	for _, text := range s.CertificateProblems {
		o.Out.FailAndRetry(state.RequeueWaiting, v1alpha1.ErrReadTLS, text)
	}
	return nil
}

// ReadCertificates sets Certificates, CertificateProblems and PeerCA, once in a reconcile.
func (o *Observer) ReadCertificates(ctx context.Context) {
	if o.certificatesRead {
		return
	}
	o.certificatesRead = true
	s := o.State
	var unreadable, rejected []string
	check := func(ref render.TLSSecret, problemOf func(*state.Observed, *tls.Config) string) {
		if ref.Name == "" {
			return
		}
		config, err := o.Remote.ReadTLS(ctx, ref)
		if err != nil {
			if !o.Out.IsCausedByUnwrittenSecret(err) {
				unreadable = append(unreadable, conditions.Sentence(err))
			}
			return
		}
		if problem := problemOf(s, config); problem != "" {
			rejected = append(rejected, fmt.Sprintf("The certificate in Secret %s (%s) %s.", ref.Name, ref.Field, problem))
		}
		chain := diagnose.Chain(s, config)
		s.Certificates = append(s.Certificates, state.Certificate{Secret: ref, Chain: chain})
		if ref == render.PeerSecret(s.Names) {
			s.PeerCA = CAName(chain[len(chain)-1])
		}
	}
	check(render.ServerSecret(s.Names), diagnose.ServerCertificate)
	check(render.ClientSecret(s.Names), diagnose.ExpiredCertificate) // Its ca.crt need not be its own CA.
	check(render.PeerSecret(s.Names), diagnose.PeerCertificate)
	s.CertificateProblems = slices.Concat(unreadable, rejected)
}
