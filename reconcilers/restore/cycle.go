package restore

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// restoreCycle is one reconcile of one operation. It starts, follows, pauses and ends the restore.
type restoreCycle struct {
	*Reconciler
	storedMarker
	out *status
	op  *v1alpha1.TalosOperation
	// cluster and backup are nil if they do not exist.
	cluster *v1alpha1.TalosCluster
	backup  *v1alpha1.TalosEtcdBackup
}

func (r *Reconciler) newCycle(op *v1alpha1.TalosOperation) *restoreCycle {
	log := r.Log.WithValues("operation", op.Namespace+"/"+op.Name)
	frame := cycle.New(op, cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: log, Action: "Restore", Soonest: soonest})
	return &restoreCycle{Reconciler: r, out: &status{Frame: frame, op: op, log: log}, op: op}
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
		c.out.Parent = c.cluster
	}
	key := types.NamespacedName{Namespace: c.op.Namespace, Name: c.op.Spec.EtcdRestore.BackupRef.Name}
	if c.backup, err = cycle.Get[v1alpha1.TalosEtcdBackup](ctx, c.Live, key); err != nil {
		return err
	}
	if c.backup == nil {
		c.storeErr = fmt.Errorf("TalosEtcdBackup %s does not exist", key)
		return nil
	}
	if c.storedMarker, err = c.readMarker(ctx, c.clusterKey(), c.backup); err != nil {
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
		other, err := c.readMarker(ctx, c.clusterKey(), b)
		if err != nil {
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

// ours reports whether the marker is this operation's: after a rewind it is another object
// of the same name.
func (c *restoreCycle) ours() bool { return c.marker != nil && OperationName(c.marker) == c.op.Name }

// OperationName is the name of the operation of a marker: the one that ordered it, or
// one made up for a restore that was ordered by command line.
func OperationName(m *restore.Marker) string { return m.OperationName() }

// released reports whether a person lets the operation go on: after a hold, for the epoch
// that holds it; after a pause, at all.
func (c *restoreCycle) released() bool {
	if c.op.Status.Phase == v1alpha1.PhaseHeld {
		return gate.Released(c.op)
	}
	return c.op.Annotations[v1alpha1.AnnotationRelease] != ""
}

// recordMarker writes into the cluster's status that the restore has paused or ended with this
// marker. Whoever puts an earlier one back would otherwise have it go on without a person.
func (c *restoreCycle) recordMarker(ctx context.Context, ended bool) error {
	is := v1alpha1.RestoreMarker{Epoch: c.marker.Epoch, Sequence: c.marker.Sequence, Ended: ended}
	if c.cluster == nil || c.cluster.Status.RestoreMarker != nil && *c.cluster.Status.RestoreMarker == is {
		return nil
	}
	if err := cycle.PatchStatus(ctx, c.Client, c.cluster, func(o *v1alpha1.TalosCluster) { o.Status.RestoreMarker = &is }); err != nil {
		return fmt.Errorf("record the restore marker in the cluster's status: %w", err)
	}
	return nil
}

// removeMarker ends the restore in the store.
func (c *restoreCycle) removeMarker(ctx context.Context) error {
	// Whoever has taken the restore over meanwhile needs the copy.
	if err := c.saveMarker(ctx); err != nil {
		return err
	}
	if err := c.recordMarker(ctx, true); err != nil {
		return err
	}
	return c.deleteMarker(ctx, c.marker, c.version)
}
