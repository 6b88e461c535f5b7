package restore

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/offline"
	"github.com/quorate/quorate/internal/restore/plan"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
)

// The plan, the controller and the offline command report the same blockers for the same cluster.
func TestSameBlockers(t *testing.T) {
	const both, all = false, true // whether the blocker also applies to an offline restore
	notReady := func(b *bench, reason string) {
		change(b.world, types.NamespacedName{Namespace: "default", Name: "cp-2"}, &v1alpha1.TalosMachine{}, true, func(m *v1alpha1.TalosMachine) {
			m.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: reason}}
		})
	}
	onFirstNode := func(b *bench) {
		b.p.NodeName = "node-cp-1"
		b.must(b.api.Create(b.t.Context(), &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "manager", Labels: map[string]string{"app.kubernetes.io/name": "quorate", "app.kubernetes.io/component": "manager"}},
			Spec:       corev1.PodSpec{NodeName: "node-cp-1"},
		}))
	}
	joinAt := func(b *bench, host string) {
		for _, n := range b.nodes {
			n.joinsAt = []string{host}
		}
	}
	for _, tt := range []struct {
		name    string
		spoil   func(*bench)
		want    restoring.Reason
		offline bool
	}{
		{"nothing", func(*bench) {}, "", all},
		{"store inside the cluster", func(b *bench) { b.order.Backup.Spec.ObjectStore.Endpoint = "http://objects.storage.svc" }, restoring.BlockedStoreInCluster, both},
		{"store inside another cluster", func(b *bench) {
			b.order.Backup.Spec.ObjectStore.Endpoint, b.hosting = "http://objects.storage.svc", gate.Elsewhere
			b.worker.inspection.Backups[0].Spec.Endpoint = "http://objects.storage.svc"
		}, "", all},
		{"store without conditional writes", func(b *bench) { b.order.Store = unconditional{b.at} }, restoring.BlockedUnconditional, both},
		{"immutable store", func(b *bench) { b.order.Store = immutable{b.at} }, restoring.BlockedImmutable, all},
		{"backup of another cluster", func(b *bench) {
			b.order.Backup.Spec.ClusterRef.Name, b.worker.inspection.Backups[0].Spec.Cluster = "wharf", "wharf"
		}, restoring.BlockedOtherCluster, both},
		{"no metadata", func(b *bench) { b.meta.Name = "" }, restoring.BlockedNotListed, all},
		{"metadata without data", func(b *bench) { b.must(b.at.Delete(b.t.Context(), shot)) }, restoring.BlockedNotListed, all},
		{"target outside the ranges", func(b *bench) { b.restoreTo(v1alpha1.RestoreTarget{Revision: 9000}) }, restoring.BlockedTarget, all},
		{"forged metadata", func(b *bench) { b.meta.Signature = "forged" }, restoring.BlockedUnproved, all},
		{"damaged", func(b *bench) { b.worker.err = snapshot.ErrChecksum }, restoring.BlockedDamaged, all},
		{"other data than the metadata's", func(b *bench) { b.worker.inspection.Sum = "sha256:other" }, restoring.BlockedDamaged, all},
		{"changed etcd CA", func(b *bench) { b.meta.Authorities.Etcd = "sha256:older" }, restoring.BlockedAuthority, all},
		{"changed Talos CA", func(b *bench) { b.meta.Authorities.OS = "sha256:older" }, restoring.BlockedAuthority, both},
		{"newer etcd by the metadata", func(b *bench) { b.meta.ClusterVersion = "3.7.0" }, restoring.BlockedEtcdVersion, all},
		{"newer etcd by the content", func(b *bench) { b.worker.inspection.ClusterVersion = "3.7.0" }, restoring.BlockedEtcdVersion, all},
		{"application data", func(b *bench) { b.nodes["cp-2"].file = "/var/lib/rook/mon-a/data" }, restoring.BlockedApplicationData, all},
		{"changed key", func(b *bench) { b.meta.KeyFingerprint = "sha256:" + strings.Repeat("c", 64) }, restoring.BlockedKey, all},
		{"newer Quorate", func(b *bench) { b.meta.Quorate = "v1.3.0" }, restoring.BlockedNewer, all},
		{"missing CRD", func(b *bench) { b.worker.inspection.CRDs = nil }, restoring.BlockedCRDs, both},
		{"missing backup", func(b *bench) { b.worker.inspection.Backups = nil }, restoring.BlockedBackupAbsent, both},
		{"backup in another store", func(b *bench) { b.worker.inspection.Backups[0].Spec.Bucket = "old" }, restoring.BlockedOtherStore, both},
		{"missing credentials", func(b *bench) { b.worker.inspection.Backups[0].Spec.HasSecret = false }, restoring.BlockedNoCredentials, both},
		{"no control plane node", func(b *bench) { b.remove(plane(1)); b.remove(plane(2)); b.remove(plane(3)) }, restoring.BlockedNoControlPlane, both},
		{"one machine twice", func(b *bench) { b.nodes["cp-3"].name = "node-cp-1" }, restoring.BlockedTwins, all},
		{"controller on the only node", func(b *bench) { onFirstNode(b); b.remove(plane(2)); b.remove(plane(3)) }, restoring.BlockedOnlyControlPlane, both},
		{"endpoint at the controller", func(b *bench) { onFirstNode(b); joinAt(b, "192.0.2.1") }, restoring.BlockedUnfound, both},
		{"dead endpoint", func(b *bench) { joinAt(b, "127.0.0.1") }, restoring.BlockedDeadEndpoint, both},
		{"node that cannot be wiped", func(b *bench) { b.nodes["cp-2"].unread = talos.ErrNoPartition }, restoring.BlockedSilent, all},
		{"node of another cluster", func(b *bench) { b.nodes["cp-2"].other = talos.ErrOtherCluster }, restoring.BlockedSilent, both},
		{"node down", func(b *bench) {
			b.nodes["cp-2"].err = talos.ErrUnreachable
			notReady(b, v1alpha1.ReasonMachineUnreachable)
		}, restoring.BlockedSilent, both},
		{"member down", func(b *bench) {
			b.nodes["cp-2"].etcdErr = etcd.ErrUnreached
			notReady(b, v1alpha1.ReasonMemberUnhealthy)
		}, restoring.BlockedSilent, both},
		{"unfinished operation", func(b *bench) {
			first := order()
			first.Name, first.CreationTimestamp = "first", metav1.NewTime(taken)
			b.must(b.api.Create(b.t.Context(), first))
		}, restoring.BlockedOperation, both},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newComparison(t, tt.spoil)
			planned := b.plan()
			offlineReasons := b.offlineReasons()
			_, err := b.prepare()
			blocked, _ := errors.AsType[preflight.BlockedError](err)
			if err != nil && blocked == nil {
				t.Fatal(err)
			}
			var want []restoring.Reason
			if tt.want != "" {
				want = append(want, tt.want)
			}
			if !slices.Equal(reasons(blocked), want) {
				t.Errorf("the controller reports %v, want %v", blocked, want)
			}
			// The plan inspects the snapshot even if something else blocks the restore, so it may report more.
			if slices.ContainsFunc(blocked, func(b restoring.Block) bool { return !slices.Contains(planned.Blocked, b) }) || len(want) == 0 && len(planned.Blocked) > 0 {
				t.Errorf("the plan reports %v, but the controller %v", planned.Blocked, []restoring.Block(blocked))
			}
			if !tt.offline {
				want = nil
			}
			if !slices.Equal(offlineReasons, want) {
				t.Errorf("the offline command reports %v, want %v", offlineReasons, want)
			}
		})
	}
}

