package etcd

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
)

// keyspace is the prefix /orders/ of a plant.
type keyspace struct {
	*plant
	c *clientv3.Client
}

const ordersPrefix = "/orders/"

func orderKey(i int) string { return fmt.Sprintf("%s%05d", ordersPrefix, i) }

// do returns the revision after the operations.
func (k keyspace) do(ops ...clientv3.Op) int64 {
	k.t.Helper()
	response, err := k.c.Txn(k.t.Context()).Then(ops...).Commit()
	must(k.t, err)
	return response.Header.Revision
}

// fill writes keys with binary values of about a size, in transactions of perTxn keys.
func (k keyspace) fill(keys, size, perTxn int) (revision int64) {
	k.t.Helper()
	for first := 0; first < keys; first += perTxn {
		var puts []clientv3.Op
		for i := first; i < min(keys, first+perTxn); i++ {
			puts = append(puts, clientv3.OpPut(orderKey(i), fmt.Sprint("\x00\xff", i, strings.Repeat("v", size))))
		}
		revision = k.do(puts...)
	}
	return revision
}

func (k keyspace) wipe() int64 { return k.do(clientv3.OpDelete(ordersPrefix, clientv3.WithPrefix())) }

func (k keyspace) values() map[string]string {
	k.t.Helper()
	response, err := k.c.Get(k.t.Context(), ordersPrefix, clientv3.WithPrefix())
	must(k.t, err)
	values := map[string]string{}
	for _, kv := range response.Kvs {
		values[string(kv.Key)] = string(kv.Value)
	}
	return values
}

func (k keyspace) want(values map[string]string) {
	k.t.Helper()
	if got := k.values(); !maps.Equal(got, values) {
		k.t.Fatalf("there are %d keys, want %d, or their values differ", len(got), len(values))
	}
}

// order creates the operation undelete, as a manifest would.
func (k keyspace) order(revision int64, spec v1alpha1.KeysRestore) *v1alpha1.EtcdOperation {
	k.t.Helper()
	spec.Prefix, spec.Target = ordersPrefix, &v1alpha1.RestoreTarget{Revision: revision}
	op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Namespace: k.ns, Name: "undelete"}, Spec: v1alpha1.EtcdOperationSpec{
		Kind: v1alpha1.OperationRestoreKeys, EtcdRef: v1alpha1.LocalRef{Name: k.name}, Confirm: k.name, ClusterID: k.get().Status.ClusterID,
		RestoreKeys: &spec,
	}}
	must(k.t, admin.Create(k.t.Context(), op))
	return op
}

// ends waits for the end of an operation, deletes it, and returns its counts without the bytes.
func (k keyspace) ends(op *v1alpha1.EtcdOperation, phase v1alpha1.OperationPhase, words string) v1alpha1.KeyCounts {
	k.t.Helper()
	k.until("the operation to end", func(*v1alpha1.Etcd) error {
		if err := admin.Get(k.t.Context(), client.ObjectKeyFromObject(op), op); err != nil || op.Ended() {
			return err
		}
		return fmt.Errorf("%w: %s", errNotYet, op.Status.Message)
	})
	if k.t.Log(op.Status.Message); op.Status.Phase != phase || !strings.Contains(op.Status.Message, words) {
		k.t.Fatalf("the operation is %s, want %s with %q", op.Status.Phase, phase, words)
	}
	must(k.t, admin.Delete(k.t.Context(), op))
	if op.Status.Keys == nil {
		return v1alpha1.KeyCounts{}
	}
	op.Status.Keys.Bytes = 0
	return op.Status.Keys.KeyCounts
}

