package etcd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// errTLS marks a Secret that cannot be used. The error names it and what it lacks.
var errTLS = errors.New("TLS Secret")

// tls reads the client certificate anew each time: Secrets are renewed while we run.
// Nil for plain HTTP. Where TLS was switched off, members speak it until they are restarted.
func (c *etcdCycle) tls(ctx context.Context) (*tls.Config, error) {
	if settings := c.names.settings().ClientTLS; settings != nil {
		return c.secret(ctx, "spec.etcd.clientTLS.clientSecretRef", pairOf(settings.ClientSecretRef, settings.CASecretRef))
	}
	for i := range c.pods {
		if pair := clientSecretOf(&c.pods[i]); pair.secret != "" {
			return c.secret(ctx, "pod "+c.pods[i].Name+" still speaks TLS", pair)
		}
	}
	return nil, nil
}

// secret reads the Secret that a field of spec names.
func (c *etcdCycle) secret(ctx context.Context, field string, ref secretPair) (*tls.Config, error) {
	secret := &corev1.Secret{}
	if err := c.Live.Get(ctx, client.ObjectKey{Namespace: c.etcd.Namespace, Name: ref.secret}, secret); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", errTLS, field, err)
	}
	if ref.authority != "" && secret.Data != nil {
		authority := &corev1.Secret{}
		if err := c.Live.Get(ctx, client.ObjectKey{Namespace: c.etcd.Namespace, Name: ref.authority}, authority); err != nil {
			return nil, fmt.Errorf("%w: caSecretRef beside %s: %w", errTLS, field, err)
		}
		secret.Data[corev1.ServiceAccountRootCAKey] = authority.Data[corev1.ServiceAccountRootCAKey]
		ref.secret += " with the ca.crt of Secret " + ref.authority
	}
	config, err := tlsOf(secret.Data)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: Secret %s: %w", errTLS, field, ref.secret, err)
	}
	return config, nil
}

// mounted looks at the Secrets that the members mount while not all of them are well:
// a pod waits for one that is missing without a word in its status.
func (c *etcdCycle) mounted(ctx context.Context) {
	s := c.names.settings()
	if c.replicas() == 0 || c.gone() || c.view != nil && len(c.ill()) == 0 {
		return
	}
	if s.ClientTLS != nil {
		c.usable(ctx, "spec.etcd.clientTLS.serverSecretRef", pairOf(s.ClientTLS.ServerSecretRef, s.ClientTLS.CASecretRef))
		c.usable(ctx, "spec.etcd.clientTLS.clientSecretRef", pairOf(s.ClientTLS.ClientSecretRef, s.ClientTLS.CASecretRef))
	}
	if s.PeerTLS != nil {
		c.usable(ctx, "spec.etcd.peerTLS.secretRef", pairOf(s.PeerTLS.SecretRef, s.PeerTLS.CASecretRef))
	}
}

func (c *etcdCycle) usable(ctx context.Context, field string, ref secretPair) {
	if _, err := c.secret(ctx, field, ref); err != nil {
		c.fail(v1alpha1.ErrReadTLS, oneLine(err))
		c.AgainWithin(busy)
	}
}

var errNoCA = errors.New("ca.crt holds no certificate")

func tlsOf(data map[string][]byte) (*tls.Config, error) {
	pair, err := tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return nil, fmt.Errorf("tls.crt and tls.key: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(data[corev1.ServiceAccountRootCAKey]) {
		return nil, errNoCA
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, MinVersion: tls.VersionTLS12}, nil
}
