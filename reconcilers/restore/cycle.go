package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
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
		c.storeErr = fmt.Errorf("TalosEtcdBackup %s does not exist", key)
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

// ours reports whether the marker is this operation's: after a rewind it is another object
// of the same name.
func (c *restoreCycle) ours() bool { return c.marker != nil && OperationName(c.marker) == c.op.Name }

// OperationName is the name of the operation of a marker: the one that ordered it, or
// one made up for a restore that was ordered by command line.
func OperationName(m *restore.Marker) string {
	return cmp.Or(m.Operation.Name, restore.CommandName(m.Epoch))
}

// released reports whether a person lets the operation go on: after a hold, for the epoch
// that holds it; after a pause, at all.
func (c *restoreCycle) released() bool {
	if c.op.Status.Phase == v1alpha1.PhaseHeld {
		return gate.Released(c.op)
	}
	return c.op.Annotations[v1alpha1.AnnotationRelease] != ""
}

// storeTimeout bounds a look for the marker.
const storeTimeout = 20 * time.Second

// findMarker reads the marker beside the backup, by the key of the operation's cluster. An
// error is that of the API server.
func (c *restoreCycle) findMarker(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if c.store, c.storeErr = c.Stores(ctx, c.backup); c.storeErr == nil {
		if c.markers, err = restore.MarkersOf(ctx, c.Live, c.clusterKey(), c.store); err == nil {
			c.loadMarker(ctx)
		}
	}
	return err
}

func (c *restoreCycle) loadMarker(ctx context.Context) {
	m, version, err := c.markers.Load(ctx)
	var unproved *restore.UnprovedError
	switch {
	case err == nil:
		c.marker, c.version = m, version
	case errors.Is(err, restore.ErrNoMarker):
	case errors.Is(err, restore.ErrEnded) && errors.As(err, &unproved): // removeMarker was cut short
		c.storeErr = c.deleteMarker(ctx, unproved.Claimed, version)
	case restore.Unusable(err):
		c.markerErr = err
	default:
		c.storeErr = err
	}
}

func (c *restoreCycle) saveMarker(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	version, err := c.markers.Save(ctx, c.marker, c.version)
	if err != nil {
		return err
	}
	c.version = version
	return nil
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

// deleteMarker deletes the copy and then the marker: while there is one, nothing else begins.
func (c *restoreCycle) deleteMarker(ctx context.Context, m *restore.Marker, version store.Version) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if err := c.store.Delete(ctx, m.Pinned.Object()); err != nil {
		return fmt.Errorf("remove the copy of the snapshot: %w", err)
	}
	return c.markers.Delete(ctx, version)
}

// writeStatus is WriteStatus for the generation that the cycle has read.
func (c *restoreCycle) writeStatus(ctx context.Context) error {
	c.op.Status.ObservedGeneration = c.op.Generation
	return c.WriteStatus(ctx)
}

// endCycle writes the status and ends the cycle. The next one is due after again.
func (c *restoreCycle) endCycle(ctx context.Context, again time.Duration) error {
	c.Again = again
	if err := c.writeStatus(ctx); err != nil {
		return err
	}
	return cycle.ErrOver
}

// setProgress writes into the status what is being done or waited for.
func (c *restoreCycle) setProgress(reason, message string) {
	c.restoring().Message = conditions.Cut(message, conditions.MaxMessage)
	c.SetCondition(v1alpha1.ConditionReady, false, reason, message)
	c.SetCondition(v1alpha1.ConditionReconciling, true, reason, message)
	c.RemoveConditions(v1alpha1.ConditionStalled)
}

// setStalled writes into the status what stands in the way.
func (c *restoreCycle) setStalled(reason, message string) {
	c.restoring().Message = conditions.Cut(message, conditions.MaxMessage)
	c.SetCondition(v1alpha1.ConditionReady, false, reason, message)
	c.SetCondition(v1alpha1.ConditionStalled, true, reason, message)
	c.RemoveConditions(v1alpha1.ConditionReconciling)
}

// pause stops the operation for good, or until a person has it go on.
func (c *restoreCycle) pause(ctx context.Context, why string) error {
	if c.Stored.Status.Phase != v1alpha1.PhasePaused {
		c.Warn(v1alpha1.ReasonRestorePaused, why)
	}
	c.op.Status.Phase, c.op.Status.FailureReason = v1alpha1.PhasePaused, conditions.Cut(why, conditions.MaxMessage)
	c.setStalled(v1alpha1.ReasonRestorePaused, why)
	return c.endCycle(ctx, blocked)
}

func (c *restoreCycle) restoring() *v1alpha1.EtcdRestoreStatus {
	if c.op.Status.EtcdRestore == nil {
		c.op.Status.EtcdRestore = &v1alpha1.EtcdRestoreStatus{}
	}
	return c.op.Status.EtcdRestore
}

// copyMarkerToStatus makes the status agree with the marker, which a rewind does not touch.
func (c *restoreCycle) copyMarkerToStatus() {
	m, s := c.marker, c.restoring()
	c.op.Status.Phase, c.op.Status.FailureReason = v1alpha1.PhaseRunning, ""
	s.Step, s.Target, s.ReconcileRequest = m.Step, m.Target, m.ReconcileRequest
	s.SnapshotTime, s.RequestedAt = stamp(m.Snapshot.Time), stamp(m.RequestedAt)
	c.copyWipesToStatus()
}

// copyWipesToStatus sets a condition for each machine that was wiped again because it had data of
// the old etcd.
func (c *restoreCycle) copyWipesToStatus() {
	for _, n := range c.marker.Nodes {
		if n.StaleWipeAt == nil {
			continue
		}
		at := "The node had stale etcd data and was wiped again at " + conditions.Time(*n.StaleWipeAt) + "."
		c.SetCondition(v1alpha1.ConditionStaleWipeSentPrefix+n.Machine, true, v1alpha1.ReasonStaleData, at)
	}
}

func stamp(t time.Time) *metav1.Time {
	if t.IsZero() {
		return nil
	}
	out := metav1.NewTime(t)
	return &out
}
