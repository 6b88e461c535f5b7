package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// afterJob runs the steps that need Kubernetes, once the job has recovered etcd.
func (c *restoreCycle) afterJob(ctx context.Context) error {
	c.out.copyMarker(c.marker)
	if err := c.out.AddFinalizer(ctx, v1alpha1.FinalizerEtcdRestore); err != nil {
		return err
	}
	hold, err := c.Lock(ctx, c.clusterKey(), c.lockFor())
	if errors.Is(err, lease.ErrHeld) {
		c.out.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("%s: %s.", c.marker.Step, conditions.OneLine(err)))
		return c.out.endCycle(ctx, busy)
	}
	if err != nil {
		return err
	}
	restored := c.restored()
	return cycle.Steps{
		{"add workers", restored.addWorkers},                // The job has to restart their kubelets first.
		{"check the time limit", c.pauseIfOverdue},          // It has to precede the steps that wait.
		{"replace network pods", restored.renewAgents},      // Machines cannot be Ready with stale caches.
		{"record the cluster ID", restored.recordClusterID}, // The machines compare their etcd with it.
		{"record the operation", c.recordCompleted},
		{"request reconciles", restored.requestReconciles},
		{"await machines", restored.awaitMachines},
		{"hold unfinished work", restored.holdReturned}, // Only the marker blocks that work until then.
		{"finish", func(ctx context.Context) error { return c.finish(ctx, hold) }},
	}.Run(ctx)
}

// restoredCluster brings the Kubernetes objects in line with the restored etcd. It needs the operation's own marker.
type restoredCluster struct {
	*Reconciler
	*storedMarker
	out *status
	key types.NamespacedName
	// cluster is nil if it does not exist.
	cluster *v1alpha1.TalosCluster
}

func (c *restoreCycle) restored() *restoredCluster {
	return &restoredCluster{Reconciler: c.Reconciler, storedMarker: &c.storedMarker, out: c.out, key: c.clusterKey(), cluster: c.cluster}
}

// pauseIfOverdue pauses a restore that has taken too long.
func (c *restoreCycle) pauseIfOverdue(ctx context.Context) error {
	if c.Clock.Since(c.marker.Since) <= c.Limits.all() {
		return nil
	}
	c.marker.Failure = fmt.Sprintf("The restore did not complete within %s. Last status: %s etcd is recovered.",
		c.Limits.all(), c.out.restoring().Message)
	if err := c.saveMarker(ctx); err != nil {
		return err
	}
	return c.stayPaused(ctx)
}

// recordClusterID records the ID of the recovered etcd: it is another cluster than the one of
// before, and the rewound status names that one. Only an etcd that proves to be the
// recovered one is adopted.
func (c *restoredCluster) recordClusterID(ctx context.Context) error {
	if c.cluster == nil || c.marker.Step != v1alpha1.StepRejoining {
		return nil
	}
	found, err := c.Recovered(ctx, c.cluster, c.marker)
	if err = recovered(found, err, c.marker); err != nil {
		c.out.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("%s: waiting for etcd on %s to report its cluster ID: %s.", c.marker.Step, c.marker.Target, conditions.OneLine(err)))
		return c.out.endCycle(ctx, busy)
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
	completed := guard.WithCompletedEarlier(c.cluster.Status.CompletedOperations, guard.Fingerprint(c.op.Name))
	if c.ours() {
		completed = guard.WithCompleted(c.marker.Completed, guard.Fingerprints(c.op.Name, c.op.Spec)...)
	}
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
	return c.out.removeFinalizer(ctx)
}

// finish removes the copy and the marker, and says that the restore is over. If it is
// cut short, it is repeated: without a marker the status alone is left.
func (c *restoreCycle) finish(ctx context.Context, hold cycle.Hold) error {
	c.out.restoring().Message = c.restored().summary(ctx)
	// What is said at the end is written before the marker that it is said from is gone.
	c.out.setProgress(string(v1alpha1.StepReconciling), c.out.restoring().Message)
	if err := c.out.writeStatus(ctx); err != nil {
		return err
	}
	if err := c.removeMarker(ctx); err != nil {
		return err
	}
	c.out.Unlock(ctx, hold)
	return c.complete(ctx)
}

// complete says that the restore is over, and leaves no plaintext behind.
func (c *restoreCycle) complete(ctx context.Context) error {
	if err := c.Jobs.End(ctx, c.clusterKey()); err != nil {
		return err
	}
	said := c.out.restoring().Message
	c.op.Status.Phase, c.op.Status.FailureReason = v1alpha1.PhaseCompleted, ""
	c.out.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonRestored, said)
	c.out.RemoveConditions(v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled)
	c.out.Inform(v1alpha1.ReasonRestored, said)
	if err := c.out.writeStatus(ctx); err != nil {
		return err
	}
	return c.out.removeFinalizer(ctx)
}

// summary returns what people should know once the restore is over.
func (c *restoredCluster) summary(ctx context.Context) string {
	m := c.marker
	said := []string{fmt.Sprintf("Restored etcd to its state at %s.", conditions.Time(m.Snapshot.Time))}
	if m.Snapshot.Resolved != nil {
		said[0] = fmt.Sprintf("Restored etcd to its state at %s.", m.Snapshot.Resolved)
		if count := m.Snapshot.Resolved.UnknownLeases; count > 0 {
			said = append(said, restore.DescribeUnknownLeases(count, 0))
		}
	}
	if m.Pinned.Undo != "" {
		said = append(said, strings.TrimSpace(fmt.Sprintf("The state before the restore is saved in snapshot %s. %s", m.Pinned.Undo, m.Pinned.UndoWarning)))
	}
	if m.ExtraWipes > 0 {
		said = append(said, fmt.Sprintf("Additional wipes beyond the first of each node: %d.", m.ExtraWipes))
	}
	if strangers := c.unknownControlPlanes(ctx); len(strangers) > 0 {
		said = append(said, fmt.Sprintf("Control plane nodes that were added after the snapshot are unknown to Quorate until you recreate and approve their TalosMachines: %s.", conditions.List(strangers, 5)))
	}
	said = append(said, leftOut(m, c.key.Namespace)...)
	for _, more := range []string{m.Alarms, m.AgentWarning, c.skippedWorkers(ctx)} {
		if more != "" {
			said = append(said, more)
		}
	}
	return strings.Join(said, " ")
}

// skippedWorkers warns of the workers whose kubelets still have their caches from before the restore.
func (c *restoredCluster) skippedWorkers(ctx context.Context) string {
	hosting, err := c.rewoundHere(ctx)
	if err != nil {
		return restoring.UnlistedWorkersText
	}
	return preflight.SkippedWorkers(ctx, c.Live, hosting, slices.Concat(c.marker.Nodes, c.marker.LeftOut))
}

// unknownControlPlanes are the control planes that were wiped and that the restored cluster does
// not know, or has not approved.
func (c *restoredCluster) unknownControlPlanes(ctx context.Context) (out []string) {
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
