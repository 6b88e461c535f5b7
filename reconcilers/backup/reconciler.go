// Package backup is the controller for the three kinds of backups. It reads their Secrets and their clusters, runs a
// cycle of internal/backup/engine, and reports the outcome in conditions, events and metrics.
package backup

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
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
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/limit"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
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
	Inspector changes.Rebuilder
	// Etcds reaches what EtcdBackups need. If it is nil, they are left alone.
	Etcds Etcds
	// ExternalStores opens the store of an ExternalEtcdBackup. If it is nil, those are left alone.
	ExternalStores func(context.Context, *v1alpha1.ExternalEtcdBackup) (store.Store, error)
	// ServesExternalEtcds is set if ExternalEtcds can be read, and their controller runs.
	ServesExternalEtcds bool
	// WithoutTalos leaves TalosEtcdBackups alone.
	WithoutTalos bool
	// Scratch is a folder with room for a snapshot in plain for each cluster, which is
	// there while it is opened; empty for the system's.
	Scratch string
	// Version is Quorate's own, for what is written beside a snapshot.
	Version string
	// Metrics may be nil.
	Metrics *Metrics

	metadata backup.Cache
	turns    limit.Counter
	backups  registry
	// memberAt replaces recorder.MemberAt in tests.
	memberAt func(string, etcd.Options) recorder.Source
	// readProgress replaces etcd.ReadProgress in tests.
	readProgress func(context.Context, etcd.Options) (etcd.Progress, error)
}

// reconcileTimeout bounds the time without progress.
const reconcileTimeout = time.Hour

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
		r.backups.end(kindOf(b), request.NamespacedName)
		r.Metrics.named(kindOf(b), request.NamespacedName).Forget()
		return reconcile.Result{}, nil
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("get %s %s: %w", kindOf(b), request, err)
	case !b.GetDeletionTimestamp().IsZero():
		r.backups.end(kindOf(b), request.NamespacedName)
		r.Metrics.of(b).ForgetRecording()
		return reconcile.Result{}, nil // what is stored stays
	}
	r.Metrics.of(b).ObserveEtcd(b.BackupSpec().ClusterRef.Name)
	cluster := clusterKey(kindOf(b), b.GetNamespace(), b.BackupSpec().ClusterRef.Name)
	if hasTurn := r.turns.TryAcquire(cluster, 1, onePerCluster) == nil; !hasTurn {
		return reconcile.Result{RequeueAfter: engine.Soonest}, nil
	}
	defer r.turns.Release(cluster, 1)
	h := r.newHost(b, r.backups.ensure(b))
	h.recordOverride(ctx)
	input := h.input()
	if input.Settings.HasSibling, err = r.hasSibling(ctx, b); err != nil {
		return reconcile.Result{}, err
	}
	again, err := h.state.engine.Run(ctx, input)
	if apierrors.IsNotFound(err) { // The backup was deleted while a snapshot was taken.
		return reconcile.Result{RequeueAfter: engine.Soonest}, nil
	}
	h.frame.AgainWithin(again)
	return h.frame.Result(err)
}

// onePerCluster lets one backup of a cluster work at a time.
var onePerCluster = limit.Max{All: math.MaxInt64, PerKey: 1}

// clusterKey includes the kind, because an Etcd and a TalosCluster may have the same name.
func clusterKey(kind, namespace, name string) string { return kind + "/" + namespace + "/" + name }

// The workers are few, since each may have a snapshot in plain in the scratch folder.
var workers = cycle.Workers{All: 6, PerNamespace: 2, FirstRetry: time.Second, LastRetry: time.Minute}

// Setup lets the manager run the reconciler. Its own writes of the status do not wake
// it.
func (r *Reconciler) Setup(m ctrl.Manager) error {
	edited := builder.WithPredicates(predicate.Or(cycle.Edited(), cycle.SetBack()))
	if err := m.Add(&r.backups); err != nil {
		return fmt.Errorf("set up the recordings: %w", err)
	}
	if !r.WithoutTalos {
		b := ctrl.NewControllerManagedBy(m).Named(talosKind).For(&v1alpha1.TalosEtcdBackup{}, edited).
			WatchesRawSource(r.backups.source(talosKind))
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
	b := ctrl.NewControllerManagedBy(m).Named(etcdKind).For(&v1alpha1.EtcdBackup{}, edited).WatchesRawSource(r.backups.source(etcdKind)).
		Watches(&v1alpha1.Etcd{}, handler.EnqueueRequestsFromMapFunc(r.backupsOf), builder.WithPredicates(predicate.Funcs{UpdateFunc: concernsBackups}))
	return workers.Complete(b, reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		return r.reconcile(ctx, request, &v1alpha1.EtcdBackup{})
	}), "EtcdBackups")
}
