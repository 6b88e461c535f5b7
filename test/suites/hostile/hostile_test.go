// Package hostile runs the manager beside tenants with endless servers and huge objects, and the
// webhook beside a manager that keeps dying.
package hostile

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
)

const (
	// limit is the memory of the manager's container in the chart, in bytes.
	limit = 512 << 20
	// each is how many objects name each server.
	each = 4
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tenant has a namespace, and the secrets of a cluster of their own.
type tenant struct {
	*testing.T
	api       client.Client
	namespace string
	bundle    []byte
}

func (t tenant) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: t.namespace, Name: name}
}

func (t tenant) creates(all ...client.Object) {
	t.Helper()
	for _, o := range all {
		must(t.T, t.api.Create(t.Context(), o))
	}
}

// in is a tenant like this one in a new namespace.
func (t tenant) in(namespace string) tenant {
	t.namespace = namespace
	t.creates(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}},
		&corev1.Secret{ObjectMeta: t.meta("keys"), Data: map[string][]byte{"bundle": t.bundle, "accessKeyID": []byte("a"), "secretAccessKey": []byte("b")}})
	return t
}

var keys = v1alpha1.LocalRef{Name: "keys"}

func (t tenant) cluster(name string, api *server) v1alpha1.LocalRef {
	c := &v1alpha1.TalosCluster{ObjectMeta: t.meta(name)}
	c.Spec.Endpoint, c.Spec.ControlPlane.Count, c.Spec.SecretsBundleRef = v1alpha1.URL(api.url), 1, keys
	t.creates(c)
	return v1alpha1.LocalRef{Name: name}
}

// removes deletes a worker, for which the machine and its cluster's Nodes are asked.
func (t tenant) removes(name string, machine, api *server) {
	m := &v1alpha1.TalosMachine{ObjectMeta: t.meta(name), Spec: v1alpha1.TalosMachineSpec{
		ClusterRef: t.cluster(name, api), Role: v1alpha1.MachineWorker, Endpoint: strings.TrimPrefix(machine.url, "https://"), Approved: true,
	}}
	m.Finalizers, m.Annotations = []string{v1alpha1.FinalizerMachine}, map[string]string{v1alpha1.AnnotationAllowDelete: "true"}
	t.creates(m)
	must(t.T, t.api.Delete(t.Context(), m))
}

func (t tenant) backsUp(name string, at, api *server) {
	t.creates(&v1alpha1.TalosEtcdBackup{ObjectMeta: t.meta(name), Spec: v1alpha1.TalosEtcdBackupSpec{
		ClusterRef: t.cluster(name, api), Schedule: "@daily", ObjectStore: v1alpha1.ObjectStore{Endpoint: at.url, Bucket: "backups", CredentialsRef: keys},
	}})
}

func (t tenant) joins(name string, source *server) {
	at := []v1alpha1.URL{v1alpha1.URL(source.url)}
	t.creates(&v1alpha1.Etcd{ObjectMeta: t.meta(name), Spec: v1alpha1.EtcdSpec{Replicas: new(int32(3)), Etcd: &v1alpha1.EtcdConfig{
		BootstrapWithExistingCluster: &v1alpha1.BootstrapWithExistingCluster{Members: []v1alpha1.BootstrapMember{{Name: "old", PeerURLs: at}}, ClientEndpoints: at},
	}}})
}

// peak is the most memory that a process has had, in bytes.
func peak(t *testing.T, pid int) int { return memory(t, pid, "VmHWM:") }

// memory returns a field of a process's status, in bytes.
func memory(t *testing.T, pid int, field string) (bytes int) {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	must(t, err)
	_, rest, _ := strings.Cut(string(status), field)
	_, err = fmt.Sscan(rest, &bytes)
	must(t, err)
	return bytes << 10
}

