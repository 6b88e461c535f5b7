// Package backup follows the three kinds of backups: it takes snapshots of etcd on a
// schedule and on demand, encrypts them on their way into the object store, reads each
// back and opens it, lists those that are whole, and removes the oldest.
//
// The store is what is so. A snapshot is two objects: its ciphertext, and what is
// written beside it once it is proved. What has the first alone is not whole; it is never
// listed, and removed after a day. So a process may die anywhere: the next one finds
// whole snapshots, and what it takes for leftovers.
package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Reconciler follows backups.
type Reconciler struct {
	// Client writes; Live reads from the API server itself.
	Client client.Client
	Live   client.Reader
	Events events.EventRecorder
	Clock  clock.PassiveClock
	Log    logr.Logger
	// Plane, Source and Etcd reach control planes, Stores the object stores, and Inspector
	// opens what is read back.
	Plane     Plane
	Source    Source
	Etcd      Etcd
	Stores    Stores
	Inspector stored.Inspector
	// Etcds reaches what EtcdBackups need. If it is nil, they are left alone.
	Etcds Etcds
	// ExternalStores opens the store of an ExternalEtcdBackup. If it is nil, those are left alone.
	ExternalStores func(context.Context, *v1alpha1.ExternalEtcdBackup) (store.Store, error)
	// WithoutTalos leaves TalosEtcdBackups alone.
	WithoutTalos bool
	// Scratch is a folder with room for a snapshot in plain for each cluster, which is
	// there while it is opened; empty for the system's.
	Scratch string
	// Version is Quorate's own, for what is written beside a snapshot.
	Version string
	// Metrics may be nil.
	Metrics *Metrics

	metadata   backup.Cache
	turns      turns
	recordings recordings
	memories   memories
	// memberAt replaces recorder.MemberAt in tests.
	memberAt func(string, etcd.Options) recorder.Source
	// readProgress replaces etcd.ReadProgress in tests.
	readProgress func(context.Context, etcd.Options) (etcd.Progress, error)
}

// How soon a backup is looked at again.
const (
	soonest = time.Second      // somebody wrote, or another one of the cluster is at work
	unwell  = 30 * time.Second // something stands in the way
	usual   = 30 * time.Minute // the store has no watch
	// pollPausePerSegment limits a backup that waits for something to about one page of segments a minute.
	pollPausePerSegment = 100 * time.Millisecond
	// reconcileTimeout and takeTimeout bound the time without progress. A snapshot may have to wait for
	// those of other namespaces before it is verified.
	reconcileTimeout = time.Hour
	takeTimeout      = 30 * time.Minute
)

// Reconcile looks at one TalosEtcdBackup and does what is due next.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	return r.reconcile(ctx, request, &v1alpha1.TalosEtcdBackup{})
}

// reconcile reads the backup into b, which is empty.
func (r *Reconciler) reconcile(ctx context.Context, request reconcile.Request, b v1alpha1.Backup) (reconcile.Result, error) {
	ctx, cancel := progress.WithTimeout(ctx, reconcileTimeout)
	defer cancel()
	err := r.Live.Get(ctx, request.NamespacedName, b)
	switch {
	case apierrors.IsNotFound(err):
		r.recordings.end(kindOf(b), request.NamespacedName)
		r.memories.forget(kindOf(b), request.NamespacedName)
		r.Metrics.forget(b, request.NamespacedName)
		return reconcile.Result{}, nil
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("get %s %s: %w", kindOf(b), request, err)
	case !b.GetDeletionTimestamp().IsZero():
		r.recordings.end(kindOf(b), request.NamespacedName)
		r.Metrics.recording(b, 0, 0)
		return reconcile.Result{}, nil // what is stored stays
	}
	free := r.turns.tryLock(turn{kindOf(b), types.NamespacedName{Namespace: b.GetNamespace(), Name: b.BackupSpec().ClusterRef.Name}})
	if free == nil {
		return reconcile.Result{RequeueAfter: soonest}, nil
	}
	defer free()
	r.memories.ensure(b)
	c := r.newCycle(b)
	err = runSteps(ctx, c)
	if apierrors.IsNotFound(err) { // The backup was deleted while a snapshot was taken.
		return reconcile.Result{RequeueAfter: soonest}, nil
	}
	return c.Result(err)
}

