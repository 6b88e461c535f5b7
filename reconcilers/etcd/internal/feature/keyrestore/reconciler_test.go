package keyrestore

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/metrics"
)

// world has an Etcd and an operation. Its interlock is closed, so an admitted operation gets no further than that.
type world struct {
	etcd    *v1alpha1.Etcd
	op      *v1alpha1.EtcdOperation
	clock   *clocktesting.FakeClock
	phase   v1alpha1.OperationPhase
	message string
}

const interlocked = "Waiting to try again: Kubernetes is being restored."

func (*world) Wait(context.Context, string, string) (string, error) {
	return "Kubernetes is being restored.", nil
}

func (*world) MarkObserved(context.Context, *v1alpha1.EtcdOperation) error { return nil }

func (w *world) Report(_ context.Context, _ *v1alpha1.EtcdOperation, phase v1alpha1.OperationPhase, _ v1alpha1.RecoveryStep, message string) error {
	w.phase, w.message = phase, message
	return nil
}

// newWorld returns a function that reconciles once, and reports whether the operation is requeued.
func newWorld(t *testing.T, change func(*world)) (_ *world, reconcileOnce func() bool) {
	w := &world{clock: clocktesting.NewFakeClock(time.Now())}
	w.etcd = &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(3))}, Status: v1alpha1.EtcdStatus{ClusterID: "c1"}}
	w.op = &v1alpha1.EtcdOperation{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "undelete", UID: "first", Annotations: map[string]string{v1alpha1.AnnotationObservedUID: "first"}},
		Spec: v1alpha1.EtcdOperationSpec{
			Kind: v1alpha1.OperationRestoreKeys, EtcdRef: v1alpha1.LocalRef{Name: "orders"}, ClusterID: "c1",
			RestoreKeys: &v1alpha1.KeysRestore{Target: &v1alpha1.RestoreTarget{Revision: 7}, PlannedRevision: 9},
		},
	}
	change(w)
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	api := fake.NewClientBuilder().WithScheme(scheme).WithObjects(w.etcd, w.op).Build()
	r := &Reconciler{Client: api, Live: api, Clock: w.clock, Operations: w, Metrics: metrics.Discard, Interlock: w,
		Options: func(context.Context, *v1alpha1.Etcd) (etcdclient.Options, error) {
			return etcdclient.Options{Endpoints: []string{"unix://" + t.TempDir() + "/unused"}}, nil
		},
	}
	return w, func() bool {
		result, err := r.Reconcile(t.Context(), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(w.op)})
		if err != nil {
			t.Fatal(err)
		}
		return result.RequeueAfter > 0
	}
}

