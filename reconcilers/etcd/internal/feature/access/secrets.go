// Package access controls who can reach an Etcd's data: it issues the certificates of spec.etcd.tls, and
// puts spec.etcd.auth into effect.
package access

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const defaultOverlapSeconds = 24 * 60 * 60

// Memory identifies the cluster and the settings that were found to match at authCheckedAt, when etcd's
// users and roles had the revision authRevision.
type Memory struct {
	authChecked   string
	authRevision  uint64
	authCheckedAt time.Time
}

// Reconciler has the access steps for one reconcile.
type Reconciler struct {
	State   *state.Observed
	Out     *state.Outcome
	Memory  *Memory
	Observe *observe.Observer
	Remote  *remote.Client
	Client  apply.Client

	// users has the credentials that WriteSecrets has stored, by the user's name in the spec.
	users map[v1alpha1.UserName]credentials
	// foreign is set if a Secret that the pods would mount belongs to another Etcd.
	foreign bool
	// heldRotations describes each CA whose rotation waits.
	heldRotations []string
}

// WriteSecrets creates and renews the Secrets of the pods and of the users. A failure stops no later step.
func (r *Reconciler) WriteSecrets(ctx context.Context) error {
	n := r.State.Names
	if err := r.recordUsers(ctx); err != nil {
		return err
	}
	var errs []error
	if n.Settings().Auth != nil {
		errs = append(errs, r.writeTokenKey(ctx))
	}
	if n.Settings().TLS != nil {
		errs = append(errs, r.writeCertificates(ctx, n.ClientCASecret(), append(clientCertificates(n), r.userCertificates()...)))
	} else {
		errs = append(errs, r.writeUsersWithoutCertificates(ctx))
	}
	// Peers have their own CA. With a client's certificate, the peer port would bypass authentication.
	if render.HasManagedPeerTLS(n) {
		peers := certificate{secret: render.PeerSecret(n).Name, subject: fixed(withAdditionalHosts(n, certs.Subject{DNSNames: memberNames(n)}))}
		errs = append(errs, r.writeCertificates(ctx, n.PeerCASecret(), []certificate{peers}))
	}
	r.reportHeldRotations()
	r.Out.SecretMissing = cmp.Or(errs...) != nil
	r.foreign = errors.Is(errors.Join(errs...), errForeign)
	if err := r.tolerate(cmp.Or(append(errs, r.emptyRemovedUsers(ctx))...)); err != nil {
		return err
	}
	return r.recordInitialAuthentication(ctx)
}

// recordInitialAuthentication makes admission keep spec.etcd.auth before the first member starts. That member's
// WAL enables authentication, so a later member without it would have a conflicting log, and no key.
func (r *Reconciler) recordInitialAuthentication(ctx context.Context) error {
	s, status := r.State, r.Out.Status
	if s.TokenKeyHash == "" || s.HasFormed() || s.HasSource() || s.Names.Settings().RestoreFrom != nil || status.AuthenticationEnabled {
		return nil
	}
	status.AuthenticationEnabled = true
	return r.Out.WriteStatus(ctx)
}

// tolerate reports a Secret that cannot be written. It returns a conflict, because the Secret was read too early then.
func (r *Reconciler) tolerate(err error) error {
	switch {
	case err == nil, apierrors.IsConflict(err):
		return err
	case apierrors.IsForbidden(err):
		err = fmt.Errorf("%w; Quorate's certificates, which are the default, and spec.etcd.auth need the chart value manageSecrets. "+
			"Without it, set spec.etcd.clientTLS and peerTLS to your own certificates, or create an open Etcd with spec.etcd.insecure", err)
	}
	r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrWriteSecret, "Cannot write "+conditions.OneLine(err)+".")
	return nil
}

// writeTokenKey leaves a key that somebody else has stored, for a manager that may not write Secrets.
func (r *Reconciler) writeTokenKey(ctx context.Context) error {
	s := r.State
	if s.Set != nil { // Without a key, no pod should restart.
		r.Observe.SetTokenKeyHash(s.Set.Spec.Template.Annotations[render.TokenKeyAnnotation])
	}
	current, err := r.read(ctx, s.Names.TokenKeySecret())
	if err != nil {
		return err
	}
	wanted := current.DeepCopy()
	// Unlike a certificate, a key does not show which Etcd it was made for.
	metav1.SetMetaDataAnnotation(&wanted.ObjectMeta, v1alpha1.AnnotationAdoptSecret, s.Etcd.Namespace)
	if len(current.Data[login.TokenKeyFile]) == 0 {
		wanted.Data = map[string][]byte{login.TokenKeyFile: []byte(rand.Text() + rand.Text())}
	}
	if current.Type == v1alpha1.SecretType || len(current.Data[login.TokenKeyFile]) == 0 {
		if err := r.write(ctx, current, wanted, isOwnTokenKey(s, current)); err != nil {
			return err
		}
	}
	r.Observe.SetTokenKeyHash(hashOfKey(wanted))
	return nil
}

