//go:build linux

package realnodes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// migration is two Etcds in their own namespaces that share a cluster with TLS and a root password. Each has
// one member, so the cluster loses its quorum if either pod stops before its member is removed.
type migration struct{ source, moved realnode.Etcd }

func newMigration(t *testing.T, prefix string) migration {
	t.Helper()
	authority, err := realnode.NewAuthority("payments")
	must(t, err)
	source := newSharingEtcd(t, authority, prefix+"-old", "orders", "")
	must(t, source.WaitSettled(within(t, limit), 1))
	kubectl(t, "-n", source.Namespace, "annotate", "etcd/orders", v1alpha1.AnnotationAllowJoinFrom+"="+prefix+"-new")
	moved := newSharingEtcd(t, authority, prefix+"-new", "moved", fmt.Sprintf(`    bootstrapWithExistingCluster:
      members: [{name: orders-0, peerURLs: ["https://orders-0.orders-peer.%[1]s.svc:2380"]}]
      clientEndpoints: ["https://orders.%[1]s.svc:2379"]
`, source.Namespace))
	kubectl(t, "-n", moved.Namespace, "wait", "etcd/moved", "--for=condition=BootstrappedWithExistingCluster", "--timeout=3m")
	return migration{source, moved}
}

func newSharingEtcd(t *testing.T, authority *realnode.Authority, ns, name, more string) realnode.Etcd {
	t.Helper()
	newNamespace(t, ns, nil)
	peers := []string{"*." + name + "-peer." + ns + ".svc", "*." + name + "-peer." + ns + ".svc.cluster.local", name + "-peer." + ns + ".svc"}
	secret(t, authority, ns, "payments-peer", realnode.Subject{Name: name, DNS: peers})
	secret(t, authority, ns, "payments-server", realnode.Subject{Name: name, DNS: append([]string{name + "." + ns + ".svc"}, peers...)})
	pair := secret(t, authority, ns, "payments-client", realnode.Subject{Name: "nobody"}) // Only the password gives access.
	kubectl(t, "-n", ns, "create", "secret", "generic", "root", "--from-literal="+v1alpha1.KeyRootPassword+"=first")
	kubectlInput(t, manifest(t, name, 1, securely+"    auth: {rootPasswordSecretRef: {name: root}}\n"+more), "-n", ns, "apply", "-f", "-")
	own, err := tls.X509KeyPair(pair.Certificate, pair.Key)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.PEM)
	return realnode.Etcd{Cluster: shared, Namespace: ns, Name: name, Password: "first", WritesEvery: 100 * time.Millisecond, TLS: &tls.Config{
		Certificates: []tls.Certificate{own}, RootCAs: roots, MinVersion: tls.VersionTLS12,
	}}
}

// awaitDeletion waits until an Etcd and its pods are gone.
func awaitDeletion(t *testing.T, e realnode.Etcd) {
	t.Helper()
	must(t, cluster.UntilStable(within(t, 3*time.Minute), "the Etcd and its pods to be gone", func(ctx context.Context) error {
		live, err := e.Get(ctx)
		switch {
		case err == nil:
			return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(live))
		case !apierrors.IsNotFound(err):
			return err
		case len(members(t, e)) > 0:
			return fmt.Errorf("%w: a pod is left", errNotYet)
		}
		return nil
	}))
}

func TestDeletionLeavesTheSharedClusterItsQuorum(t *testing.T) {
	installed(t)
	for _, tc := range []struct {
		name     string
		ofSource bool
		command  string
	}{
		{name: "foreground", command: "etcd/moved --cascade=foreground"},
		{name: "namespace", command: "namespace/namespace-new"},
		{name: "background", command: "etcd/moved"},
		// Argo CD deletes all objects of an application at once.
		{name: "secrets", command: "etcd/moved secret/root secret/payments-client secret/payments-server secret/payments-peer --cascade=foreground"},
		{name: "source", ofSource: true, command: "namespace/source-old"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			m := newMigration(t, tc.name)
			leaves, stays := m.moved, m.source
			if tc.ofSource {
				leaves, stays = stays, leaves
			}
			kubectl(t, "-n", leaves.Namespace, "patch", "etcd", leaves.Name, "--type=merge", "-p", cluster.Unprotect)
			w := written(t, stays)
			began := time.Now()
			kubectl(t, append([]string{"-n", leaves.Namespace, "delete", "--wait=false"}, strings.Fields(tc.command)...)...)
			awaitDeletion(t, leaves)
			t.Logf("the Etcd and its pod were gone after %s", time.Since(began).Round(time.Second))
			goesOn(t, w, 10)
			must(t, cluster.UntilStable(within(t, time.Minute), "one member to be left", func(ctx context.Context) error {
				e, err := stays.Get(ctx)
				if err == nil && (len(e.Status.Members) != 1 || !e.Status.Members[0].Healthy) {
					err = fmt.Errorf("%w: %s", errNotYet, realnode.Describe(e))
				}
				return err
			}))
			if strings.HasPrefix(tc.command, "namespace/") {
				must(t, cluster.UntilStable(within(t, 3*time.Minute), "the namespace to be gone", func(ctx context.Context) error {
					if err := shared.Client.Get(ctx, client.ObjectKey{Name: leaves.Namespace}, &corev1.Namespace{}); err != nil {
						return client.IgnoreNotFound(err)
					}
					return errNotYet
				}))
				t.Logf("the namespace was gone after %s", time.Since(began).Round(time.Second))
			}
		})
	}
}
