package access

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/login"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// recheckInterval spaces out the logins that detect a change by hand. Each one costs etcd a password hash.
const recheckInterval = 5 * time.Minute

// change is what makes a cluster match spec.etcd.auth. Its value is the text of its event.
type change string

const (
	noChange       change = ""
	enable         change = "Enabled authentication."
	changePassword change = "Changed the password of root."
	disable        change = "Disabled authentication."
)

func nextChange(auth *v1alpha1.Auth, is etcdclient.AuthState) change {
	switch {
	case auth.Disabled && is.Enabled:
		return disable
	case auth.Disabled, is.PasswordMatches:
		return noChange
	case is.Enabled:
		return changePassword
	}
	return enable
}

// SyncAuthentication enables or disables authentication, and sets the root password. It records nothing
// beforehand: the controller's own tokens work before and after each change.
func (r *Reconciler) SyncAuthentication(ctx context.Context) error {
	s, auth := r.State, r.State.Names.Settings().Auth
	if auth == nil {
		r.Out.Status.AuthenticationEnabled = false
		return nil
	}
	credentials, err := r.Remote.Credentials(ctx)
	if err != nil {
		return err
	}
	if err := login.CheckPassword(credentials.Password); err != nil && !auth.Disabled {
		r.fail(fmt.Sprintf("Cannot use the key %s of Secret %s as the root password: %s.", v1alpha1.KeyRootPassword, auth.RootPasswordSecretRef.Name, err))
		return nil
	}
	checked := fmt.Sprintf("%s %t %x", s.Etcd.Status.ClusterID, auth.Disabled, sha256.Sum256([]byte(credentials.Password)))
	isRecorded := r.Out.Status.AuthenticationEnabled != auth.Disabled
	if s.View == nil || isRecorded && checked == s.Memory.AuthChecked && s.Clock.Since(s.Memory.AuthCheckedAt) < recheckInterval {
		return nil
	}
	matches := false
	err = r.Remote.Authenticate(ctx, func(etcd remote.Authenticator) (err error) {
		matches, err = r.applyAuth(ctx, etcd, auth, credentials.Password)
		return err
	})
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		r.fail("Cannot apply spec.etcd.auth: " + diagnose.CallFailure(err.Error()) + ". Quorate will retry.")
	} else if matches {
		s.Memory.AuthChecked, s.Memory.AuthCheckedAt = checked, s.Clock.Now()
	}
	return nil
}

func (r *Reconciler) applyAuth(ctx context.Context, etcd remote.Authenticator, auth *v1alpha1.Auth, password string) (matches bool, _ error) {
	s := r.State
	is, err := etcd.CheckAuth(ctx, password)
	if err != nil {
		return false, err
	}
	r.Out.Status.AuthenticationEnabled = is.Enabled
	next := nextChange(auth, is)
	switch {
	case next == noChange:
		return true, nil
	case len(s.ForeignMembers()) > 0: // They would be locked out, and another Etcd would change it back.
		r.fail("The cluster's authentication differs from spec.etcd.auth. Quorate changes it only once the cluster has no members from outside this Etcd.")
		return false, nil
	case next == disable:
		err = etcd.DisableAuth(ctx)
	case slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return !render.CanLogIn(&p) }):
		r.Out.Rolling = true
		r.Out.Await("Waiting for all members to restart before applying spec.etcd.auth.")
		return false, nil
	default:
		err = etcd.EnableAuth(ctx, password)
	}
	if err != nil {
		return false, err
	}
	r.Out.Status.AuthenticationEnabled = !auth.Disabled
	r.Out.Inform(v1alpha1.EventAuthentication, string(next))
	return true, nil
}

func (r *Reconciler) fail(text string) {
	r.Out.Fail(v1alpha1.ErrAuthentication, text)
	r.Out.AgainWithin(state.RequeueBlocked)
}
