package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// ErrTLS marks a TLS Secret that cannot be used.
var ErrTLS = errors.New("TLS Secret is unusable")

// access has the credentials for a connection to etcd. Either may be nil.
type access struct {
	TLS   *tls.Config
	Login *login.Credentials
}

// Memory is kept from one reconcile to the next.
type Memory struct {
	// access is how a shared cluster was last reached. A GitOps tool deletes the Secrets together with the
	// Etcd, whose members have yet to be removed then.
	access *access
	// reportTLS is the same for the agents.
	reportTLS *tls.Config
	// authAppliedTo is the cluster to which spec.etcd.auth was last applied.
	authAppliedTo v1alpha1.HexID
}

// SetAuthApplied records that the current cluster has as much of spec.etcd.auth as the controller can give it.
func (c *Client) SetAuthApplied() { c.Memory.authAppliedTo = c.State.Etcd.Status.ClusterID }

// AwaitsAuth reports whether spec.etcd.auth has yet to be applied to the current cluster.
func (c *Client) AwaitsAuth() bool {
	return c.State.Names.Settings().Auth != nil && c.Memory.authAppliedTo != c.State.Etcd.Status.ClusterID
}

// access reads the credentials. A deleted Etcd falls back to those that RememberAccess has kept.
func (c *Client) access(ctx context.Context) (current access, err error) {
	if current.TLS, err = c.clientTLS(ctx); err == nil {
		current.Login, err = c.Credentials(ctx)
	}
	if c.State.DeletedAt() != nil && c.Memory != nil && c.Memory.access != nil && (err != nil || c.lacksLogin(current)) {
		return *c.Memory.access, nil //nolint:nilerr // The namespace's deletion has removed the Secrets.
	}
	return current, err
}

// lacksLogin reports whether the password is missing, or the token key if root has no password.
func (c *Client) lacksLogin(a access) bool {
	if a.Login == nil || a.Login.Password != "" {
		return false
	}
	return c.State.Names.Settings().Auth.RootPasswordSecretRef.Name != "" || len(a.Login.TokenKey) == 0
}

// RememberAccess keeps the credentials in memory, if they are complete.
func (c *Client) RememberAccess(ctx context.Context) {
	if access, err := c.access(ctx); err == nil && !c.lacksLogin(access) {
		c.Memory.access = &access
	}
	for i := range c.State.Pods {
		if config, err := c.reportTLS(ctx, &c.State.Pods[i]); config != nil && err == nil {
			c.Memory.reportTLS = config
		}
	}
}

// ForgetAccess drops the credentials from memory.
func (c *Client) ForgetAccess() { c.Memory.access, c.Memory.reportTLS = nil, nil }

// reportTLS returns the certificate for a pod's agent, or nil for plain HTTP. A deleted Etcd falls back to the one that
// RememberAccess has kept.
func (c *Client) reportTLS(ctx context.Context, pod *corev1.Pod) (*tls.Config, error) {
	secret := render.ReportSecretOf(pod)
	if secret.Name == "" {
		return nil, nil
	}
	config, err := c.ReadTLS(ctx, secret)
	if err != nil && c.State.DeletedAt() != nil && c.Memory != nil && c.Memory.reportTLS != nil {
		return c.Memory.reportTLS, nil //nolint:nilerr // The namespace's deletion has removed the Secrets.
	}
	return config, err
}

// clientTLS reads the client certificate for each connection, because Secrets are renewed. It returns
// nil for plain HTTP. After TLS is switched off, members use it until they are restarted.
func (c *Client) clientTLS(ctx context.Context) (*tls.Config, error) {
	if c.State.Names.Settings().ClientTLS != nil {
		return c.ReadTLS(ctx, c.ClientSecret())
	}
	for i := range c.State.Pods {
		if secret := render.ClientSecretOf(&c.State.Pods[i]); secret.Name != "" {
			return c.ReadTLS(ctx, secret)
		}
	}
	return nil, nil
}

// ClientSecret returns the spec's Secret with the client certificate. One from another issuer takes effect only
// once the pod template has it, because it is checked before that.
func (c *Client) ClientSecret() render.TLSSecret {
	n, wanted := c.State.Names, render.ClientSecret(c.State.Names)
	if set := c.State.Set; set != nil {
		if _, current, _ := render.TLSSecretsOf(&set.Spec.Template.Spec); render.ChangesIssuer(n, "root", current, wanted) {
			return current
		}
	}
	return wanted
}

// Secret returns a Secret of the Etcd's namespace, which is empty on error. The manager does not
// cache Secrets, so each one is read from the API server once in a reconcile.
func (c *Client) Secret(ctx context.Context, name string) (*corev1.Secret, error) {
	if known, ok := c.secrets.Load(name); ok {
		return known.(*corev1.Secret), nil
	}
	secret := &corev1.Secret{}
	err := c.Live.Get(ctx, c.State.Names.Key(name), secret)
	if err == nil {
		c.secrets.Store(name, secret)
	}
	return secret, err
}

// ReadTLS reads a certificate, its key and its CAs. Every error wraps ErrTLS.
func (c *Client) ReadTLS(ctx context.Context, ref render.TLSSecret) (*tls.Config, error) {
	secret, err := c.Secret(ctx, ref.Name)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrTLS, ref.Field, err)
	}
	ca, name := secret, ref.Name
	if ref.CA != "" && secret.Data != nil {
		name += " with the ca.crt of Secret " + ref.CA
		if ca, err = c.Secret(ctx, ref.CA); err != nil {
			return nil, fmt.Errorf("%w: caSecretRef for %s: %w", ErrTLS, ref.Field, err)
		}
	}
	pair, err := tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return nil, fmt.Errorf("%w: %s: Secret %s: tls.crt and tls.key: %w", ErrTLS, ref.Field, name, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca.Data[corev1.ServiceAccountRootCAKey]) {
		return nil, fmt.Errorf("%w: %s: Secret %s: ca.crt contains no certificate", ErrTLS, ref.Field, name)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, MinVersion: tls.VersionTLS12}, nil
}

// Remember makes Secret return a Secret that this reconcile has written.
func (c *Client) Remember(secret *corev1.Secret) { c.secrets.Store(secret.Name, secret) }

// Credentials returns nil without spec.etcd.auth. A missing Secret is no error, because the other one may be enough.
func (c *Client) Credentials(ctx context.Context) (*login.Credentials, error) {
	auth := c.State.Names.Settings().Auth
	if auth == nil {
		return nil, nil
	}
	password, passwordErr := &corev1.Secret{}, error(nil)
	if name := auth.RootPasswordSecretRef.Name; name != "" {
		password, passwordErr = c.Secret(ctx, name)
	}
	key, keyErr := c.Secret(ctx, c.State.Names.TokenKeySecret())
	if err := errors.Join(client.IgnoreNotFound(passwordErr), client.IgnoreNotFound(keyErr)); err != nil {
		return nil, fmt.Errorf("read the credentials: %w", err)
	}
	return &login.Credentials{Password: string(password.Data[v1alpha1.KeyRootPassword]), TokenKey: key.Data[login.TokenKeyFile]}, nil
}
