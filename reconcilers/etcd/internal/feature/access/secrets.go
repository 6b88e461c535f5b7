// Package access controls who can reach an Etcd's data: it issues the certificates of spec.etcd.tls, and
// puts spec.etcd.auth into effect.
package access

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/internal/dial"
	"github.com/quorate/quorate/internal/login"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const defaultOverlapSeconds = 24 * 60 * 60

// Reconciler has the access steps for one reconcile.
type Reconciler struct {
	State  *state.Observed
	Out    *state.Outcome
	Remote *remote.Client
	Client apply.Client
}

// WriteSecrets creates and renews the Secrets that the pods mount. A failure stops no later step.
func (r *Reconciler) WriteSecrets(ctx context.Context) error {
	n := r.State.Names
	var errs []error
	if n.Settings().Auth != nil {
		errs = append(errs, r.writeTokenKey(ctx))
	}
	if n.Settings().TLS != nil {
		errs = append(errs, r.writeCertificates(ctx, n.ClientCASecret(), clientCertificates(n)))
	}
	// Peers have their own CA. With a client's certificate, the peer port would bypass authentication.
	if n.HasManagedPeerTLS() {
		errs = append(errs, r.writeCertificates(ctx, n.PeerCASecret(), []certificate{{render.PeerSecret(n).Name, certs.Subject{DNSNames: memberNames(n)}}}))
	}
	err := cmp.Or(errs...)
	switch {
	case err == nil, apierrors.IsConflict(err):
		return err
	case apierrors.IsForbidden(err):
		err = fmt.Errorf("%w; spec.etcd.tls and spec.etcd.auth need the chart value manageSecrets", err)
	}
	r.Out.SecretMissing = true
	r.Out.Fail(v1alpha1.ErrWriteSecret, "Cannot write "+conditions.OneLine(err)+".")
	r.Out.AgainWithin(state.RequeueBlocked)
	return nil
}

// writeTokenKey leaves a key that somebody else has stored, for a manager that may not write Secrets.
func (r *Reconciler) writeTokenKey(ctx context.Context) error {
	current, err := r.read(ctx, r.State.Names.TokenKeySecret())
	if err != nil {
		return err
	}
	wanted := current.DeepCopy()
	if len(current.Data[login.TokenKeyFile]) == 0 {
		wanted.Data = map[string][]byte{login.TokenKeyFile: []byte(rand.Text() + rand.Text())}
	} else if current.Type != v1alpha1.SecretType {
		return nil
	}
	return r.write(ctx, current, wanted)
}

// certificate is one that the controller issues into a Secret.
type certificate struct {
	secret  string
	subject certs.Subject
}

// clientCertificates gives only the controller's certificate a common name. etcd takes that for the name of
// a user, and its HTTP gateway rejects certificates that have one.
func clientCertificates(n render.Names) []certificate {
	service, namespace := n.ClientService(), n.Etcd.Namespace
	names := append(memberNames(n), service, service+"."+namespace, n.ServiceHost(), n.ServiceHost()+"."+clusterDomain(), "localhost")
	return []certificate{
		{render.ServerSecret(n).Name, certs.Subject{DNSNames: append(names, render.Strings(n.Settings().TLS.DNSNames)...)}},
		{render.ClientSecret(n).Name, certs.Subject{CommonName: login.User}},
		{n.ClientsSecret(), certs.Subject{}},
	}
}

// memberNames includes the headless Service, by which etcd accepts a peer even if the cluster domain is wrong.
func memberNames(n render.Names) []string {
	return []string{n.Host("*"), n.Host("*") + "." + clusterDomain(), strings.TrimPrefix(n.Host("*"), "*.")}
}

func clusterDomain() string { return cmp.Or(dial.ClusterDomain(), "cluster.local") }

var rotationEvents = map[certs.Step]string{
	certs.Stage:   "Added a new CA to Secret %s. The members restart to load it, and clients must load the new ca.crt.",
	certs.Promote: "The new CA in Secret %s now signs the certificates. Clients must load their new certificates.",
	certs.Retire:  "Removed the previous CA from Secret %s. The members restart and then reject its certificates.",
}

// writeCertificates stores the CA first, so that a reconcile that ends anywhere leaves no certificate without it.
func (r *Reconciler) writeCertificates(ctx context.Context, caSecret string, wanted []certificate) error {
	s := r.State
	issuer := certs.Issuer{
		Name: caSecret, Now: s.Clock.Now(), Overlap: time.Duration(cmp.Or(s.Names.Settings().TLS.OverlapSeconds, defaultOverlapSeconds)) * time.Second,
		IsLoaded: func(ca *x509.Certificate) bool { return strings.Contains(s.Etcd.Status.Trusted, observe.CAName(ca)) },
	}
	stored, err := r.read(ctx, caSecret)
	secrets, issued := make([]*corev1.Secret, len(wanted)), make([]map[string][]byte, len(wanted))
	for i := 0; i < len(wanted) && err == nil; i++ {
		if secrets[i], err = r.read(ctx, wanted[i].secret); err == nil && secrets[i].Type == v1alpha1.SecretType {
			issued[i] = secrets[i].Data
		}
	}
	if err != nil {
		return err
	}
	authority, step, err := issuer.Advance(certs.AuthorityOf(stored, issuer.Now), issued)
	if err == nil {
		err = r.write(ctx, stored, authority.Write(stored))
	}
	if text := rotationEvents[step]; text != "" && err == nil {
		r.Out.Inform(v1alpha1.EventCARotation, fmt.Sprintf(text, caSecret))
	}
	for i := 0; i < len(wanted) && err == nil; i++ {
		renewed := secrets[i].DeepCopy()
		if renewed.Data, err = issuer.Renew(authority, wanted[i].subject, issued[i]); err == nil {
			err = r.write(ctx, secrets[i], renewed)
		}
	}
	return err
}

// read returns a Secret without a resource version if there is none.
func (r *Reconciler) read(ctx context.Context, name string) (*corev1.Secret, error) {
	secret, err := r.Remote.Secret(ctx, name)
	if apierrors.IsNotFound(err) {
		return &corev1.Secret{ObjectMeta: r.State.Names.Meta(name), Type: v1alpha1.SecretType}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("Secret %s: %w", name, err) //nolint:staticcheck // Secret is a kind.
	}
	return secret, nil
}

var errOtherType = errors.New("it exists and is not of type " + v1alpha1.SecretType + "; rename or delete it")

// write also adopts the Secret of an earlier Etcd with this name, so that its clients keep working.
func (r *Reconciler) write(ctx context.Context, current, wanted *corev1.Secret) (err error) {
	wanted.OwnerReferences = r.State.Names.Meta("").OwnerReferences
	switch {
	case current.Type != v1alpha1.SecretType:
		err = errOtherType
	case current.ResourceVersion == "":
		err = r.Client.Create(ctx, wanted)
	case !r.State.Owns(current) || !maps.EqualFunc(current.Data, wanted.Data, bytes.Equal) || !maps.Equal(current.Annotations, wanted.Annotations):
		err = r.Client.Patch(ctx, wanted, cycle.Unchanged(current))
	}
	if err != nil {
		return fmt.Errorf("Secret %s: %w", wanted.Name, err) //nolint:staticcheck // Secret is a kind.
	}
	r.Remote.Remember(wanted)
	return nil
}
