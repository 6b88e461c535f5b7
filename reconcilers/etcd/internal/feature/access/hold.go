package access

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// ReportUnsafeSecrets reports and returns why the pods must not get the Secrets that the spec leads to. It
// returns nothing if they may, and an error if the API server does not tell.
func (r *Reconciler) ReportUnsafeSecrets(ctx context.Context) (problem string, err error) {
	if r.foreign { // WriteSecrets has reported it.
		problem = "Quorate changes nothing, because the members would mount a Secret that may belong to another Etcd."
		for _, f := range r.Out.Failures {
			if f.Code == v1alpha1.ErrWriteSecret {
				problem += " " + f.Message
			}
		}
		return problem, nil
	}
	if problem, err = r.checkIssuerChange(ctx); problem != "" {
		problem = "Quorate changes nothing, because the members could not restart with the new certificates one at a time. " +
			problem + " Correct the Secrets, or revert the spec."
		r.Out.FailFirst(v1alpha1.ErrReadTLS, conditions.Plain(problem))
		r.Out.AgainWithin(state.RequeueBlocked)
	}
	return problem, err
}

// checkIssuerChange says why the members cannot move between Quorate's certificates and the user's own, or is
// empty. It checks until the template has the new Secrets. Pods that are not ready count only if none is,
// so that a change which has broken the first pod can be reverted.
func (r *Reconciler) checkIssuerChange(ctx context.Context) (problem string, _ error) {
	s := r.State
	if s.Set == nil || !s.HasFormed() || len(trustChecks(s.Names, &s.Set.Spec.Template.Spec)) == 0 {
		return "", nil
	}
	anyReady := s.HasReadyPod()
	for i := range s.Pods {
		pod := &s.Pods[i]
		if anyReady && !conditions.IsPodReady(pod) {
			continue
		}
		for _, check := range trustChecks(s.Names, &pod.Spec) {
			switch problem, err := r.checkTrust(ctx, check, pod); {
			case state.IsAPIOutage(err):
				return "", err
			case err != nil:
				return conditions.Sentence(err), nil
			case problem != "":
				return problem, nil
			}
		}
	}
	return "", nil
}

// RecordTrustedManagedCAs sets status.trustedManagedCAs, by which admission decides whether an Etcd can return to Quorate's
// certificates. A CA's name proves nothing: after a move it is that of the earlier Etcd, and anybody's CA can have it.
func (r *Reconciler) RecordTrustedManagedCAs(ctx context.Context) error {
	n, status := r.State.Names, r.Out.Status
	var roles []string
	for _, ca := range []struct{ role, secret string }{{"client", n.ClientCASecret()}, {"peer", n.PeerCASecret()}} {
		loaded := observe.CAsOfRole(status.Trusted, ca.role)
		if loaded == "" {
			continue
		}
		secret, err := r.read(ctx, ca.secret)
		if err != nil {
			return fmt.Errorf("read Quorate's CAs: %w", err)
		}
		signer := certs.AuthorityOf(secret, r.State.Clock.Now()).Current
		if signer != nil && strings.Contains(loaded, observe.CAName(signer.Cert)) {
			roles = append(roles, ca.role)
		}
	}
	status.TrustedManagedCAs = roles
	return nil
}

// trustCheck says that the certificate of one Secret must be valid for the CAs of another.
type trustCheck struct {
	certificate, cas render.TLSSecret
	// byMember is set if the running member verifies the certificate, with the CAs that it loaded at its start.
	byMember bool
	// diagnose finds what else is wrong with a new certificate.
	diagnose func(*state.Observed, *tls.Config) string
}

// trustChecks lists who meets whom in a rolling update from a pod's Secrets to those of the spec.
func trustChecks(n render.Names, pod *corev1.PodSpec) (checks []trustCheck) {
	server, client, peer := render.TLSSecretsOf(pod)
	if newServer, newClient := render.ServerSecret(n), render.ClientSecret(n); render.ChangesIssuer(n, "server", server, newServer) {
		checks = append(checks, trustCheck{newServer, client, false, diagnose.ServerCertificate},
			trustCheck{certificate: server, cas: newClient}, trustCheck{certificate: newServer, cas: newClient})
		if n.Settings().ClientCertificates != v1alpha1.ClientCertificatesIgnored {
			checks = append(checks, trustCheck{newClient, server, true, nil}, trustCheck{certificate: newClient, cas: newServer}, trustCheck{certificate: client, cas: newServer})
		}
	}
	if newPeer := render.PeerSecret(n); render.ChangesIssuer(n, "peer", peer, newPeer) && n.PeerTLS().ListensWithTLS() {
		checks = append(checks, trustCheck{newPeer, peer, true, diagnose.PeerCertificate}, trustCheck{certificate: peer, cas: newPeer})
	}
	return checks
}

func (r *Reconciler) checkTrust(ctx context.Context, check trustCheck, pod *corev1.Pod) (problem string, _ error) {
	presented, err := r.Remote.ReadTLS(ctx, check.certificate)
	if err != nil {
		return "", err
	}
	verifier, err := r.Remote.ReadTLS(ctx, check.cas)
	if err != nil {
		return "", err
	}
	if check.diagnose != nil {
		if problem := check.diagnose(r.State, presented); problem != "" {
			return fmt.Sprintf("The certificate in Secret %s %s.", check.certificate.Name, problem), nil
		}
	}
	presented.RootCAs = verifier.RootCAs
	chains, err := diagnose.Verify(r.State, presented, x509.ExtKeyUsageAny)
	if err != nil {
		//nolint:nilerr // The problem explains the error.
		return fmt.Sprintf("The certificate in Secret %s is not valid for the CAs of Secret %s. "+
			"Issue the new certificates from the current CAs.", check.certificate.Name, check.cas.Name), nil
	}
	if check.byMember && !slices.ContainsFunc(chains, func(chain []*x509.Certificate) bool {
		return strings.Contains(pod.Annotations[render.TrustAnnotation], observe.CAName(chain[len(chain)-1]))
	}) {
		return fmt.Sprintf("Pod %s has not loaded the CA of the certificate in Secret %s.", pod.Name, check.certificate.Name), nil
	}
	return "", nil
}
