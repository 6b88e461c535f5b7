//go:build linux

package unfamiliar

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/realnode"
)

// etcdManifest takes a name, the replicas, a version, and another field of spec.etcd.
const etcdManifest = `
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: %s}
spec:
  replicas: %d
  storage: {size: 1Gi}
  etcd:
    version: %s
    tls: {}
    auth:
      users:
      - {name: writer, keys: [{prefix: /writer/, access: ReadWrite}]}
      - {name: shop, login: Password, keys: [{prefix: /shop/, access: ReadWrite}]}
    %s
`

func (s *scenario) etcd(name string) realnode.Etcd {
	return realnode.Etcd{Cluster: s.Cluster, Namespace: tenant, Name: name, WritesEvery: 100 * time.Millisecond}
}

func (s *scenario) createEtcd(t *testing.T) {
	s.apply(t, etcdManifest, "orders", 3, s.etcdVersion, "")
	must(t, s.etcd("orders").WaitSettled(within(t, limit), 3))
	s.checkPermissions(t)
}

func (s *scenario) scale(t *testing.T) {
	var err error
	s.writer, err = s.asUser(t, "orders", "writer").Write(t.Context())
	must(t, err)
	for _, replicas := range []int{2, 3} {
		s.kubectl(t, "scale", "etcd/orders", fmt.Sprint("--replicas=", replicas))
		must(t, s.etcd("orders").WaitSettled(within(t, limit), replicas))
	}
	must(t, s.writer.Stop())
	must(t, s.writer.Check(within(t, limit)))
}

// asUser reads a user's Secret, as an application does.
func (s *scenario) asUser(t *testing.T, name, user string) realnode.Etcd {
	t.Helper()
	var secret corev1.Secret
	must(t, s.Client.Get(within(t, limit), client.ObjectKey{Namespace: tenant, Name: name + "-quorate-user-" + user}, &secret))
	pair, err := tls.X509KeyPair(secret.Data["tls.crt"], secret.Data["tls.key"])
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(secret.Data["ca.crt"])
	e := s.etcd(name)
	e.User, e.Password = string(secret.Data["username"]), string(secret.Data["password"])
	e.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, ServerName: name + "." + tenant + ".svc." + domain}
	return e
}

// connectShop logs in to orders with a password. The Service may get its endpoints only after the Etcd is ready.
func (s *scenario) connectShop(t *testing.T) (shop *clientv3.Client) {
	t.Helper()
	e := s.asUser(t, "orders", "shop")
	eventually(t, "the login", func(ctx context.Context) (err error) {
		shop, err = e.Connect(ctx)
		return err
	})
	t.Cleanup(func() { must(t, shop.Close()) })
	return shop
}

func (s *scenario) checkPermissions(t *testing.T) {
	t.Helper()
	shop := s.connectShop(t)
	_, err := shop.Put(within(t, limit), "/shop/own", "")
	must(t, err)
	if _, err := shop.Put(within(t, limit), "/writer/foreign", ""); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a write to another user's prefix gets %v", err)
	}
}

func (s *scenario) servingPods(t *testing.T) map[string]types.UID {
	t.Helper()
	pods, err := s.etcd("orders").ServingPods(within(t, limit))
	must(t, err)
	return pods
}

func (s *scenario) checkMembersKept(t *testing.T, before map[string]types.UID) {
	t.Helper()
	must(t, s.etcd("orders").WaitSettled(within(t, limit), 3))
	if now := s.servingPods(t); !maps.Equal(now, before) {
		t.Errorf("the members' pods were %v, and are %v", before, now)
	}
}
