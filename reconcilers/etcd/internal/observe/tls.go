package observe

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/conditions"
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
		secret := &corev1.Secret{}
		if err := o.Live.Get(ctx, s.Names.Key(cmp.Or(role.ref.CA, role.ref.Name)), secret); client.IgnoreNotFound(err) != nil {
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

// maxNamedCAs is how many CAs of one bundle are listed by name.
const maxNamedCAs = 5

// caNames names the certificates of a bundle, regardless of their order and of line endings.
func caNames(bundle []byte) string {
	var names []string
	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			names = append(names, fmt.Sprintf("%.64s (%.4x)", cert.Subject.CommonName, sha256.Sum256(cert.Raw)))
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > maxNamedCAs {
		return fmt.Sprintf("%d authorities (%.4x)", len(names), sha256.Sum256([]byte(strings.Join(names, ""))))
	}
	return strings.Join(names, ", ")
}

// CheckCertificates reports unusable TLS Secrets while any member is unhealthy or has not started.
// A pod's status does not mention a missing Secret, and only etcd's log mentions a rejected certificate.
func (o *Observer) CheckCertificates(ctx context.Context) error {
	s := o.State
	if s.Replicas() == 0 || diagnose.IsDecommissioned(s) || s.View != nil && len(diagnose.UnhealthyMembers(s)) == 0 {
		return nil
	}
	o.readCertificates(ctx)
	for _, text := range s.CertificateProblems {
		o.Out.Fail(v1alpha1.ErrReadTLS, text)
		o.Out.AgainWithin(state.RequeueWaiting)
	}
	return nil
}

// readCertificates sets CertificateProblems, once in a reconcile.
func (o *Observer) readCertificates(ctx context.Context) {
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
		if config, err := o.Remote.ReadTLS(ctx, ref); err != nil {
			unreadable = append(unreadable, conditions.Sentence(err))
		} else if problem := problemOf(s, config); problem != "" {
			rejected = append(rejected, fmt.Sprintf("The certificate in Secret %s (%s) %s.", ref.Name, ref.Field, problem))
		}
	}
	check(render.ServerSecret(s.Names), diagnose.ServerCertificate)
	check(render.ClientSecret(s.Names), diagnose.ExpiredCertificate) // Its ca.crt need not be its own CA.
	check(render.PeerSecret(s.Names), diagnose.PeerCertificate)
	s.CertificateProblems = slices.Concat(unreadable, rejected)
}