// runSteps divides a reconcile into its parts, and runs their steps.
func runSteps(ctx context.Context, c *backupCycle) error {
	continuous := &recordingCycle{backupCycle: c}
	safety := &safetyCycle{backupCycle: c}
	summary := &summary{backupCycle: c, continuous: continuous}
	taker := &taker{backupCycle: c, continuous: continuous, safety: safety}
	checker := &storeChecker{backupCycle: c, taker: taker}
	merger := &merger{backupCycle: c, continuous: continuous, summary: summary}
	pruner := &pruner{backupCycle: c, continuous: continuous}
	verifier := &verifier{backupCycle: c, continuous: continuous, summary: summary}

	continuous.findRecording()
	err := cycle.Steps{
		{"observe", c.subject.observe},
		{"safety request", safety.findSafetyRequest},
		{"reconfigure", continuous.reconfigure}, // New credentials reach the recording even while the store fails.
		{"catalog", c.catalog},
		{"record", continuous.record}, // The watch begins before the snapshot that its changes are replayed on.
		{"first part", safety.prepareFirstPart},
		{"due", taker.decide},
		{"snapshot", taker.snapshot},
		{"offer first part", safety.offerFirstPart},
		{"merge", merger.merge},
		{"prune", pruner.pruneAll},
		{"verify", verifier.verifyChanges}, // It may take minutes, and nothing else depends on it.
	}.Run(ctx)
	if err != nil && !errors.Is(err, cycle.ErrOver) {
		return err
	}
	// A step that ends the cycle has noted why, and the status says it.
	return cycle.Steps{{"hold", continuous.holdRecording}, {"check store", checker.check}, {"status", summary.status}}.Run(ctx)
}

// turn names a cluster. An Etcd and a TalosCluster may have the same name.
type turn struct {
	kind    string
	cluster types.NamespacedName
}

// turns lets one backup of a cluster work at a time.
type turns struct {
	mu    sync.Mutex
	taken map[turn]bool
}

// tryLock takes the cluster's turn and returns what ends it, or nil if another backup has it.
func (t *turns) tryLock(cluster turn) func() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.taken[cluster] {
		return nil
	}
	if t.taken == nil {
		t.taken = map[turn]bool{}
	}
	t.taken[cluster] = true
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.taken, cluster)
	}
}

// The workers are few, since each may have a snapshot in plain in the scratch folder.
var workers = cycle.Workers{All: 6, PerNamespace: 2, FirstRetry: time.Second, LastRetry: time.Minute}

// Setup lets the manager run the reconciler. Its own writes of the status do not wake
// it.
func (r *Reconciler) Setup(m ctrl.Manager) error {
	edited := builder.WithPredicates(predicate.Or(predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{}, cycle.SetBack()))
	if err := m.Add(&r.recordings); err != nil {
		return fmt.Errorf("set up the recordings: %w", err)
	}
	if !r.WithoutTalos {
		b := ctrl.NewControllerManagedBy(m).Named(talosKind).For(&v1alpha1.TalosEtcdBackup{}, edited).WatchesRawSource(r.recordings.source(talosKind))
		if err := workers.Complete(b, r, "TalosEtcdBackups"); err != nil {
			return err
		}
	}
	if r.ExternalStores != nil {
		if err := r.setupExternal(m, edited); err != nil {
			return err
		}
	}
	if r.Etcds == nil {
		return nil
	}
	if err := r.setupSecondParts(m); err != nil {
		return err
	}
	b := ctrl.NewControllerManagedBy(m).Named(etcdKind).For(&v1alpha1.EtcdBackup{}, edited).WatchesRawSource(r.recordings.source(etcdKind)).
		Watches(&v1alpha1.Etcd{}, handler.EnqueueRequestsFromMapFunc(r.backupsOf), builder.WithPredicates(predicate.Funcs{UpdateFunc: concernsBackups}))
	return workers.Complete(b, reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		return r.reconcile(ctx, request, &v1alpha1.EtcdBackup{})
	}), "EtcdBackups")
}