func hashOfKey(secret *corev1.Secret) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(secret.Data[login.TokenKeyFile]))
}

// certificate is one that the controller issues into a Secret.
type certificate struct {
	secret string
	// subject may add to the Secret's data.
	subject func(data map[string][]byte) certs.Subject
	// forClients is set if no pod mounts the Secret, so that a failure to write it holds nothing up.
	forClients bool
	// written, if it is set, is called with the data once that is stored.
	written func(data map[string][]byte)
}

func fixed(subject certs.Subject) func(map[string][]byte) certs.Subject {
	return func(map[string][]byte) certs.Subject { return subject }
}

// clientCertificates gives only the controller's certificate a common name. etcd takes that for the name of
// a user, and its HTTP gateway rejects certificates that have one.
func clientCertificates(n render.Names) []certificate {
	return []certificate{
		{secret: render.ServerSecret(n).Name, subject: fixed(serverSubject(n))},
		{secret: render.ClientSecret(n).Name, subject: fixed(certs.Subject{CommonName: login.User})},
		{secret: n.ClientsSecret(), subject: fixed(certs.Subject{}), forClients: true},
	}
}

// serverSubject also takes an address in dnsNames for an address, because no client accepts it as a DNS name.
func serverSubject(n render.Names) certs.Subject {
	service, settings := n.ClientService(), n.Settings().TLS
	subject := certs.Subject{DNSNames: append(memberNames(n), service, service+"."+n.Etcd.Namespace, n.ServiceHost(), n.ServiceHost()+"."+clusterDomain(), "localhost")}
	for i, name := range append(render.Strings(settings.DNSNames), render.Strings(settings.IPAddresses)...) {
		if ip := net.ParseIP(name); ip != nil {
			subject.IPAddresses = append(subject.IPAddresses, ip)
		} else if i < len(settings.DNSNames) {
			subject.DNSNames = append(subject.DNSNames, name)
		}
	}
	return withAdditionalHosts(n, subject) // The same load balancers lead a joining Etcd to the client port.
}