// A manager that is killed for its memory stops everybody's backups. If it also serves the webhook,
// as here, everybody's changes are refused.
func TestEndlessServers(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it reads the manager's memory from /proc")
	}
	log.SetLogger(log.Log.WithSink(log.NullLogSink{}))
	w, err := world.Start(t.Context(), world.Options{Controllers: true, Binary: os.Getenv("QUORATE_TEST_MANAGER")})
	must(t, err)
	t.Cleanup(func() { must(t, w.Stop()) })
	// The manager alone is told what the chart tells it.
	t.Setenv("GOMEMLIMIT", fmt.Sprint(limit*86/100))
	must(t, w.Managers()[0].Stop())
	w.SetManagers()
	must(t, w.StartManagers(t.Context()))
	scheme, err := etcd.Scheme()
	must(t, err)
	api, err := client.New(w.AdminConfig(), client.Options{Scheme: scheme})
	must(t, err)
	// The webhook is asked about a new Etcd, which is admitted only if the gate answers.
	review := func(ctx context.Context) error {
		return api.Create(ctx, &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "honest"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(3))}}, client.DryRunAll)
	}
	must(t, cluster.Until(t.Context(), "the gate", review))

	servers := declare(tenant{T: t, api: api})
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	reviews, slowest, most := 0, time.Duration(0), 0
	must(t, cluster.Until(ctx, "the manager to have heard every server", func(ctx context.Context) error {
		began := time.Now()
		must(t, review(t.Context()))
		reviews, slowest = reviews+1, max(slowest, time.Since(began))
		if most = peak(t, w.Managers()[0].PID()); most > limit {
			t.Fatalf("the manager has had %d MiB", most>>20)
		}
		for _, s := range servers {
			if n := s.asked.Load(); n < each {
				return fmt.Errorf("%s: it was asked %d times", s.what, n)
			}
		}
		return allTold(ctx, api)
	}))
	t.Logf("%d servers: the manager had %d MiB at most, and answered %d reviews, the slowest in %s", len(servers), most>>20, reviews, slowest.Round(time.Millisecond))
}

// declare starts every kind of server, and has tenants name each.
func declare(t tenant) []*server {
	bundle, err := secrets.NewBundle(secrets.NewClock(), config.TalosVersion1_6)
	must(t.T, err)
	t.bundle, err = yaml.Marshal(bundle)
	must(t.T, err)
	talosCA, err := tls.X509KeyPair(bundle.Certs.OS.Crt, bundle.Certs.OS.Key)
	must(t.T, err)
	kubernetesCA, err := tls.X509KeyPair(bundle.Certs.K8s.Crt, bundle.Certs.K8s.Key)
	must(t.T, err)
	etcds, machines, apis, buckets := rpcServers(t.T, "etcd", nil), rpcServers(t.T, "Talos", &talosCA), apiServers(t.T, &kubernetesCA), stores(t.T)
	for n := range each {
		t := t.in(fmt.Sprint("tenant-", n))
		for i, s := range etcds {
			t.joins(fmt.Sprint("joins-", i), s)
		}
		for i, s := range apis {
			t.removes(fmt.Sprint("leaves-", i), machines[i%len(machines)], s)
		}
		for i, s := range buckets {
			t.backsUp(fmt.Sprint("backs-up-", i), s, apis[0])
		}
	}
	return slices.Concat(etcds, machines, apis, buckets)
}

// allTold fails until each backup and each machine says what came of asking its server: an
// answer of many requests has been heard to its end only then.
func allTold(ctx context.Context, api client.Client) error {
	var backups v1alpha1.TalosEtcdBackupList
	var machines v1alpha1.TalosMachineList
	if err := errors.Join(api.List(ctx, &backups), api.List(ctx, &machines)); err != nil {
		return err
	}
	for _, b := range backups.Items {
		if len(b.Status.Conditions) == 0 {
			return fmt.Errorf("TalosEtcdBackup %s says nothing", b.Name)
		}
	}
	for _, m := range machines.Items {
		if m.Spec.Approved && !slices.ContainsFunc(m.Status.Conditions, func(c metav1.Condition) bool { return c.Reason == v1alpha1.ReasonNodeNameUnresolved }) {
			return fmt.Errorf("TalosMachine %s says %+v", m.Name, m.Status.Conditions)
		}
	}
	return nil
}