// The offline command resumes the restore of a marker, so only the plan and the controller are blocked.
func TestSameBlockerForAMarker(t *testing.T) {
	b := newComparison(t, func(b *bench) { b.marker(order()) })
	planned := b.plan()
	_, err := b.prepare()
	if blocked, _ := errors.AsType[preflight.BlockedError](err); len(blocked) != 1 || blocked[0].Reason != restoring.BlockedMarker || !slices.Equal(planned.Blocked, blocked) {
		t.Errorf("the plan reports %v, and the controller %v", planned.Blocked, err)
	}
}

// What fails only on the user's computer does not block a restore that the controller could run.
func TestPlanIsNotBlockedByItsOwnLimits(t *testing.T) {
	for want, spoil := range map[string]func(*bench){
		"Could not check that the control plane nodes can be wiped":                                 func(b *bench) { b.nodes["cp-2"].err = talos.ErrUnreachable },
		"Could not check that the control plane nodes can be wiped and can rejoin etcd: query etcd": func(b *bench) { b.nodes["cp-2"].etcdErr = etcd.ErrUnreached },
		"Could not check that the object store is outside the cluster": func(b *bench) {
			b.order.Backup.Spec.ObjectStore.Endpoint, b.hosting = "http://objects.storage.svc", gate.Unproven
			b.worker.inspection.Backups[0].Spec.Endpoint = "http://objects.storage.svc"
		},
	} {
		b := newComparison(t, spoil)
		if p := b.plan(); len(p.Blocked) > 0 || len(p.Unknown) != 1 || !strings.HasPrefix(p.Unknown[0], want) {
			t.Errorf("blocked by %v, incomplete: %q; want only %q", p.Blocked, p.Unknown, want)
		}
		if _, err := b.prepare(); !errors.As(err, new(preflight.BlockedError)) {
			t.Errorf("%s: the controller returns %v, want a blocker", want, err)
		}
	}
}

