package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// ClientTLS reads the certificates that an Etcd's status names for its clients. It returns nil if the status names none.
func ClientTLS(ctx context.Context, from client.Reader, etcd client.ObjectKey) (*tls.Config, error) {
	e, secret := &v1alpha1.Etcd{}, &corev1.Secret{}
	if err := from.Get(ctx, etcd, e); err != nil || e.Status.Connection == nil || e.Status.Connection.SecretName == "" {
		return nil, client.IgnoreNotFound(err)
	}
	if err := from.Get(ctx, client.ObjectKey{Namespace: etcd.Namespace, Name: e.Status.Connection.SecretName}, secret); err != nil {
		return nil, fmt.Errorf("read the clients' certificates: %w", err)
	}
	pair, err := tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(secret.Data[corev1.ServiceAccountRootCAKey])
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, MinVersion: tls.VersionTLS12}, err
}