func TestAdmission(t *testing.T) {
	const pending, running, paused = v1alpha1.PhasePending, v1alpha1.PhaseRunning, v1alpha1.PhasePaused
	start := func(w *world) {
		w.op.Status.Keys = &v1alpha1.KeysStatus{PlannedRevision: 9, KeyCounts: v1alpha1.KeyCounts{Created: 200}}
	}
	loseQuorum := func(w *world) {
		w.etcd.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionFalse}}
	}
	withVersion := func(last v1alpha1.Release) func(*world) {
		return func(w *world) {
			w.etcd.Status.Members = []v1alpha1.EtcdMember{{Name: "orders-0", Version: "3.5.35"}, {}, {Name: "orders-2", Version: last}}
		}
	}
	wrote := func(counts v1alpha1.KeyCounts, dryRun bool) func(*world) {
		return func(w *world) {
			w.op.Spec.RestoreKeys.DryRun, w.op.Status.Keys = dryRun, &v1alpha1.KeysStatus{PlannedRevision: 9, KeyCounts: counts}
		}
	}
	for name, test := range map[string]struct {
		change  func(*world)
		phase   v1alpha1.OperationPhase
		message string
	}{
		"admitted":            {func(*world) {}, pending, interlocked},
		"another kind":        {func(w *world) { w.op.Spec.Kind = v1alpha1.OperationRestore }, "", ""},
		"ended":               {func(w *world) { w.op.Status.Phase = paused }, "", ""},
		"no plan":             {func(w *world) { w.op.Spec.RestoreKeys.PlannedRevision = 0 }, paused, "has no plan"},
		"no payload":          {func(w *world) { w.op.Spec.RestoreKeys = nil }, paused, "has no plan"},
		"no Etcd":             {func(w *world) { w.etcd.Name = "other" }, paused, "The Etcd was deleted."},
		"a later Etcd":        {func(w *world) { w.etcd.CreationTimestamp = metav1.Now() }, paused, "an earlier Etcd"},
		"a copy":              {func(w *world) { w.op.UID = "second" }, paused, "is a copy"},
		"restored by Velero":  {func(w *world) { w.op.Labels = map[string]string{"velero.io/restore-name": "x"} }, paused, "is a copy"},
		"another cluster":     {func(w *world) { w.etcd.Status.ClusterID = "c2" }, paused, "the Etcd has cluster c2 now"},
		"held":                {func(w *world) { w.etcd.Annotations = map[string]string{v1alpha1.AnnotationHeldByRestore: "7"} }, paused, "is on hold"},
		"hibernated":          {func(w *world) { *w.etcd.Spec.Replicas = 0 }, paused, "is hibernated"},
		"different data":      {func(w *world) { w.etcd.Status.Repair.DataDisputed = true }, paused, "have different data"},
		"a safety snapshot":   {func(w *world) { w.etcd.Status.SnapshotRequest = &v1alpha1.SnapshotRequest{UndoOf: "x"} }, paused, "is being restored"},
		"a restore half-way":  {func(w *world) { start(w); w.etcd.Status.Recovery = &v1alpha1.Recovery{} }, paused, "The keys that were written stay (200 created)."},
		"paused":              {func(w *world) { w.etcd.Spec.Paused = true }, paused, "The Etcd is paused."},
		"paused half-way":     {func(w *world) { start(w); w.etcd.Spec.Paused = true }, running, interlocked},
		"no quorum":           {loseQuorum, paused, "has no quorum"},
		"no quorum, half-way": {func(w *world) { start(w); loseQuorum(w) }, running, interlocked},
		"etcd 3.5.12":         {withVersion("3.5.12"), paused, "orders-2 runs etcd 3.5.12"},
		"etcd 3.5.13":         {withVersion("3.5.13"), pending, interlocked},
		"many bytes written":  {wrote(v1alpha1.KeyCounts{Created: 100, Bytes: 100 << 20}, false), paused, "Run quorate restore keys again"},
		"many keys written":   {wrote(v1alpha1.KeyCounts{Overwritten: 300_000, Bytes: 3 << 20}, false), paused, "Run quorate restore keys again"},
		"many keys compared":  {wrote(v1alpha1.KeyCounts{Created: 300_000, Bytes: 100 << 20}, true), running, interlocked},
	} {
		w, reconcileOnce := newWorld(t, test.change)
		if waits := reconcileOnce(); w.phase != test.phase || !strings.Contains(w.message, test.message) || waits != (test.message == interlocked) {
			t.Errorf("%s: the operation is %s (requeued: %t): %s", name, w.phase, waits, w.message)
		}
	}
}

// etcd gives this error also while it is frozen for a restore, when its database is not full.
func TestNoSpaceIsLeftToTheNextCheck(t *testing.T) {
	if why := whyFinal(fmt.Errorf("write keys: %w", rpctypes.ErrNoSpace)); why != "" {
		t.Errorf("the operation ends with %q", why)
	}
}

func TestBacklogIsNotAskedForAgain(t *testing.T) {
	for _, err := range []error{etcdclient.ErrLargeBacklog, fmt.Errorf("%w: %w", etcdclient.ErrCatchUp, etcdclient.ErrUnreached)} {
		if why := whyFinal(err); !strings.HasSuffix(why, planAgain) {
			t.Errorf("after %q, the operation ends with %q", err, why)
		}
	}
}

func TestWaitEndsAtTheProgressDeadline(t *testing.T) {
	w, reconcileOnce := newWorld(t, func(*world) {})
	reconcileOnce()
	if w.clock.Step(time.Minute); !reconcileOnce() {
		t.Fatalf("after a minute, the operation is %s: %s", w.phase, w.message)
	}
	if w.clock.Step(time.Hour); reconcileOnce() || w.phase != v1alpha1.PhasePaused || !strings.HasPrefix(w.message, "The progress deadline has passed: Kubernetes is being restored.") {
		t.Errorf("after an hour, the operation is %s: %s", w.phase, w.message)
	}
}