// A name that only the cluster resolves may belong to a store inside the cluster.
func TestUnresolvedStoreIsNotOutside(t *testing.T) {
	b := newComparison(t, func(b *bench) {
		b.order.Backup.Spec.ObjectStore.Endpoint, b.worker.inspection.Backups[0].Spec.Endpoint = "http://objects.storage", "http://objects.storage"
	})
	b.p.StoreAt = preflight.StoreAt(b.api, func(context.Context, string) ([]string, error) { return nil, errors.New("no such host") })
	if p := b.plan(); !slices.Equal(p.Unknown, []string{"Could not check that the object store is outside the cluster: no such host."}) {
		t.Errorf("incomplete checks: %q", p.Unknown)
	}
}

type readOnlyStore struct{ store.Store }

func (readOnlyStore) Probe(context.Context) error { return errors.New("access denied") }

func TestIncompleteCheckHidesNoBlocker(t *testing.T) {
	b := newBench(t)
	b.order.Store, b.order.Operation.Spec.EtcdRestore.Confirm = readOnlyStore{b.at}, "wharf"
	if _, err := b.prepare(); err == nil || !strings.Contains(err.Error(), "access denied") || !strings.Contains(err.Error(), `The confirmation "wharf"`) {
		t.Errorf("got %v", err)
	}
}

func reasons(blocks []restoring.Block) (out []restoring.Reason) {
	for _, b := range blocks {
		out = append(out, b.Reason)
	}
	return out
}

// comparison gives the plan and the offline command the same store and nodes as the controller.
type comparison struct{ *bench }

func newComparison(t *testing.T, spoil func(*bench)) comparison {
	b := newBench(t)
	b.p.StoreAt = StoreAt(b.api, nil)
	b.remove(order())
	spoil(b)
	b.storeMeta()
	change(b.world, types.NamespacedName{Namespace: "default", Name: "nightly"}, &v1alpha1.TalosEtcdBackup{}, false, func(o *v1alpha1.TalosEtcdBackup) { o.Spec = b.order.Backup.Spec })
	return comparison{b}
}