func TestRestoreKeys(t *testing.T) {
	t.Parallel()
	p := newSecured(t, 3, "tls: {}, auth: {}")
	k := keyspace{p, p.as(loginOf(t, p.readSecret("main-quorate-root")))}
	k.fill(250, 10, 100)
	k.do(clientv3.OpPut(orderKey(7), strings.Repeat("x", 1500<<10)), clientv3.OpPut(orderKey(8), ""), clientv3.OpPut("/orders0", "beside the prefix"))
	original := k.values()
	var leases [2]clientv3.LeaseID
	var revision int64
	for i := range leases {
		lease, err := k.c.Grant(t.Context(), 3600)
		must(t, err)
		leases[i], revision = lease.ID, k.do(clientv3.OpPut(fmt.Sprint(ordersPrefix, "lock-", i), "held", clientv3.WithLease(lease.ID)))
	}
	v := p.backUp()
	snapshot := v.take()
	k.do(clientv3.OpDelete(ordersPrefix, clientv3.WithPrefix()), clientv3.OpDelete("/orders0"))
	_, err := k.c.Revoke(t.Context(), leases[1])
	must(t, err)
	k.do(clientv3.OpPut(orderKey(1), "newer"))
	const command = "restore keys main --prefix " + ordersPrefix
	atRevision := fmt.Sprint(command, " --revision ", revision)

	p.quorate(atRevision+" --plan", 0, "from the running cluster", "249 missing", "1 different, will be kept", "2 skipped for a lease")
	k.want(map[string]string{orderKey(1): "newer"})
	p.quorate(atRevision+" --override --follow", 0, "249 created, 1 kept with another value, 2 skipped for a lease")
	withNewer := maps.Clone(original)
	withNewer[orderKey(1)] = "newer"
	k.want(withNewer)
	p.quorate(atRevision+" --override -o json", 0, "No key would be written", `"identical": 249`)

	p.quorate(command+" --snapshot "+snapshot+" --overwrite --include-leased --override --follow", 0, "1 created, 1 overwritten, 249 identical, 1 skipped for a lease")
	_, err = k.c.Revoke(t.Context(), leases[0]) // The restored key goes with its lease.
	must(t, err)
	k.want(original)

	// Only the history inside a later snapshot has this value.
	original[orderKey(2)] = "between two snapshots"
	atRevision = fmt.Sprint(command, " --revision ", k.do(clientv3.OpPut(orderKey(2), original[orderKey(2)])))
	wiped := k.wipe()
	v.take()
	_, err = k.c.Compact(t.Context(), wiped)
	must(t, err)
	p.quorate(atRevision+" --override", 1, "Blocked", "has compacted revision", "--backup")
	p.quorate(command+" --plan", 0, "The source has no key with this prefix")
	p.quorate(atRevision+" --backup yearly --override --follow", 0, "from EtcdBackup yearly", "250 created")
	k.want(original)

	if beside, err := k.c.Get(t.Context(), "/orders0"); err != nil || beside.Count != 0 {
		t.Errorf("a key without the prefix was restored (%v)", err)
	}
	var left v1alpha1.EtcdOperationList
	if must(t, admin.List(t.Context(), &left, client.InNamespace(p.ns))); len(left.Items) != 3 {
		t.Errorf("there are %d operations, want the 3 that were no dry runs", len(left.Items))
	}
}

func TestRestoreKeysAtATime(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	k, v := keyspace{p, p.client()}, p.backUp(continuously)
	v.records(k.do(clientv3.OpPut("first", "")), 1)
	written := v.records(k.fill(20, 10, 5), 1).Continuous.Ranges[0].To
	at := v.until("a later second", func(s v1alpha1.TalosEtcdBackupStatus) bool { return s.Continuous.Ranges[0].To.After(written.Time) }).Continuous.Ranges[0].To
	want := k.values()
	v.records(k.wipe(), 1)
	p.quorate("restore keys main --override --follow --prefix "+ordersPrefix+" --time "+at.UTC().Format(time.RFC3339), 0, "20 created")
	k.want(want)
}

