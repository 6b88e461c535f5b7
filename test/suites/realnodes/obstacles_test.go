//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// Each obstacle meets one action. No member stops serving, and no acknowledged write is lost. If the
// action waits, the status names the obstacle, and the action completes once the obstacle is gone.
// Package etcd has the whole table, on fake nodes.
func TestObstacles(t *testing.T) {
	installed(t)
	startStore(t)
	for name, test := range map[string]func(*cell){
		"quota-restore": quotaAgainstRestore, "quota-update": quotaAgainstUpdate, "cordon-defragmentation": cordonAgainstDefragmentation,
		"policy-scale-out": policyAgainstScaleOut, "secret-update": missingSecretAgainstUpdate, "webhook-update": slowWebhookAgainstUpdate,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newNamespace(t, name, nil)
			test(&cell{t: t, Etcd: realnode.Etcd{Cluster: shared, Namespace: name, Name: "main", WritesEvery: 100 * time.Millisecond}})
		})
	}
}

func quotaAgainstRestore(c *cell) {
	t := c.t
	c.create(3)
	etcd := c.client()
	_, err := etcd.Put(within(t, limit), "saved", "there")
	must(t, err)
	c.backUp()
	w, err := c.Write(t.Context())
	must(t, err)
	c.add(c.AddQuota(within(t, limit)))

	with, err := images()
	must(t, err)
	result, err := shared.Command(within(t, limit), "", filepath.Join(with.programs, "quorate"), "restore", "etcd", c.Name, "-n", c.Namespace, "--override", "--yes", "--confirm", c.Name)
	if must(t, err); result.Code != 0 {
		t.Fatalf("quorate restore etcd: %s%s", result.Stdout, result.Stderr)
	}
	c.wantWaiting(w)
	if phase := try(t, c.Etcd, "get etcdoperations -o jsonpath={.items[*].status.phase}").Stdout; phase != "Pending" {
		t.Errorf("the restore waits in the phase %q", phase)
	}
	must(t, w.Stop())
	must(t, w.Check(within(t, limit)))

	c.remove()
	admitted(t, c.Etcd, "wait --for=jsonpath={.status.phase}=Completed --timeout=4m etcdoperations --all")
	must(t, c.WaitSettled(within(t, limit), 3))
	got, err := etcd.Get(within(t, limit), "", clientv3.WithFromKey(), clientv3.WithLimit(5))
	if must(t, err); got.Count != 1 || string(got.Kvs[0].Key) != "saved" {
		t.Errorf("the snapshot has one key, and the restored cluster has %v", got.Kvs)
	}
}

func quotaAgainstUpdate(c *cell) {
	c.create(1)
	w := written(c.t, c.Etcd)
	c.add(c.AddQuota(within(c.t, limit)))
	c.changeOptions()
	c.wantWaiting(w)
	c.remove()
	c.awaitNewPods(0)
	goesOn(c.t, w, 5)
}

func missingSecretAgainstUpdate(c *cell) {
	must(c.t, c.CreatePeerSecret(c.t.Context()))
	c.create(1, insecure, "    peerTLS: {secretRef: {name: "+realnode.PeerSecret+"}}")
	w := written(c.t, c.Etcd)
	c.add(c.DeletePeerSecret(c.t.Context()))
	c.changeOptions()
	c.wantWaiting(w)
	c.remove()
	c.awaitNewPods(0)
	goesOn(c.t, w, 5)
}

func policyAgainstScaleOut(c *cell) {
	c.create(1)
	w := written(c.t, c.Etcd)
	c.add(c.AddPolicy(within(c.t, limit)))
	admitted(c.t, c.Etcd, "scale etcd/main --replicas=3")
	c.wantWaiting(w)
	c.remove()
	must(c.t, c.WaitSettled(within(c.t, limit), 3))
	wantNoOutage(c.t, w)
}

func slowWebhookAgainstUpdate(c *cell) {
	c.create(3)
	w := written(c.t, c.Etcd)
	c.add(c.AddSlowWebhook(within(c.t, limit)))
	c.changeOptions()
	c.awaitNewPods(2)
	wantNoOutage(c.t, w)
}

// Nobody asks for this action. The members on the other nodes may be defragmented meanwhile.
func cordonAgainstDefragmentation(c *cell) {
	t := c.t
	c.create(3, "    autoCompaction: {mode: Periodic, retention: 5s}")
	etcd := c.client()
	for i := range 300 { // 150 MiB
		_, err := etcd.Put(within(t, limit), fmt.Sprintf("/large/%03d", i), strings.Repeat("x", 512<<10))
		must(t, err)
	}
	w := written(t, c.Etcd)
	c.add(c.CordonLocalVolume(within(t, limit), "main-1"))
	_, err := etcd.Delete(within(t, limit), "/large/050", clientv3.WithRange("/large0")) // 125 MiB
	must(t, err)
	c.wantWaiting(w)
	must(t, c.WaitSettled(within(t, limit), 3))

	c.remove()
	must(t, cluster.UntilStable(within(t, limit), "three smaller files", func(ctx context.Context) error {
		got, err := c.Get(ctx)
		if err == nil && slices.ContainsFunc(got.Status.Members, func(m v1alpha1.EtcdMember) bool { return m.DatabaseSize == 0 || m.DatabaseSize > 50<<20 }) {
			err = fmt.Errorf("%w: %+v", errNotYet, got.Status.Members)
		}
		return err
	}))
	must(t, c.WaitSettled(within(t, limit), 3))
	wantNoOutage(t, w)
}

