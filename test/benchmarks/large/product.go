//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/benchmarks/database"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/s3"
)

// stepTimeout bounds each wait.
const stepTimeout = 30 * time.Minute

// product is Quorate on real nodes, with an object store in a pod.
type product struct {
	nodes    *realnode.Cluster
	version  string
	identity *age.X25519Identity
	door     net.Listener
	store    store.Store
	// etcd is the current Etcd, and snapshot the name of the one that it started from.
	etcd     realnode.Etcd
	snapshot string
}

func startProduct(ctx context.Context) (_ *product, err error) {
	p := &product{}
	if p.nodes, err = realnode.Start(ctx, realnode.Options{Nodes: 5}); err != nil {
		return nil, err
	}
	if err := p.install(ctx); err != nil {
		return nil, errors.Join(err, p.stop())
	}
	return p, nil
}

func (p *product) install(ctx context.Context) (err error) {
	if p.version, err = p.nodes.LoadEtcd(ctx, "3.7"); err != nil {
		return err
	}
	if err := p.nodes.InstallDefaults(ctx); err != nil {
		return err
	}
	// The nodes' disk is that of the whole machine, and their kubelets evict only below 1%.
	err = p.kubectl(ctx, "-n", "quorate-system", "patch", "deployment/quorate-manager", "--type=json", "-p",
		`[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--keep-free-percent=1"}]`)
	if err != nil {
		return err
	}
	if p.identity, err = age.GenerateX25519Identity(); err != nil {
		return err
	}
	if err := errors.Join(p.nodes.StartStore(ctx, p.identity.String()), p.nodes.WaitManager(ctx)); err != nil {
		return err
	}
	service := &corev1.Service{}
	if err := p.nodes.Client.Get(ctx, client.ObjectKey{Namespace: "default", Name: "store"}, service); err != nil {
		return err
	}
	if p.door, err = p.nodes.Forward(net.JoinHostPort(service.Spec.ClusterIP, "7070")); err != nil {
		return err
	}
	p.store, err = store.New((&s3.Server{Endpoint: "http://" + p.door.Addr().String()}).Options(""))
	return err
}

func (p *product) stop() error {
	if p.door != nil {
		_ = p.door.Close() // Nothing uses it any more.
	}
	return p.nodes.Stop()
}

func (p *product) kubectl(ctx context.Context, args ...string) error {
	result, err := p.nodes.Kubectl(ctx, "", args...)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("kubectl %s: %s", strings.Join(args, " "), result.Stderr)
	}
	return err
}

// unchecked stands in for the worker while the first snapshot is stored.
type unchecked struct{}

func (unchecked) Inspect(_ context.Context, path string) (found snapshot.Inspection, _ error) {
	file, err := os.Open(path)
	if err != nil {
		return found, err
	}
	found.Size, found.Sum, err = snapshot.Check(file)
	return found, errors.Join(err, file.Close())
}

// begin creates an Etcd of three members from a new snapshot, which it also passes to share.
func (p *product) begin(ctx context.Context, mib, keys int, settings string, share func(ctx context.Context, path string) error) error {
	fmt.Fprintf(os.Stderr, "creating a database of %d MiB with %d keys …\n", mib, keys)
	path, now := filepath.Join(p.nodes.Dir(), "snapshot"), time.Now()
	defer os.Remove(path)
	if err := database.WriteSnapshot(path, mib, keys); err != nil {
		return err
	}
	key, err := snapshot.ParseKey([]byte(p.identity.String()))
	if err != nil {
		return err
	}
	p.etcd, p.snapshot = realnode.Etcd{Cluster: p.nodes, Namespace: "default", Name: fmt.Sprintf("keys-%d", keys)}, snapshot.SnapshotName(now)
	meta := snapshot.Meta{Name: p.snapshot, Time: now.Truncate(time.Second), Namespace: "default", Cluster: p.etcd.Name, KeyFingerprint: key.Fingerprint()}
	_, err = stored.Taking{Store: p.store, Key: key, Inspector: unchecked{}, Now: time.Now}.Take(ctx, meta, []stored.Source{{
		Open:     func(context.Context) (io.ReadCloser, error) { return os.Open(path) },
		Standing: func(context.Context) (stored.Standing, error) { return stored.Standing{Leader: 1}, nil },
		Quorum:   func(context.Context) (stored.Quorum, error) { return stored.Quorum{}, nil },
	}})
	if err != nil {
		return err
	}
	err = p.nodes.Apply(ctx, fmt.Sprintf(`apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: %[1]s}
spec: {replicas: 3, storage: {size: 20Gi}, etcd: {version: %[2]s, quota: 9Gi, restoreFrom: {snapshot: %[3]s, %[4]s}, %[5]s}}
---
apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: %[1]s}
spec: {etcdRef: {name: %[1]s}, schedule: "0 0 29 2 *", %[4]s}`, p.etcd.Name, p.version, p.snapshot, realnode.StoreFields, settings))
	if err == nil && share != nil {
		err = share(ctx, path)
	}
	if err != nil {
		return err
	}
	return p.settle(ctx, 3)
}

func (p *product) settle(ctx context.Context, members int) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return p.etcd.WaitSettled(ctx, members)
}