func TestRestoreKeysLeavesLaterChangesAlone(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"3.5.35", "3.6.16", version} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			p := newSecured(t, 1, "version: "+release+`, options: {max-txn-ops: 16, max-request-bytes: 65536}`)
			k := keyspace{p, p.client()}
			revision := k.fill(120, 2000, 10)
			want := k.values()
			k.wipe()
			planned := k.do(clientv3.OpPut(orderKey(0), "before"), clientv3.OpPut(orderKey(1), "before"), clientv3.OpPut(orderKey(2), "before"))
			k.do(clientv3.OpPut(orderKey(1), "after"), clientv3.OpDelete(orderKey(2)), clientv3.OpPut(orderKey(3), "after"), clientv3.OpPut(orderKey(4), "after"))
			k.do(clientv3.OpDelete(orderKey(4)))
			want[orderKey(1)], want[orderKey(3)] = "after", "after"
			delete(want, orderKey(2))
			delete(want, orderKey(4))
			spec := v1alpha1.KeysRestore{Overwrite: true, PlannedRevision: planned}
			if got := k.ends(k.order(revision, spec), v1alpha1.PhaseCompleted, ""); got != (v1alpha1.KeyCounts{Created: 115, Overwritten: 1, Changed: 4}) {
				t.Errorf("the counts are %+v", got)
			}
			k.want(want)

			// A GitOps tool creates the operation again, before and after a compaction.
			wiped := k.wipe()
			k.ends(k.order(revision, spec), v1alpha1.PhaseCompleted, "0 created, 120 changed after the plan")
			_, err := k.c.Compact(t.Context(), wiped)
			must(t, err)
			k.ends(k.order(revision, spec), v1alpha1.PhasePaused, "has compacted its history since the plan")
			k.ends(k.order(revision, v1alpha1.KeysRestore{PlannedRevision: wiped + 1000}), v1alpha1.PhasePaused, "The plan is not for this cluster")
			k.want(map[string]string{})

			// The largest value that a put can have does not fit into a transaction.
			size := 65536
			for ; size > 65000; size -= 8 {
				if _, err := k.c.Put(t.Context(), orderKey(0), strings.Repeat("x", size)); err == nil {
					break
				}
			}
			want = map[string]string{orderKey(1): strings.Repeat("x", size-100)}
			revision = k.do(clientv3.OpPut(orderKey(1), want[orderKey(1)]))
			k.ends(k.order(revision, v1alpha1.KeysRestore{PlannedRevision: k.wipe()}), v1alpha1.PhasePaused, "Cannot write 1 key")
			k.want(want)
		})
	}
}

func TestRestoreKeysStopsBeforeTheQuota(t *testing.T) {
	t.Parallel()
	// The history keeps the deleted keys, so they do not fit a second time.
	const keys = 360
	prepare := func(t *testing.T) (k keyspace, revision, planned int64) {
		p := newPlant(t, 1, withSmallQuota)
		k = keyspace{p, p.client()}
		revision = k.fill(keys, 100<<10, 10)
		return k, revision, k.wipe()
	}
	t.Run("the quota is too small", func(t *testing.T) {
		t.Parallel()
		k, revision, planned := prepare(t)
		k.quorate(fmt.Sprint("restore keys main --plan --prefix ", ordersPrefix, " --revision ", revision), 1, "too close to its quota")
		if got := k.ends(k.order(revision, v1alpha1.KeysRestore{PlannedRevision: planned}), v1alpha1.PhasePaused, "too close to its quota"); got.Created == 0 || int(got.Created) != len(k.values()) {
			t.Errorf("the counts are %+v, and there are %d keys", got, len(k.values()))
		}
		k.do(clientv3.OpPut("a client", "can still write"))
		if alarms, err := k.c.AlarmList(t.Context()); err != nil || len(alarms.Alarms) > 0 {
			t.Errorf("the alarms are %v (%v)", alarms, err)
		}
	})
	t.Run("a larger quota has not reached the members", func(t *testing.T) {
		t.Parallel()
		k, revision, planned := prepare(t)
		// The API server refuses the new pod template, so the StatefulSet and the pod keep the old quota.
		k.change(`{"etcd": {"quotaBackendBytes": 268435456}, "pod": {"tolerations": [{"key": "not a key", "operator": "Exists"}]}}`)
		k.until("the larger quota in the status", func(e *v1alpha1.Etcd) error { return expect(e.Status.Space.Quota.String() == "256Mi") })
		op := k.order(revision, v1alpha1.KeysRestore{PlannedRevision: planned})
		const waiting = "quota is unknown"
		k.until("the operation to wait or end", func(*v1alpha1.Etcd) error {
			if err := admin.Get(t.Context(), client.ObjectKeyFromObject(op), op); err != nil {
				return err
			}
			return expect(op.Ended() || strings.Contains(op.Status.Message, waiting))
		})
		if written := len(k.values()); op.Ended() || written > 0 {
			t.Fatalf("the operation is %s after %d keys: %s", op.Status.Phase, written, op.Status.Message)
		}

		k.change(`{"pod": null}`)
		if got := k.ends(op, v1alpha1.PhaseCompleted, ""); got.Created != keys {
			t.Errorf("the counts are %+v", got)
		}
	})
}

