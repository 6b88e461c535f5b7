package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// prepare gets everything ready under the cluster's lock, writes the marker, and has the
// job start. A failure here has changed nothing.
func (c *restoreCycle) prepare(ctx context.Context) error {
	if c.cluster == nil || c.backup == nil || c.storeErr != nil {
		return c.out.pauseUnchanged(ctx, c.missing())
	}
	if guard.HasCompleted(c.cluster.Status.CompletedOperations, c.op.Name, c.op.Spec) {
		return c.out.pause(ctx, v1alpha1.Problem{Cause: "Nothing was changed.", Detail: guard.AlreadyCompleted})
	}
	if c.markerErr != nil {
		return c.out.pauseUnchanged(ctx, sentence(c.markerErr))
	}
	if state, ok := c.Jobs.State(c.clusterKey()); ok && state.Running {
		c.op.Status.Phase = v1alpha1.PhasePending
		c.out.setProgress(v1alpha1.ReasonRestoreWaits, "Nothing has been changed yet: another restore of the cluster is running in this process.")
		return c.out.endCycle(ctx, busy)
	}
	hold, err := c.Lock(ctx, c.clusterKey(), c.lockFor())
	if errors.Is(err, lease.ErrHeld) {
		c.op.Status.Phase = v1alpha1.PhasePending
		c.out.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("Nothing has been changed yet: %s.", conditions.OneLine(err)))
		return c.out.endCycle(ctx, busy)
	}
	if err != nil {
		return err
	}
	defer c.out.Unlock(ctx, hold) // From then on the marker keeps everybody else out.
	if err := c.recheckOthers(ctx); err != nil {
		return err
	}
	return c.prepareUnder(ctx, hold)
}

// recheckOthers ends the reconcile if another restore may have begun between find and the lock. The preflight
// reads only this backup's store, and does not object to a younger operation.
func (c *restoreCycle) recheckOthers(ctx context.Context) error {
	if c.markerState() != markerNone { // The preflight refuses a marker that find has read.
		return nil
	}
	if err := c.findOthers(ctx); err != nil || c.markerState() == markerNone {
		return err
	}
	return c.out.endCycle(ctx, soonest)
}

// missing says what the restore cannot do without.
func (c *restoreCycle) missing() string {
	switch {
	case c.cluster == nil:
		return fmt.Sprintf("TalosCluster %s does not exist.", c.clusterKey())
	case c.backup == nil:
		return fmt.Sprintf("TalosEtcdBackup %s/%s does not exist.", c.op.Namespace, c.op.Spec.EtcdRestore.BackupRef.Name)
	}
	return fmt.Sprintf("The object store of backup %s cannot be used: %s.", c.backup.Name, conditions.OneLine(c.storeErr))
}

func (c *restoreCycle) prepareUnder(ctx context.Context, hold cycle.Hold) error {
	if err := c.out.AddFinalizer(ctx, v1alpha1.FinalizerEtcdRestore); err != nil {
		return err
	}
	c.op.Status.Phase = v1alpha1.PhaseRunning
	c.out.setProgress(v1alpha1.ReasonPreparing, "Nothing has been changed yet: preparing the restore.")
	if err := c.out.writeStatus(ctx); err != nil {
		return err
	}
	ctx, stop := cycle.KeepLock(ctx, hold)
	defer stop()
	order := Order{Operation: c.op, Cluster: c.cluster, Backup: c.backup, Store: c.store, Marker: c.marker}
	m, err := c.Preparing.Prepare(ctx, order, hold.Check, c.out.progressWriter(ctx))
	if err != nil {
		return c.preparationFailed(ctx, err)
	}
	c.Jobs.Begun(c.clusterKey())
	c.marker = m
	c.out.copyMarker(c.marker)
	requester := cmp.Or(m.Operation.Requester, "an unknown user (see the API server's audit log)")
	what := fmt.Sprintf("from snapshot %s, taken %s", m.Snapshot.Name, conditions.Time(m.Snapshot.Time))
	if m.Snapshot.Resolved != nil {
		what = fmt.Sprintf("to %s, built from snapshot %s", m.Snapshot.Resolved, m.Snapshot.Name)
	}
	c.out.Warn(v1alpha1.ReasonRestoreStarted, fmt.Sprintf("Restoring etcd of cluster %s %s, as requested by %s. All later writes will be lost, and the Kubernetes API is unavailable during the restore. %s",
		c.op.Spec.ClusterRef.Name, what, requester, finishOffline+": "+c.offlineCommand()))
	// The next cycle starts the job from the marker, as it would if this one ended early.
	c.out.setProgress(string(m.Step), fmt.Sprintf("%s: starting the restore job.", m.Step))
	return c.out.endCycle(ctx, soonest)
}

// preparationFailed pauses, unless this process is shutting down or has lost the lock, or it is
// open whether the restore has begun: then the next look tells.
func (c *restoreCycle) preparationFailed(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, restore.ErrUnsure) || errors.Is(err, lease.ErrLost) {
		return fmt.Errorf("prepare the restore: %w", err)
	}
	if errors.As(err, new(preflight.BlockedError)) {
		return c.out.pauseUnchanged(ctx, err.Error()) // whole sentences, or a command at the end
	}
	return c.out.pauseUnchanged(ctx, sentence(err))
}

func sentence(err error) string {
	text := []rune(conditions.OneLine(err))
	if len(text) > 0 && text[0] >= 'a' && text[0] <= 'z' {
		text[0] -= 'a' - 'A'
	}
	return string(text) + "."
}

func (c *restoreCycle) lockFor() string { return "restore etcd by talosoperation " + c.op.Name }
