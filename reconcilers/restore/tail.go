package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// afterJob runs the steps that need Kubernetes, once the job has recovered etcd.
func (c *restoreCycle) afterJob(ctx context.Context) error {
	c.copyMarkerToStatus()
	if err := c.AddFinalizer(ctx, v1alpha1.FinalizerEtcdRestore); err != nil {
		return err
	}
	hold, err := c.Lock(ctx, c.clusterKey(), c.lockFor())
	if errors.Is(err, lease.ErrHeld) {
		c.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("%s: %s.", c.marker.Step, conditions.OneLine(err)))
		return c.endCycle(ctx, busy)
	}
	if err != nil {
		return err
	}
	for _, step := range []func(*restoreCycle, context.Context) error{
		(*restoreCycle).addWorkers, (*restoreCycle).pauseIfOverdue, (*restoreCycle).renewAgents,
		(*restoreCycle).recordClusterID, (*restoreCycle).recordCompleted, (*restoreCycle).requestReconciles,
		(*restoreCycle).awaitMachines, (*restoreCycle).holdReturned,
	} {
		if err := step(c, ctx); err != nil {
			return err
		}
	}
	return c.finish(ctx, hold)
}

// pauseIfOverdue pauses a restore that has taken too long.
func (c *restoreCycle) pauseIfOverdue(ctx context.Context) error {
	if c.Clock.Since(c.marker.Since) <= c.Limits.all() {
		return nil
	}
	c.marker.Failure = fmt.Sprintf("The restore did not complete within %s. Last status: %s etcd is recovered. Fix the problem, then resume the restore: %s.",
		c.Limits.all(), c.restoring().Message, shell.Command("quorate", "operation", "release", "talosoperation/"+c.op.Name, "-n", c.op.Namespace))
	if err := c.saveMarker(ctx); err != nil {
		return err
	}
	return c.stayPaused(ctx)
}

// recordClusterID records the ID of the recovered etcd: it is another cluster than the one of
// before, and the rewound status names that one. Only an etcd that proves to be the
// recovered one is adopted.
func (c *restoreCycle) recordClusterID(ctx context.Context) error {
	if c.cluster == nil || c.marker.Step != v1alpha1.StepRejoining {
		return nil
	}
	found, err := c.Recovered(ctx, c.cluster, c.marker)
	if err = recovered(found, err, c.marker); err != nil {
		c.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("%s: waiting for etcd on %s to report its cluster ID: %s.", c.marker.Step, c.marker.Target, conditions.OneLine(err)))
		return c.endCycle(ctx, busy)
	}
	id := etcd.FormatID(found.ClusterID)
	if c.cluster.Status.ClusterID == id {
		return nil
	}
	if err := cycle.PatchStatus(ctx, c.Client, c.cluster, func(o *v1alpha1.TalosCluster) { o.Status.ClusterID = id }); err != nil {
		return fmt.Errorf("record the ID of the recovered etcd in the cluster's status: %w", err)
	}
	return nil
}

// recordCompleted records in the cluster's status that this operation has replaced etcd, so that it
// does not run again if somebody deletes it and creates it anew.
func (c *restoreCycle) recordCompleted(ctx context.Context) error {
	if c.cluster == nil {
		return nil
	}
	completed := c.cluster.Status.CompletedOperations
	if c.ours() {
		completed = c.marker.Completed
	}
	completed = guard.WithCompleted(completed, guard.Fingerprint(c.op.Name, c.op.Spec))
	if slices.Equal(completed, c.cluster.Status.CompletedOperations) {
		return nil
	}
	if err := cycle.PatchStatus(ctx, c.Client, c.cluster, func(o *v1alpha1.TalosCluster) { o.Status.CompletedOperations = completed }); err != nil {
		return fmt.Errorf("record the operation in the cluster's status: %w", err)
	}
	return nil
}

// stayCompleted also records an operation that completed under a release without that record.
func (c *restoreCycle) stayCompleted(ctx context.Context) error {
	if err := c.recordCompleted(ctx); err != nil {
		return err
	}
	return c.removeFinalizer(ctx)
}

// finish removes the copy and the marker, and says that the restore is over. If it is
// cut short, it is repeated: without a marker the status alone is left.
func (c *restoreCycle) finish(ctx context.Context, hold Hold) error {
	c.restoring().Message = c.summary(ctx)
	// What is said at the end is written before the marker that it is said from is gone.
	c.setProgress(string(v1alpha1.StepReconciling), c.restoring().Message)
	if err := c.writeStatus(ctx); err != nil {
		return err
	}
	if err := c.removeMarker(ctx); err != nil {
		return err
	}
	c.Unlock(ctx, hold)
	return c.complete(ctx)
}

// complete says that the restore is over, and leaves no plaintext behind.
func (c *restoreCycle) complete(ctx context.Context) error {
	if err := c.Jobs.End(ctx, c.clusterKey()); err != nil {
		return err
	}
	said := c.restoring().Message
	c.op.Status.Phase, c.op.Status.FailureReason = v1alpha1.PhaseCompleted, ""
	c.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonRestored, said)
	c.RemoveConditions(v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled)
	c.Inform(v1alpha1.ReasonRestored, said)
	if err := c.writeStatus(ctx); err != nil {
		return err
	}
	return c.removeFinalizer(ctx)
}

// summary returns what people should know once the restore is over.
func (c *restoreCycle) summary(ctx context.Context) string {
	m := c.marker
	said := []string{fmt.Sprintf("Restored etcd to its state at %s.", conditions.Time(m.Snapshot.Time))}
	if m.Pinned.Undo != "" {
		said = append(said, strings.TrimSpace(fmt.Sprintf("The state before the restore is saved in snapshot %s. %s", m.Pinned.Undo, m.Pinned.UndoWarning)))
	}
	if m.ExtraWipes > 0 {
		said = append(said, fmt.Sprintf("Additional wipes beyond the first of each node: %d.", m.ExtraWipes))
	}
	if strangers := c.unknownControlPlanes(ctx); len(strangers) > 0 {
		said = append(said, fmt.Sprintf("Control plane nodes that were added after the snapshot are unknown to Quorate until you recreate and approve their TalosMachines: %s.", conditions.List(strangers, 5)))
	}
	said = append(said, leftOut(m)...)
	for _, more := range []string{m.Alarms, m.AgentWarning} {
		if more != "" {
			said = append(said, more)
		}
	}
	return strings.Join(said, " ")
}

// unknownControlPlanes are the control planes that were wiped and that the restored cluster does
// not know, or has not approved.
func (c *restoreCycle) unknownControlPlanes(ctx context.Context) (out []string) {
	machines, err := c.machines(ctx)
	if err != nil {
		return nil // it is said, and decides nothing
	}
	for _, n := range c.marker.Nodes {
		known := slices.ContainsFunc(machines, func(m v1alpha1.TalosMachine) bool {
			return m.Spec.Approved && (m.Name == n.Machine || n.NodeName != "" && (m.Status.NodeName == n.NodeName || m.Spec.Hostname == n.NodeName))
		})
		if n.ControlPlane() && !known {
			out = append(out, n.Machine)
		}
	}
	return out
}
