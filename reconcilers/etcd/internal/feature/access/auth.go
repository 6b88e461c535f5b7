package access

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// recheckInterval spaces out the requests that detect a change by hand. Each one is an entry in etcd's log.
const recheckInterval = 5 * time.Minute

// SyncAuthentication enables or disables authentication, and makes root and the users match their Secrets. It
// records nothing beforehand: the controller's own tokens work before and after each change.
func (r *Reconciler) SyncAuthentication(ctx context.Context) error {
	s, auth := r.State, r.State.Names.Settings().Auth
	if auth == nil {
		r.observeAuthentication(ctx)
		return nil
	}
	credentials, err := r.Remote.Credentials(ctx)
	if err != nil {
		return err
	}
	password := rootPassword{value: credentials.Password}
	if name := auth.RootPasswordSecretRef.Name; name != "" && !auth.Disabled {
		if err := login.CheckPassword(password.value); err != nil {
			r.fail(fmt.Sprintf("Cannot use the key %s of Secret %s as the root password: %s.", v1alpha1.KeyRootPassword, name, err))
			password = rootPassword{isUnusable: true}
		}
	}
	settings := fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%s %s %t %t %#v %#v %#v",
		s.Etcd.Status.ClusterID, s.TokenKeyHash, auth.Disabled, len(s.ForeignMembers()) > 0, password, s.Names.Users(), r.users)))
	isChecked := settings == r.Memory.authChecked && r.Out.Status.AuthenticationEnabled != auth.Disabled
	if s.View == nil || isChecked && s.Clock.Since(r.Memory.authCheckedAt) < recheckInterval {
		return nil
	}
	err = r.Remote.Authenticate(ctx, func(etcd remote.Authenticator) error {
		enabled, revision, err := etcd.AuthStatus(ctx)
		if err != nil {
			return err
		}
		r.Out.Status.AuthenticationEnabled = enabled
		if !isChecked || revision != r.Memory.authRevision || enabled == auth.Disabled {
			r.Memory.authChecked = ""
			if matches, err := r.applyAuth(ctx, etcd, cluster{enabled: enabled}, password); !matches {
				return err
			}
		}
		// After a change, this revision is an earlier one, so the next check reads everything once more.
		r.Memory.authChecked, r.Memory.authRevision, r.Memory.authCheckedAt = settings, revision, s.Clock.Now()
		return nil
	})
	if err != nil {
		r.fail("Cannot apply spec.etcd.auth: " + diagnose.CallFailure(err.Error()) + ". Quorate will retry.")
		return nil
	}
	if s.IsRejoining() && r.Remote.AwaitsAuth() { // The operation can complete now.
		r.Out.AgainWithin(state.RequeueImmediate)
	}
	r.Remote.SetAuthApplied()
	return nil
}

// observeAuthentication is for an Etcd without spec.etcd.auth. With spec.etcd.tls the controller logs in as root, so
// no failure shows that a snapshot or a person has enabled authentication.
func (r *Reconciler) observeAuthentication(ctx context.Context) {
	s, status := r.State, r.Out.Status
	hasIssuedTLS := s.Names.Settings().TLS != nil
	if !hasIssuedTLS && !status.AuthenticationEnabled { // Only a restore asks such a cluster.
		return
	}
	// A pending restore holds the changes, and needs a current answer.
	key := func() string {
		return fmt.Sprintf("%s %t %t", status.ClusterID, status.AuthenticationEnabled, r.Out.ChangesHeld)
	}
	if s.View == nil || key() == r.Memory.authChecked && s.Clock.Since(r.Memory.authCheckedAt) < recheckInterval {
		return
	}
	enabled, err := r.Remote.RequiresAuthentication(ctx)
	if err != nil {
		r.Out.Log.V(1).Info("cannot read whether authentication is enabled", "why", err.Error())
		return
	}
	if !enabled && status.AuthenticationEnabled {
		r.Out.Warn(v1alpha1.EventAuthentication, "etcd's authentication is no longer enabled, so any client that can connect can read and write every key.")
	}
	if enabled && !status.AuthenticationEnabled {
		r.Out.Warn(v1alpha1.EventAuthentication, fmt.Sprintf("etcd's authentication is enabled without spec.etcd.auth, "+
			"so the certificate in Secret %s gives no access to keys by itself. "+
			"If your applications have no other login, list them in spec.etcd.auth.users, and set spec.etcd.auth.rootPasswordSecretRef if root is to keep a password. "+
			"To turn authentication off, set spec.etcd.auth.disabled.", s.Names.ClientsSecret()))
	}
	status.AuthenticationEnabled = enabled
	r.Memory.authChecked, r.Memory.authCheckedAt = key(), s.Clock.Now()
}