// It stops the controllers, so it is not parallel.
func TestRestoreKeysIsInterrupted(t *testing.T) {
	const keys = 40_000
	p := newPlant(t, 1)
	k := keyspace{p, p.client()}
	revision := k.fill(keys, 1, 100)
	want := k.values()
	awaitKey := func(i int) {
		must(t, cluster.Until(t.Context(), "a restored key", func(ctx context.Context) error {
			if got, err := k.c.Get(ctx, orderKey(i)); err != nil || got.Count == 1 {
				return err
			}
			return errNotYet
		}))
	}
	op := k.order(revision, v1alpha1.KeysRestore{PlannedRevision: k.wipe()})
	awaitKey(0)
	must(t, admin.Delete(t.Context(), op))
	rest := k.ends(k.order(revision, v1alpha1.KeysRestore{DryRun: true}), v1alpha1.PhaseCompleted, "") // It waits for the namespace's worker.
	if rest.Created == 0 || rest.Created+rest.Identical != keys || int(rest.Identical) != len(k.values()) {
		t.Fatalf("after the deletion of the operation, the counts are %+v", rest)
	}

	// The manager stops half-way, and a client deletes a key that was just restored.
	op = k.order(revision, v1alpha1.KeysRestore{PlannedRevision: k.do(clientv3.OpPut("plan", ""))})
	awaitKey(int(rest.Identical))
	withoutControllers(t, func() {
		written := len(k.values())
		if written == keys {
			t.Fatal("the operation had ended already")
		}
		k.do(clientv3.OpDelete(orderKey(written - 1)))
		delete(want, orderKey(written-1))
	})
	if got := k.ends(op, v1alpha1.PhaseCompleted, ""); got.Created+got.Identical+got.Changed != keys {
		t.Errorf("the counts are %+v", got)
	}
	k.want(want)
}

func TestRestoreKeysGivesWayToAFullRestore(t *testing.T) {
	t.Parallel()
	p := newSecured(t, 1, "options: {max-txn-ops: 16}") // Small transactions make the key restore outlast the start of the other one.
	k := keyspace{p, p.client()}
	revision := k.fill(32_000, 1, 16)
	planned := k.wipe()
	snapshot := p.backUp().take()
	op := k.order(revision, v1alpha1.KeysRestore{PlannedRevision: planned})
	k.until("a restored key", func(*v1alpha1.Etcd) error {
		if len(k.values()) == 0 {
			return errNotYet
		}
		return nil
	})
	p.quorate(restoreLine+" --snapshot "+snapshot, 0)
	k.ends(op, v1alpha1.PhasePaused, "Wait until that")
	keyspace{p, p.client()}.want(map[string]string{})
}
