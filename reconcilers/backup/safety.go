package backup

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/reconcilers/cycle"
)

const (
	// safetyController saves the second parts of safety snapshots, so that they wait for no snapshot of any backup.
	safetyController = "safetysnapshot"
	// writeAttempts bounds how many edits of the backup the report of a second part outlasts.
	writeAttempts = 5
)

// safetyWorkers only wait for etcd and the store.
var safetyWorkers = cycle.Workers{All: 32, PerNamespace: 16, FirstRetry: 50 * time.Millisecond, LastRetry: 4 * time.Second}

// saveSecondPart answers a request that names its last revision. etcd rejects writes meanwhile.
func (r *Reconciler) saveSecondPart(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	state := r.backups.find(etcdKind, request.NamespacedName)
	second, e := state.engine.SecondPart(), &v1alpha1.Etcd{}
	if second == nil {
		return reconcile.Result{}, nil // SecondPartIsReady asks for another reconcile.
	}
	if err := r.Client.Get(ctx, client.ObjectKey{Namespace: request.Namespace, Name: second.Base.Cluster}, e); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	if lastRevisionOf(e) == 0 || !e.Status.SnapshotRequest.Since.Equal(&second.Requested) {
		return reconcile.Result{}, nil
	}
	saved, failure := second.Save(ctx, e.Status.SnapshotRequest, e.Status.Repair.LastMismatch.Time)
	if ctx.Err() != nil {
		return reconcile.Result{}, ctx.Err() // The next manager continues.
	}
	return reconcile.Result{}, state.writer.write(ctx, func(ctx context.Context) error {
		return r.reportSecondPart(ctx, request.NamespacedName, second.Requested, saved, failure)
	})
}

// reportSecondPart lists the snapshot as the next listing of the store will, or reports the failure.
func (r *Reconciler) reportSecondPart(
	ctx context.Context, name client.ObjectKey, requested metav1.Time, saved snapshot.Meta, failure string,
) (err error) {
	for range writeAttempts {
		b := &v1alpha1.EtcdBackup{}
		if err := r.Live.Get(ctx, name, b); err != nil || b.Status.Safety == nil || !b.Status.Safety.Requested.Equal(&requested) {
			return client.IgnoreNotFound(err)
		}
		err = cycle.PatchStatus(ctx, r.Client, b, func(b *v1alpha1.EtcdBackup) {
			if s := &b.Status; failure != "" {
				s.Safety.Failure = failure
			} else if !slices.ContainsFunc(s.Snapshots, func(s v1alpha1.Snapshot) bool { return s.Name == saved.Name }) {
				s.Snapshots = append([]v1alpha1.Snapshot{stored.Listed(saved)}, s.Snapshots[:min(len(s.Snapshots), backup.MaxListed-1)]...)
			}
		})
		if !apierrors.IsConflict(err) {
			break
		}
	}
	return err
}

// lastRevisionOf returns the revision up to which an Etcd asks for a second part, or 0.
func lastRevisionOf(e *v1alpha1.Etcd) int64 {
	if r := e.Status.SnapshotRequest; r != nil && r.InParts {
		return r.LastRevision
	}
	return 0
}

func (r *Reconciler) setupSecondParts(m ctrl.Manager) error {
	stopped := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		was, is := e.ObjectOld.(*v1alpha1.Etcd), e.ObjectNew.(*v1alpha1.Etcd)
		return lastRevisionOf(is) != 0 && !equality.Semantic.DeepEqual(was.Status.SnapshotRequest, is.Status.SnapshotRequest)
	}}
	b := ctrl.NewControllerManagedBy(m).Named(safetyController).WatchesRawSource(r.backups.source(safetyController)).
		Watches(&v1alpha1.Etcd{}, handler.EnqueueRequestsFromMapFunc(r.backupsOf), builder.WithPredicates(stopped))
	return safetyWorkers.Complete(b, reconcile.Func(r.saveSecondPart), "safety snapshots")
}