func withAdditionalHosts(n render.Names, subject certs.Subject) certs.Subject {
	for _, host := range n.AdditionalHosts() {
		if ip := net.ParseIP(host); ip != nil {
			subject.IPAddresses = append(subject.IPAddresses, ip)
		} else {
			subject.DNSNames = append(subject.DNSNames, host)
		}
	}
	return subject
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
// The first certificate is the one that the members present.
func (r *Reconciler) writeCertificates(ctx context.Context, caSecret string, wanted []certificate) error {
	s := r.State
	overlap := cmp.Or(ptr.Deref(render.ManagedTLS(s.Names), v1alpha1.ManagedTLS{}).OverlapSeconds, defaultOverlapSeconds)
	issuer := certs.Issuer{
		Name: caSecret, Now: s.Clock.Now(), Overlap: time.Duration(overlap) * time.Second,
		IsLoaded: func(ca *x509.Certificate) bool { return strings.Contains(s.Etcd.Status.Trusted, observe.CAName(ca)) },
		IsShared: sharesCAs(s),
	}
	stored, err := r.read(ctx, caSecret)
	secrets := make([]*corev1.Secret, len(wanted))
	for i := 0; i < len(wanted) && err == nil; i++ {
		secrets[i], err = r.read(ctx, wanted[i].secret)
	}
	if err != nil {
		return err
	}
	ownsCA, owns := ownCertificates(s, stored, secrets)
	var issued []map[string][]byte
	for i, secret := range secrets {
		if owns[i] && secret.Type == v1alpha1.SecretType && len(secret.Data[corev1.TLSCertKey]) > 0 {
			issued = append(issued, secret.Data)
		}
	}
	unchanged := certs.AuthorityOf(stored, issuer.Now)
	authority, step, err := issuer.Advance(unchanged, issued)
	if err == nil {
		err = r.write(ctx, stored, authority.Write(stored), ownsCA)
	}
	if errors.Is(err, errOtherController) && unchanged.Current != nil {
		// The certificates must not expire because their CA cannot be rotated.
		authority, step, err = unchanged, certs.Rest, r.tolerate(err)
	}
	if err == nil && issuer.HoldsRotation(authority) {
		r.heldRotations = append(r.heldRotations, describeHeldRotation(caSecret, authority, secrets[0].Data[corev1.TLSCertKey]))
	}
	if text := rotationEvents[step]; text != "" && err == nil {
		r.Out.Inform(v1alpha1.EventCARotation, fmt.Sprintf(text, caSecret))
	}
	for i := 0; i < len(wanted) && err == nil; i++ {
		renewed := withData(secrets[i])
		if renewed.Data, err = issuer.Renew(authority, wanted[i].subject(renewed.Data), renewed.Data); err == nil {
			err = r.write(ctx, secrets[i], renewed, owns[i])
		}
		if err == nil && wanted[i].written != nil {
			wanted[i].written(renewed.Data)
		} else if wanted[i].forClients {
			err = r.tolerate(err)
		}
	}
	return err
}

// withData returns a copy whose Data is not nil.
func withData(secret *corev1.Secret) *corev1.Secret {
	out := secret.DeepCopy()
	if out.Data == nil {
		out.Data = map[string][]byte{}
	}
	return out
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

var (
	errOtherType = errors.New("it exists and is not of type " + v1alpha1.SecretType + "; rename or delete it")
	errForeign   = errors.New("it exists and may be a copy from another Etcd")
	// errOtherController is for a Secret that the Etcd can go on using as it is.
	errOtherController = errors.New("its data has to change, but another object controls it")
)

// write also adopts the Secret of an earlier Etcd with this name, so that its clients keep working.
// wanted is a changed copy of current.
func (r *Reconciler) write(ctx context.Context, current, wanted *corev1.Secret, isOwn bool) (err error) {
	switch owner := otherController(r.State, current); {
	case current.Type != v1alpha1.SecretType:
		err = errOtherType
	case !isOwn:
		err = fmt.Errorf("%w; %s", errForeign, foreignRemedy(r.State, owner))
	case owner != nil && !maps.EqualFunc(current.Data, wanted.Data, bytes.Equal):
		release := shell.Command("kubectl", "delete", "-n", current.Namespace, strings.ToLower(owner.Kind)+"/"+owner.Name, "--cascade=orphan")
		err = fmt.Errorf("%w: %s %s. Deleting or pruning that object would delete the Secret too, so release the Secret first (%s)",
			errOtherController, owner.Kind, owner.Name, release)
	case owner != nil:
	case current.ResourceVersion == "":
		err = r.Client.Create(ctx, wanted)
	case !isControlled(r.State, current):
		err = r.adopt(ctx, current, wanted)
	case !maps.EqualFunc(current.Data, wanted.Data, bytes.Equal) || !maps.Equal(current.Annotations, wanted.Annotations):
		err = r.Client.Patch(ctx, wanted, cycle.Unchanged(current))
	}
	if err != nil {
		return fmt.Errorf("Secret %s: %w", wanted.Name, err) //nolint:staticcheck // Secret is a kind.
	}
	r.Remote.Remember(wanted)
	return nil
}

// foreignRemedy says how to resolve errForeign for a Secret with this controller, which may be nil.
func foreignRemedy(s *state.Observed, owner *metav1.OwnerReference) string {
	annotation := v1alpha1.AnnotationAdoptSecret + "=" + s.Etcd.Namespace
	switch {
	case owner == nil:
		return "rename or delete the Secret, or annotate it with " + annotation + " to let this Etcd take it over"
	case isEtcd(owner):
		return "Etcd " + owner.Name + " controls it, so rename this Etcd"
	}
	return fmt.Sprintf("if this Etcd should use it, have %s %s annotate the Secret with %s", owner.Kind, owner.Name, annotation)
}

// adopt leaves the owners as they are if changing them is forbidden, as on OpenShift, where that needs the permission
// to delete Secrets. A Secret that a deleted Etcd still controls is of no use then, because Kubernetes is about to delete it.
func (r *Reconciler) adopt(ctx context.Context, current, wanted *corev1.Secret) error {
	if err := apply.CheckNotDeleted(ctx, r.Remote.Live, r.State.Etcd); err != nil {
		return err
	}
	wanted.OwnerReferences = r.State.Names.Meta("").OwnerReferences
	err := r.Client.Patch(ctx, wanted, cycle.Unchanged(current))
	if !apierrors.IsForbidden(err) || metav1.GetControllerOfNoCopy(current) != nil {
		return err
	}
	wanted.OwnerReferences = current.OwnerReferences
	metav1.SetMetaDataAnnotation(&wanted.ObjectMeta, annotationOwnerUID, string(r.State.Etcd.UID))
	return r.Client.Patch(ctx, wanted, cycle.Unchanged(current))
}
