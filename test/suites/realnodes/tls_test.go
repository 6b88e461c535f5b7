//go:build linux

package realnodes

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/test/harness/realnode"
)

const securely = `    clientTLS:
      serverSecretRef: {name: payments-server}
      clientSecretRef: {name: payments-client}
    peerTLS:
      secretRef: {name: payments-peer}
`

// newNamespace makes one with these labels, and removes it after the test.
func newNamespace(t *testing.T, name string, labels map[string]string) {
	t.Helper()
	must(t, shared.Client.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}))
	t.Cleanup(func() { kubectlLater(t, "delete", "namespace", name, "--wait=false", "--ignore-not-found") })
}

// Certificates name what cert-manager is told to name: the members by their peers' Service, with
// the cluster's domain and without, and no address at all. etcd looks a peer's address up in
// reverse, which the machine's own loopback would answer differently.
func TestTLS(t *testing.T) {
	installed(t)
	const ns, name = "tls", "payments"
	newNamespace(t, ns, nil)
	authority, err := realnode.NewAuthority("payments")
	must(t, err)
	peers := []string{"*." + name + "-peer." + ns + ".svc", "*." + name + "-peer." + ns + ".svc.cluster.local"}
	services := append([]string{name + "." + ns + ".svc", name + "." + ns + ".svc.cluster.local"}, peers...)
	secret(t, authority, ns, name+"-peer", realnode.Subject{Name: name, DNS: peers})
	secret(t, authority, ns, name+"-server", realnode.Subject{Name: name, DNS: services})
	pair := secret(t, authority, ns, name+"-client", realnode.Subject{Name: "root"})

	kubectlInput(t, manifest(t, name, 3, securely), "-n", ns, "apply", "-f", "-")
	own, err := tls.X509KeyPair(pair.Certificate, pair.Key)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.PEM)
	e := realnode.Etcd{Cluster: shared, Namespace: ns, Name: name, TLS: &tls.Config{
		Certificates: []tls.Certificate{own}, RootCAs: roots, MinVersion: tls.VersionTLS12,
	}}
	must(t, e.WaitSettled(within(t, limit), 3))
	goesOn(t, written(t, e), 50)
}

// secret makes a Secret as cert-manager does.
func secret(t *testing.T, a *realnode.Authority, namespace, name string, s realnode.Subject) realnode.Pair {
	t.Helper()
	pair, err := a.Issue(s)
	must(t, err)
	must(t, shared.Client.Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Type: corev1.SecretTypeTLS,
		Data: map[string][]byte{
			corev1.TLSCertKey: pair.Certificate, corev1.TLSPrivateKeyKey: pair.Key, corev1.ServiceAccountRootCAKey: a.PEM,
		},
	}))
	return pair
}

const quota = `apiVersion: v1
kind: ResourceQuota
metadata: {name: limits}
spec: {hard: {limits.cpu: "8", limits.memory: 8Gi}}
`

const limited = `  pod:
    resources:
      limits: {cpu: "1", memory: 512Mi}
`

// A namespace that wants every container to be harmless and to have limits takes members.
func TestRestrictedNamespaceWithQuota(t *testing.T) {
	installed(t)
	const ns = "restricted"
	newNamespace(t, ns, map[string]string{"pod-security.kubernetes.io/enforce": "restricted"})
	kubectlInput(t, quota, "-n", ns, "apply", "-f", "-")
	kubectlInput(t, manifest(t, "small", 1, limited), "-n", ns, "apply", "-f", "-")
	e := realnode.Etcd{Cluster: shared, Namespace: ns, Name: "small"}
	must(t, e.WaitSettled(within(t, limit), 1))
	goesOn(t, written(t, e), 50)
}
