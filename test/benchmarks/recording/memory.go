package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/fakenode/wrap"
	"github.com/quorate/quorate/test/harness/s3"
	"github.com/quorate/quorate/test/harness/world"
)

const storageClass = `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: standard, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/host-path
`

// tenant takes a namespace, the store's endpoint and bucket, an identity, and the store's credentials. So does tenantEtcd.
const tenant = `---
apiVersion: v1
kind: Namespace
metadata: {name: %[1]s}
---
apiVersion: v1
kind: Secret
metadata: {namespace: %[1]s, name: vault}
stringData: {identity: %[4]q, accessKeyID: %[5]q, secretAccessKey: %[6]q}
`

const tenantEtcd = tenant + `---
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {namespace: %[1]s, name: main}
spec: {replicas: 1, storage: {size: 1Gi}, etcd: {version: 3.7.3, insecure: true}}
---
apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {namespace: %[1]s, name: main}
spec:
  etcdRef: {name: main}
  schedule: "0 0 29 2 *"
  identityRef: {name: vault}
  objectStore: {endpoint: %[2]q, bucket: %[3]s, prefix: %[1]s, credentialsRef: {name: vault}}
  compression: zstd
  continuous: {interval: 5s}
`

// installation is a manager with the chart's memory limit, and a store.
type installation struct {
	*world.World
	admin    client.Client
	endpoint string
	identity *age.X25519Identity
}

// withInstallation returns the manager's peak memory during use, in MiB.
func withInstallation(ctx context.Context, dir string, use func(context.Context, installation) error) (peak float64, err error) {
	log.SetLogger(log.Log.WithSink(log.NullLogSink{}))
	w, err := world.Start(ctx, world.Options{Cluster: cluster.Options{ControllerManager: true}, Nodes: true, Controllers: true})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, w.Stop()) }()
	net.DefaultResolver = wrap.Resolver(w.Nodes.DNS())
	// Only the manager gets the chart's GOMEMLIMIT.
	if err := errors.Join(w.StopManagers(ctx), os.Setenv("GOMEMLIMIT", "440MiB"), w.StartManagers(ctx), os.Unsetenv("GOMEMLIMIT")); err != nil {
		return 0, err
	}
	binary, err := s3.Binary(ctx, os.Stderr)
	if err != nil {
		return 0, err
	}
	if dir, err = os.MkdirTemp(dir, "store"); err != nil {
		return 0, err
	}
	server, err := s3.Start(ctx, binary, dir)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return 0, err
	}
	scheme, err := etcd.Scheme()
	if err != nil {
		return 0, err
	}
	admin, err := client.New(w.AdminConfig(), client.Options{Scheme: scheme})
	if err != nil {
		return 0, err
	}

	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute)
	stop := watchMemory(w.Managers()[0].PID())
	err = use(ctx, installation{w, admin, server.Endpoint, identity})
	cancel()
	return stop(), err
}

// addTenants applies a template for each of the first tenants.
func (in installation) addTenants(ctx context.Context, template string, count int) error {
	manifests := storageClass
	for i := range count {
		manifests += fmt.Sprintf(template, namespaceOf(i), in.endpoint, s3.Bucket, in.identity, s3.AccessKeyID, s3.SecretAccessKey)
	}
	return cluster.Until(ctx, "the objects to be created", func(ctx context.Context) error { return in.Apply(ctx, manifests) })
}

// recordEtcds creates the Etcds, and waits until the last of their writes is uploaded.
func (s *samples) recordEtcds(ctx context.Context, in installation, period time.Duration) error {
	if err := in.addTenants(ctx, tenantEtcd, s.Etcds); err != nil {
		return err
	}
	revisions := make([]int64, s.Etcds)
	if err := in.awaitRecorded(ctx, &v1alpha1.EtcdBackup{}, revisions); err != nil {
		return err
	}
	var writers errgroup.Group
	for i := range s.Etcds {
		writers.Go(func() (err error) { revisions[i], err = load(ctx, namespaceOf(i), period); return err })
	}
	if err := writers.Wait(); err != nil {
		return err
	}
	return in.awaitRecorded(ctx, &v1alpha1.EtcdBackup{}, revisions)
}

func namespaceOf(i int) string { return fmt.Sprintf("tenant-%d", i) }

// load writes one value of 1 MiB, as all Etcds do at the same time, and then five of 1 KiB a second.
func load(ctx context.Context, namespace string, period time.Duration) (revision int64, _ error) {
	c, err := clientv3.New(clientv3.Config{Context: ctx, Endpoints: []string{"http://main." + namespace + ".svc:2379"}, Logger: zap.NewNop()})
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }() // Every write was answered.
	for size, end := 1<<20, time.Now().Add(period); time.Now().Before(end); size = 1 << 10 {
		err := cluster.Until(ctx, "a write", func(ctx context.Context) error {
			answer, err := c.Put(ctx, "/orders", strings.Repeat("v", size))
			if err == nil {
				revision = answer.Header.Revision
			}
			return err
		})
		if err := errors.Join(err, pause.For(ctx, 200*time.Millisecond)); err != nil {
			return 0, err
		}
	}
	return revision, nil
}

// awaitRecorded waits until each backup records, and can restore at least its revision.
func (in installation) awaitRecorded(ctx context.Context, kind v1alpha1.Backup, revisions []int64) error {
	for i, revision := range revisions {
		err := cluster.UntilStable(ctx, "the recording in "+namespaceOf(i), func(ctx context.Context) error {
			b := kind.DeepCopyObject().(v1alpha1.Backup)
			if err := in.admin.Get(ctx, client.ObjectKey{Namespace: namespaceOf(i), Name: "main"}, b); err != nil {
				return err
			}
			s := b.BackupStatus()
			if !meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionRecording) || len(s.Continuous.Ranges) == 0 || s.Continuous.Ranges[0].ToRevision < revision {
				return fmt.Errorf("%+v, %+v", s.Continuous, s.Conditions)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// watchMemory finds the largest sum of a process's peak memory and its children's anonymous
// memory, in MiB. The children map the same program, whose pages count once.
func watchMemory(pid int) (stop func() float64) {
	return measure.WatchPeak(50*time.Millisecond, func() float64 { return measure.StatusMiB(pid, "VmHWM") + measure.DescendantsMiB(pid) })
}