func (c comparison) plan() *plan.Plan {
	open := func(context.Context, *v1alpha1.TalosCluster, *v1alpha1.TalosEtcdBackup, []v1alpha1.TalosMachine) (plan.Access, error) {
		return c, nil
	}
	spec := c.order.Operation.Spec.EtcdRestore
	p, err := plan.Make(c.t.Context(), c.api, open, plan.Request{Namespace: "default", Backup: "nightly", Snapshot: spec.Snapshot, Target: spec.Target, Quorate: c.p.Version}, start)
	c.must(err)
	return p
}

func (c comparison) offlineReasons() []restoring.Reason {
	folder, err := restore.OpenFolder(c.t.TempDir(), c.t.TempDir())
	c.must(err)
	s, spec := c.Sources(), c.order.Operation.Spec.EtcdRestore
	_, err = (&offline.Recovery{
		WithoutUndo: true, // These nodes have no disks to copy.
		Store:       s.Store, Key: s.Key, Authorities: s.Authorities, Nodes: c, Etcd: c, Folder: folder, Worker: c.worker, Quorate: c.p.Version, Now: time.Now,
		ClusterID: s.ClusterID, Snapshot: spec.Snapshot, Target: spec.Target, Endpoints: []string{"192.0.2.1:50000", "192.0.2.2:50000", "192.0.2.3:50000"},
	}).Prepare(c.t.Context())
	blocked, ok := errors.AsType[preflight.BlockedError](err)
	switch {
	case errors.Is(err, offline.ErrBlocked) && strings.Contains(err.Error(), "no complete snapshot"): // Its message names no backup.
		return []restoring.Reason{restoring.BlockedNotListed}
	case !ok:
		c.must(err)
	}
	return reasons(blocked)
}

func (c comparison) Sources() preflight.Sources {
	secrets, _ := c.secrets(c.t.Context(), nil)
	return preflight.Sources{
		Hosting: c.hosting, StoreAt: c.p.StoreAt, Store: c.order.Store, Key: secrets.Key, Authorities: secrets.Authorities, ClusterID: secrets.ClusterID, Probe: c.Probe,
		EachValue: c.EachValue,
		Dial: func(m *v1alpha1.TalosMachine) (restore.Describer, string, error) {
			return c.nodes[m.Name], c.nodes[m.Name].address, nil
		},
	}
}

func (comparison) Alarms(context.Context) ([]string, error) { return nil, nil }
func (comparison) Close() error                             { return nil }

func (c comparison) Inspect(ctx context.Context, name string, _ int64) (snapshot.Inspection, error) {
	return c.worker.Inspect(ctx, name)
}

func (c comparison) Build(ctx context.Context, _ changes.Archive, p changes.Point) (snapshot.Inspection, error) {
	return c.worker.Inspect(ctx, p.Base.Name)
}

func (comparison) KeysThen(context.Context, string) iter.Seq2[string, error] {
	return func(func(string, error) bool) {}
}

func (comparison) KeysNow(context.Context, string) iter.Seq2[etcd.Key, error] {
	return func(func(etcd.Key, error) bool) {}
}

func (c comparison) Probe(ctx context.Context, address string) (restore.Probe, error) {
	return c.probe(ctx, nil, address)
}

func (comparison) EachValue(context.Context, string, string, func(string, []byte)) error { return nil }

func (comparison) RemoveUnstarted(context.Context, string, uint64) error {
	return errors.ErrUnsupported
}

func (c comparison) Node(address string) (restore.NodeClient, error) {
	for _, n := range c.nodes {
		if n.address == address {
			return readOnlyNode{playedNode: n}, nil
		}
	}
	return nil, fmt.Errorf("no node at %s", address)
}

// readOnlyNode panics if a preflight calls a method that would change the node.
type readOnlyNode struct {
	*playedNode
	unusedMethods
}

type unusedMethods struct{ restore.NodeClient }

func (readOnlyNode) EtcdService(context.Context) (restoring.Service, error) {
	return restoring.Service{}, nil
}