// end deletes the Etcd and frees its disk space.
func (p *product) end(ctx context.Context) error {
	_ = p.nodes.Client.Delete(ctx, &v1alpha1.EtcdOperation{ObjectMeta: p.meta()}) // There may be none.
	err := errors.Join(p.kubectl(ctx, "delete", "etcdbackup/"+p.etcd.Name, "etcd/"+p.etcd.Name),
		p.kubectl(ctx, "wait", "--for=delete", "--timeout=3m", "pods", "-l", "app.kubernetes.io/instance="+p.etcd.Name))
	disks, _ := filepath.Glob(filepath.Join(p.nodes.Dir(), "volumes", "*", "data"))
	for _, dir := range disks {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	for info, failed := range p.store.List(ctx, "") {
		if failed != nil {
			return failed
		}
		err = errors.Join(err, p.store.Delete(ctx, info.Name))
	}
	return err
}

// follow prints what an object reports, until that is nothing.
func follow[T client.Object](ctx context.Context, p *product, o T, report func(T) string) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	began, last := time.Now(), ""
	return cluster.UntilStable(ctx, "the controller", func(ctx context.Context) error {
		if err := p.nodes.Client.Get(ctx, client.ObjectKey{Namespace: "default", Name: p.etcd.Name}, o); err != nil {
			return err
		}
		text := report(o)
		if text == "" {
			return nil
		}
		if text != last {
			fmt.Fprintf(os.Stderr, "%6.1fs %.200s\n", time.Since(began).Seconds(), text)
		}
		last = text
		return errors.New(text)
	})
}

func (p *product) backUp(ctx context.Context) error {
	if err := p.kubectl(ctx, "annotate", "etcdbackup/"+p.etcd.Name, v1alpha1.AnnotationBackupRequested+"=now"); err != nil {
		return err
	}
	return follow(ctx, p, &v1alpha1.EtcdBackup{}, func(b *v1alpha1.EtcdBackup) string {
		if b.Status.ObservedBackupRequest == "now" {
			return ""
		}
		return operate.BackupProgress(b)
	})
}

// restore takes no safety snapshot, since the script takes none either.
func (p *product) restore(ctx context.Context) error {
	return p.operate(ctx, v1alpha1.OperationRestore, &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: p.etcd.Name}, Snapshot: v1alpha1.SnapshotName(p.snapshot), WithoutUndo: true})
}

func (p *product) meta() metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "default", Name: p.etcd.Name}
}

func (p *product) operate(ctx context.Context, kind string, restore *v1alpha1.SnapshotChoice) error {
	op := &v1alpha1.EtcdOperation{ObjectMeta: p.meta(), Spec: v1alpha1.EtcdOperationSpec{Kind: kind, EtcdRef: v1alpha1.LocalRef{Name: p.etcd.Name}, Confirm: p.etcd.Name, Restore: restore}}
	if err := p.nodes.Client.Create(ctx, op); err != nil {
		return err
	}
	err := follow(ctx, p, op, func(op *v1alpha1.EtcdOperation) string {
		if op.Status.Phase == v1alpha1.PhaseCompleted || op.Status.Phase == v1alpha1.PhasePaused {
			return ""
		}
		return fmt.Sprint(op.Status.Phase, " ", op.Status.Message)
	})
	if err == nil && op.Status.Phase == v1alpha1.PhasePaused {
		err = errors.New(op.Status.Message)
	}
	return err
}

func (p *product) scaleOut(ctx context.Context) error {
	if err := errors.Join(p.settle(ctx, 3), p.kubectl(ctx, "scale", "etcd/"+p.etcd.Name, "--replicas=5")); err != nil {
		return err
	}
	return follow(ctx, p, &v1alpha1.Etcd{}, func(e *v1alpha1.Etcd) string {
		voters := 0
		for _, m := range e.Status.Members {
			if m.Healthy && m.Role == v1alpha1.RoleVoter {
				voters++
			}
		}
		if voters == 5 {
			return ""
		}
		return fmt.Sprintf("%d members, of which %d are healthy voters", len(e.Status.Members), voters)
	})
}

// anonymous finds the memory that no file backs in memory.stat, with either version of cgroups.
var anonymous = regexp.MustCompile(`(?m)^(?:total_rss|anon) (\d+)$`)

// watchMemory samples the anonymous memory of the manager's pods, with their children. peak returns the largest, in MiB.
func (p *product) watchMemory(ctx context.Context) (peak func() float64) {
	var pods corev1.PodList
	var files []string
	_ = p.nodes.Client.List(ctx, &pods, client.MatchingLabels{"app.kubernetes.io/component": "manager"}) // The peak is 0 then.
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, _ fs.DirEntry, _ error) error {
		for _, pod := range pods.Items {
			if strings.HasSuffix(path, string(pod.UID)+"/memory.stat") {
				files = append(files, path)
			}
		}
		return nil
	})
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan float64)
	go func() {
		most := 0.0
		for pause.For(ctx, 50*time.Millisecond) == nil {
			for _, file := range files {
				content, _ := os.ReadFile(file)
				if found := anonymous.FindSubmatch(content); found != nil {
					bytes, _ := strconv.ParseFloat(string(found[1]), 64)
					most = max(most, bytes/(1<<20))
				}
			}
		}
		result <- most
	}()
	return func() float64 { cancel(); return <-result }
}
