package access

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/base/pemcerts"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// credentials identify a user to etcd. The password is empty for a user that logs in with a certificate.
type credentials struct{ username, password string }

// suffixSeparator cannot be part of a name in the spec.
const suffixSeparator = "."

// specName returns the name in the spec that an etcd user was created for.
func specName(username string) v1alpha1.UserName {
	name, _, _ := strings.Cut(username, suffixSeparator)
	return v1alpha1.UserName(name)
}

// fillUser completes the data of a user's Secret, except for its certificate, and returns the common name for that.
//
// A certificate cannot be revoked, only its user can. A certificate that Quorate issues therefore names a user
// with a random suffix, which is never used again. An existing suffix stays when the Etcd moves to its
// own certificates, so that the applications keep working.
func fillUser(n render.Names, user v1alpha1.EtcdUser, data map[string][]byte) (commonName string) {
	data[v1alpha1.KeyEndpoint] = []byte(n.ServiceURL())
	username, hadPassword := string(data[v1alpha1.KeyUsername]), len(data[v1alpha1.KeyPassword]) > 0
	if user.Login == v1alpha1.LoginPassword {
		data[v1alpha1.KeyUsername] = []byte(user.Name)
		if !hadPassword {
			data[v1alpha1.KeyPassword] = []byte(rand.Text())
		}
		return ""
	}
	delete(data, v1alpha1.KeyPassword)
	isUsable := specName(username) == user.Name && !hadPassword
	switch issues := n.Settings().TLS != nil; {
	case issues && (!isUsable || username == string(user.Name) || len(data[corev1.TLSCertKey]) == 0):
		username = string(user.Name) + suffixSeparator + strings.ToLower(rand.Text()[:10])
	case !isUsable:
		username = string(user.Name)
	}
	data[v1alpha1.KeyUsername] = []byte(username)
	return username
}

func hostOf(endpoint []byte) string {
	u, err := url.Parse(string(endpoint))
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// recordUsers lists a user in the status before its Secret is written, because the controller cannot list Secrets.
func (r *Reconciler) recordUsers(ctx context.Context) error {
	status := r.Out.Status
	before := len(status.UserSecrets)
	for _, user := range r.State.Names.Users() {
		if !slices.Contains(status.UserSecrets, user.Name) {
			status.UserSecrets = append(status.UserSecrets, user.Name)
		}
	}
	if len(status.UserSecrets) == before {
		return nil
	}
	// The oldest entries are those of removed users whose Secrets could not be emptied.
	status.UserSecrets = status.UserSecrets[max(0, len(status.UserSecrets)-maxUserSecrets):]
	return r.Out.WriteStatus(ctx)
}

// maxUserSecrets is the most that status.userSecrets can hold.
const maxUserSecrets = 128

func (r *Reconciler) userCertificates() (out []certificate) {
	n := r.State.Names
	for _, user := range n.Users() {
		out = append(out, certificate{
			secret: n.UserSecret(user.Name), forClients: true,
			subject: func(data map[string][]byte) certs.Subject { return certs.Subject{CommonName: fillUser(n, user, data)} },
			written: func(data map[string][]byte) { r.rememberUser(user, data) },
		})
	}
	return out
}

func (r *Reconciler) rememberUser(user v1alpha1.EtcdUser, data map[string][]byte) {
	stored := credentials{string(data[v1alpha1.KeyUsername]), string(data[v1alpha1.KeyPassword])}
	if err := login.CheckPassword(stored.password); err != nil && user.Login == v1alpha1.LoginPassword {
		r.fail(fmt.Sprintf("Cannot use the password in Secret %s: %s. Correct it, or delete the Secret to get a new one.", r.State.Names.UserSecret(user.Name), err))
		return
	}
	if r.users == nil {
		r.users = map[v1alpha1.UserName]credentials{}
	}
	r.users[user.Name] = stored
}

// writeUsersWithoutCertificates is for an Etcd without spec.etcd.tls, whose CA the controller does not have.
func (r *Reconciler) writeUsersWithoutCertificates(ctx context.Context) error {
	n := r.State.Names
	for _, user := range n.Users() {
		current, err := r.read(ctx, n.UserSecret(user.Name))
		if err == nil {
			wanted := withData(current)
			fillUser(n, user, wanted.Data)
			r.copyCA(ctx, wanted.Data)
			if err = r.write(ctx, current, wanted, isOwnUser(r.State, current)); err == nil {
				r.rememberUser(user, wanted.Data)
			}
		}
		if err := r.tolerate(err); err != nil {
			return err
		}
	}
	return nil
}

// copyCA adds the CAs with which the controller verifies the members. Package observe reports an unreadable Secret.
func (r *Reconciler) copyCA(ctx context.Context, data map[string][]byte) {
	ref := r.Remote.ClientSecret()
	if ref.Name == "" {
		return
	}
	// Only certificates are copied, because people also keep private keys in such files.
	if secret, err := r.Remote.Secret(ctx, cmp.Or(ref.CA, ref.Name)); err == nil {
		if bundle, err := certutil.EncodeCertificates(pemcerts.Parse(secret.Data[corev1.ServiceAccountRootCAKey])...); err == nil && len(bundle) > 0 {
			data[corev1.ServiceAccountRootCAKey] = bundle
		}
	}
}

// emptyRemovedUsers makes sure that a user who returns gets new credentials. The controller cannot delete Secrets.
func (r *Reconciler) emptyRemovedUsers(ctx context.Context) (err error) {
	s := r.State
	r.Out.Status.UserSecrets = slices.DeleteFunc(r.Out.Status.UserSecrets, func(name v1alpha1.UserName) bool {
		if slices.ContainsFunc(s.Names.Users(), func(user v1alpha1.EtcdUser) bool { return user.Name == name }) {
			return false
		}
		current, failed := r.read(ctx, s.Names.UserSecret(name))
		if failed == nil && len(current.Data) > 0 && isControlled(s, current) {
			emptied := current.DeepCopy()
			emptied.Data = nil
			failed = client.IgnoreNotFound(r.write(ctx, current, emptied, true))
		}
		err = cmp.Or(err, failed)
		return failed == nil
	})
	return err
}
