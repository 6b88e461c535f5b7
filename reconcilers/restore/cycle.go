package restore

import (
	"context"
	"errors"
	"fmt"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/epoch"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// restoreCycle is one reconcile of one operation: what was read, and what is to be said.
type restoreCycle struct {
	*Reconciler
	cycle.Frame[*v1alpha1.TalosOperation]
	log logr.Logger
	op  *v1alpha1.TalosOperation

	// cluster and backup are nil where there are none.
	cluster *v1alpha1.TalosCluster
	backup  *v1alpha1.TalosEtcdBackup
	// store is nil where it cannot be reached at all; storeErr says why, or why it did
	// not answer.
	store    store.Store
	storeErr error
	markers  restore.Markers
	// marker is what the store has, ours or not; version is its.
	marker    *restore.Marker
	version   store.Version
	markerErr error // why the marker is restore.Unusable
}

func (r *Reconciler) newCycle(op *v1alpha1.TalosOperation) *restoreCycle {
	log := r.Log.WithValues("operation", op.Namespace+"/"+op.Name)
	frame := cycle.New(op, cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: log, Action: "Restore", Soonest: soonest})
	return &restoreCycle{Reconciler: r, Frame: frame, log: log, op: op}
}

func (c *restoreCycle) clusterKey() types.NamespacedName {
	return types.NamespacedName{Namespace: c.op.Namespace, Name: c.op.Spec.ClusterRef.Name}
}

// find reads what the operation is about: cluster, backup, and the marker.
func (c *restoreCycle) find(ctx context.Context) (err error) {
	if c.cluster, err = cycle.Get[v1alpha1.TalosCluster](ctx, c.Live, c.clusterKey()); err != nil {
		return err
	}
	if c.cluster != nil {
		c.Parent = c.cluster
	}
	key := types.NamespacedName{Namespace: c.op.Namespace, Name: c.op.Spec.EtcdRestore.BackupRef.Name}
	if c.backup, err = cycle.Get[v1alpha1.TalosEtcdBackup](ctx, c.Live, key); err != nil {
		return err
	}
	if c.backup == nil {
		c.storeErr = fmt.Errorf("there is no TalosEtcdBackup %s", key)
		return nil
	}
	if err := c.findMarker(ctx); err != nil {
		return err
	}
	if c.marker == nil && c.markerErr == nil && c.storeErr == nil {
		return c.findOthers(ctx)
	}
	return nil
}

// findOthers looks for a restore of the cluster that goes by another of its backups.
func (c *restoreCycle) findOthers(ctx context.Context) error {
	var list v1alpha1.TalosEtcdBackupList
	if err := c.Live.List(ctx, &list, client.InNamespace(c.op.Namespace)); err != nil {
		return fmt.Errorf("list the backups: %w", err)
	}
	for i := range list.Items {
		b := &list.Items[i]
		if b.Name == c.backup.Name || b.Spec.ClusterRef.Name != c.op.Spec.ClusterRef.Name || c.marker != nil || c.storeErr != nil {
			continue
		}
		other := &restoreCycle{Reconciler: c.Reconciler, op: c.op, backup: b}
		if err := other.findMarker(ctx); err != nil {
			return err
		}
		c.marker, c.markerErr = other.marker, other.markerErr
		if !errors.Is(other.storeErr, store.ErrSettings) { // such a backup has none
			c.storeErr = other.storeErr
		}
	}
	return nil
}

func (c *restoreCycle) facts() facts {
	f := facts{phase: c.op.Status.Phase, deleted: !c.op.DeletionTimestamp.IsZero(), released: c.released(), marker: c.markerState()}
	f.resumed = c.op.Annotations[v1alpha1.AnnotationResumes] != ""
	if c.op.Status.EtcdRestore != nil {
		f.step = c.op.Status.EtcdRestore.Step
	}
	if c.ours() {
		f.failed, f.done, f.at = c.marker.Failure != "", c.marker.Done, c.marker.Step
	}
	if f.marker == markerOther && c.marker != nil {
		f.older = c.op.CreationTimestamp.Time.Before(c.marker.StartedAt)
	}
	f.unreachable = c.backup == nil || errors.Is(c.storeErr, store.ErrSettings)
	return f
}

func (c *restoreCycle) markerState() markerState {
	switch {
	case c.storeErr != nil:
		return markerUnknown
	case c.ours():
		return markerOurs
	case c.marker != nil, c.markerErr != nil:
		return markerOther
	}
	return markerNone
}

// ours tells whether the marker is this operation's: after a rewind it is another object
// of the same name.
func (c *restoreCycle) ours() bool { return c.marker != nil && OperationName(c.marker) == c.op.Name }

// OperationName is the name of the operation of a marker: the one that ordered it, or
// one made up for a restore that was ordered by command line.
func OperationName(m *restore.Marker) string {
	if m.Operation.Name != "" {
		return m.Operation.Name
	}
	return restore.CommandName(m.Epoch)
}

// released tells whether a person lets the operation go on: after a hold, for the epoch
// that holds it; after a pause, at all.
func (c *restoreCycle) released() bool {
	if c.op.Status.Phase == v1alpha1.PhaseHeld {
		return epoch.Released(c.op)
	}
	return c.op.Annotations[v1alpha1.AnnotationRelease] != ""
}