// cell is one Etcd that meets one obstacle.
type cell struct {
	t *testing.T
	realnode.Etcd
	obstacle realnode.Obstacle
	remove   func()
	// before has the pods that served when the obstacle was added.
	before map[string]types.UID
}

func (c *cell) create(replicas int, more ...string) {
	c.t.Helper()
	kubectlInput(c.t, manifest(c.t, c.Name, replicas, more...), "-n", c.Namespace, "apply", "-f", "-")
	must(c.t, c.WaitSettled(within(c.t, limit), replicas))
	must(c.t, cluster.Until(within(c.t, limit), "all pods to serve", func(ctx context.Context) (err error) {
		if c.before, err = c.ServingPods(ctx); err == nil && len(c.before) != replicas {
			err = fmt.Errorf("%w: %v", errNotYet, c.before)
		}
		return err
	}))
}

func (c *cell) client() *clientv3.Client {
	c.t.Helper()
	etcd, err := c.Connect(c.t.Context())
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, etcd.Close()) })
	return etcd
}

func (c *cell) backUp() {
	c.t.Helper()
	vault := &corev1.Secret{}
	must(c.t, shared.Client.Get(c.t.Context(), client.ObjectKey{Namespace: "default", Name: "vault"}, vault))
	must(c.t, shared.Client.Create(c.t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: vault.Name}, Data: vault.Data}))
	kubectlInput(c.t, `apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: weekly, annotations: {quorate.dev/backup-requested: first}}
spec: {etcdRef: {name: main}, schedule: "@weekly", `+store+`}`, "-n", c.Namespace, "apply", "-f", "-")
	admitted(c.t, c.Etcd, "wait --for=condition=Ready --timeout=3m etcdbackup/weekly")
}

func (c *cell) changeOptions() {
	c.t.Helper()
	admitted(c.t, c.Etcd, `patch etcd/main --type=merge -p {"spec":{"etcd":{"options":{"max-txn-ops":512}}}}`)
}

// add takes an obstacle that was just set up, and removes it after the test at the latest.
func (c *cell) add(o realnode.Obstacle, err error) {
	c.t.Helper()
	must(c.t, err)
	c.obstacle, c.remove = o, sync.OnceFunc(func() {
		if err := o.Remove(context.Background()); err != nil {
			c.t.Error(err)
		}
	})
	c.t.Cleanup(c.remove)
}

// wantWaiting waits until the status has named the obstacle for 150 acknowledged writes, which is
// long enough for several checks. It fails as soon as a pod stops that could not start again.
func (c *cell) wantWaiting(w *realnode.Writer) {
	c.t.Helper()
	unnamedAt := w.Acknowledged()
	must(c.t, cluster.UntilStable(within(c.t, limit), "the action to wait", func(ctx context.Context) error {
		now, err := c.ServingPods(ctx)
		if err != nil {
			return err
		}
		unnamed := c.Mentions(ctx, c.obstacle.Words)
		for name, uid := range c.before {
			if now[name] != uid && (c.obstacle.Pod == "" || c.obstacle.Pod == name) {
				c.t.Fatalf("pod %s has stopped serving, although its successor cannot start: %v", name, unnamed)
			}
		}
		if unnamed != nil {
			unnamedAt = w.Acknowledged()
			return unnamed
		}
		if writes := w.Acknowledged() - unnamedAt; writes < 150 {
			return fmt.Errorf("%w: %d writes; the last failure was %q", errNotYet, writes, w.LastFailure())
		}
		return nil
	}))
	wantNoOutage(c.t, w)
}

// awaitNewPods waits until each pod has been replaced, and fails if fewer than so many serve meanwhile.
func (c *cell) awaitNewPods(serving int) {
	c.t.Helper()
	must(c.t, cluster.UntilStable(within(c.t, limit), "new pods", func(ctx context.Context) error {
		now, err := c.ServingPods(ctx)
		if err != nil {
			return err
		}
		if len(now) < serving {
			c.t.Fatalf("only these pods serve: %v", now)
		}
		maps.DeleteFunc(now, func(name string, uid types.UID) bool { return c.before[name] == uid })
		if len(now) < len(c.before) {
			got, _ := c.Get(ctx)
			return fmt.Errorf("%w: %d are new: %s", errNotYet, len(now), realnode.Describe(got))
		}
		return nil
	}))
	must(c.t, c.WaitSettled(within(c.t, limit), len(c.before)))
}