func (r *Reconciler) applyAuth(ctx context.Context, etcd remote.Authenticator, is cluster, password rootPassword) (matches bool, err error) {
	s, disabled := r.State, r.State.Names.Settings().Auth.Disabled
	var steps []step
	var problem string
	switch {
	case !disabled:
		if steps, problem, err = r.plan(ctx, etcd, &is, password); err != nil {
			return false, err
		}
	case is.enabled:
		steps = []step{{"Disabled authentication.", []etcdclient.AuthChange{{Operation: etcdclient.DisableAuth}}}}
	}
	if problem != "" {
		r.fail(problem)
	}
	switch {
	case len(steps) == 0:
		return problem == "", nil
	case len(s.ForeignMembers()) > 0: // They would be locked out, and another Etcd would change it back.
		r.fail("The cluster's authentication differs from spec.etcd.auth. Quorate changes it only once the cluster has no members from outside this Etcd.")
		return false, nil
	case !disabled && slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return !render.CanLogIn(&p) }):
		r.Out.AwaitRolling("Waiting for all members to restart before applying spec.etcd.auth.")
		return false, nil
	}
	for _, step := range steps {
		for _, change := range step.changes {
			if err := etcd.ChangeAuth(ctx, change); err != nil {
				return false, err
			}
		}
		if step.event != "" {
			r.Out.Inform(v1alpha1.EventAuthentication, step.event)
		}
	}
	r.Out.Status.AuthenticationEnabled = !disabled
	if !disabled && !is.enabled {
		r.warnOfOpenUsers(ctx, etcd, is)
	}
	return problem == "", nil
}

// plan reads the users into is. problem is what no step can fix.
func (r *Reconciler) plan(ctx context.Context, etcd remote.Authenticator, is *cluster, password rootPassword) (steps []step, problem string, err error) {
	s := r.State
	if is.Accounts, err = etcd.Accounts(ctx); err != nil {
		return nil, "", err
	}
	passwords := map[string]string{login.User: password.value}
	for _, c := range r.users {
		if is.hasRole(login.Role(v1alpha1.LoginPassword, c.username)) {
			passwords[c.username] = c.password
		}
	}
	is.passwordMatches = map[string]bool{}
	for user, password := range passwords {
		if !is.enabled || password == "" {
			continue
		}
		is.passwordMatches[user], err = etcd.CheckPassword(ctx, user, password)
		if errors.Is(err, etcdclient.ErrNoPassword) {
			is.passwordMatches[user] = true // Setting it would change nothing.
			problem = fmt.Sprintf("The user %s was created without a password, and etcd cannot give it one. To let Quorate recreate root, set spec.etcd.auth.disabled "+
				"and unset it again; the cluster is open meanwhile. Delete any other such user.", user)
		} else if err != nil {
			return nil, "", err
		}
	}
	// The users of a shared cluster are its source's until the migration ends, and so is a root password that this Etcd does not name.
	isJoined := s.HasSource() && len(s.ForeignMembers()) > 0
	if !isJoined {
		var clashes []string
		if steps, clashes = planUsers(*is, s.Names.Users(), r.users); len(clashes) > 0 {
			problem = "These users of spec.etcd.auth.users already exist in etcd, and Quorate has not created them: " +
				strings.Join(clashes, ", ") + ". Delete them with etcdctl, or choose other names."
		}
	} else if users := usersWithOtherCredentials(*is, r.users); len(users) > 0 && s.Names.HasAdditionalPeerURLs() {
		problem = "These users have other credentials in the source, which stop working when the source members are removed: " + strings.Join(users, ", ") +
			". To keep those credentials, replace the users' Secrets with copies of the source's."
	}
	// Enabling comes last, so that applications that already have their credentials see no error.
	if root := planRoot(*is, password, s.TokenKeyHash); len(root.changes) > 0 && (!isJoined || !is.enabled || password.value != "") {
		steps = append(steps, root)
	}
	return steps, problem, nil
}

// warnOfOpenUsers reads the users again, because anybody could add one until the last moment.
func (r *Reconciler) warnOfOpenUsers(ctx context.Context, etcd remote.Authenticator, is cluster) {
	if now, err := etcd.Accounts(ctx); err == nil {
		is.Accounts = now
	}
	if users := is.foreignUsers(); len(users) > 0 {
		r.Out.Warn(v1alpha1.EventAuthentication, diagnose.OpenUsers(login.ListUsers(users)))
	}
}

func (r *Reconciler) fail(text string) {
	r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrAuthentication, text)
}
