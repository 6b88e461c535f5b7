package restore

import (
	"context"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

// This file tests the rows of docs/development/races.md for TalosOperations.

// newPreparingBench returns a bench whose reconciler uses the real Preparer.
func newPreparingBench(t *testing.T, more ...client.Object) *bench {
	t.Helper()
	b := newBench(t, more...)
	b.storeMeta()
	b.r.Preparing = b.p
	return b
}

// secondOrder returns an operation that was created so long after the operation rewind.
func secondOrder(after time.Duration) *v1alpha1.TalosOperation {
	op := order()
	op.Name, op.UID, op.CreationTimestamp = "second", "second-1", metav1.NewTime(op.CreationTimestamp.Add(after))
	return op
}

// reconcileOperation returns the operation's status after one reconcile.
func (w *world) reconcileOperation(name string) v1alpha1.TalosOperationStatus {
	w.t.Helper()
	key, op := types.NamespacedName{Namespace: "default", Name: name}, &v1alpha1.TalosOperation{}
	_, err := w.r.Reconcile(w.t.Context(), reconcile.Request{NamespacedName: key})
	w.must(err)
	w.must(w.api.Get(w.t.Context(), key, op))
	return op.Status
}

func wantMessage(t *testing.T, status v1alpha1.TalosOperationStatus, want string) {
	t.Helper()
	if status.EtcdRestore == nil || !strings.Contains(status.EtcdRestore.Message, want) {
		t.Errorf("the operation is %s with %+v, want the message %q", status.Phase, status.EtcdRestore, want)
	}
}

func wantPausedUnchanged(t *testing.T, status v1alpha1.TalosOperationStatus, cause string) {
	t.Helper()
	if status.Phase != v1alpha1.PhasePaused || !strings.HasPrefix(status.FailureReason, unchanged+cause) {
		t.Errorf("the operation is %s with %q, want Paused with %q", status.Phase, status.FailureReason, cause)
	}
}

func (w *world) wantMarkerOf(operation string) {
	w.t.Helper()
	if m := w.loaded(); m == nil || m.OperationName() != operation {
		w.t.Errorf("the store has the marker %+v, want that of %s", m, operation)
	}
}

func TestRaceOfTwoOperations(t *testing.T) {
	t.Run("the younger one is reconciled first", func(t *testing.T) {
		// In the same second, the name decides.
		for _, after := range []time.Duration{0, time.Second} {
			b := newPreparingBench(t, secondOrder(after))
			wantPausedUnchanged(t, b.reconcileOperation("second"), "Operation rewind of cluster quay has not finished (Pending).")
			b.look()
			b.wantMarkerOf("rewind")
		}
	})
	t.Run("the older one is reconciled first", func(t *testing.T) {
		b := newPreparingBench(t, secondOrder(time.Second))
		undo := b.p.Undo
		b.p.Undo = func(ctx context.Context, o Order) (string, error) {
			b.p.Undo = undo // Without the lock, the second operation would get here too.
			wantMessage(t, b.reconcileOperation("second"), `for "restore etcd by talosoperation rewind"`)
			return undo(ctx, o)
		}
		b.look()
		wantMessage(t, b.reconcileOperation("second"), "Restore rewind is in progress.")
		b.wantMarkerOf("rewind")
	})
}

// The API server sets the creation time before it asks the webhook, so the older operation can be stored later. Neither
// preflight then objects to the other operation, and with two stores, neither write of a marker fails.
func TestRaceOfTwoOperationsWithTwoStores(t *testing.T) {
	weekly, second := nightly(), secondOrder(time.Second)
	weekly.Name, second.Spec.EtcdRestore.BackupRef.Name = "weekly", "weekly"
	w := newWorld(t, weekly, second)
	empty, err := store.NewFolder(t.TempDir())
	w.must(err)
	w.r.Stores = func(_ context.Context, b *v1alpha1.TalosEtcdBackup) (store.Store, error) {
		return map[string]store.Store{"nightly": empty, "weekly": w.at}[b.Name], nil
	}
	lock := w.r.Lock
	w.r.Lock = func(ctx context.Context, cluster types.NamespacedName, operation string) (*lease.Held, error) {
		w.r.Lock = lock
		w.reconcileOperation("second")
		w.prep = func(o Order) (*restore.Marker, error) {
			t.Fatalf("%s is prepared although another restore has begun", o.Operation.Name)
			return nil, nil
		}
		return lock(ctx, cluster, operation)
	}
	if result := w.look(); result.RequeueAfter == 0 {
		t.Error("the operation is not reconciled again")
	}
	wantMessage(t, w.reconcileOperation("rewind"), "Restore second is in progress.")
	w.wantMarkerOf("second")
}

func TestRaceOfAnOperationWithItsBackup(t *testing.T) {
	foreign := nightly()
	foreign.Spec.ClusterRef.Name = "wharf"
	for cause, successor := range map[string]*v1alpha1.TalosEtcdBackup{
		"TalosEtcdBackup default/nightly does not exist.":               nil,
		"Backup nightly belongs to cluster wharf, not to cluster quay.": foreign,
	} {
		b := newPreparingBench(t)
		if b.remove(nightly()); successor != nil {
			b.must(b.api.Create(t.Context(), successor))
		}
		wantPausedUnchanged(t, b.reconcileOperation("rewind"), cause)
		if m := b.loaded(); m != nil {
			t.Errorf("the restore has begun: %+v", m)
		}
	}
}
