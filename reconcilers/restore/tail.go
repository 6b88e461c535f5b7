package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// tail is what needs Kubernetes: etcd is complete, and as it was at the snapshot.
func (c *restoreCycle) tail(ctx context.Context) error {
	c.copyMarkerToStatus()
	if err := c.AddFinalizer(ctx, v1alpha1.FinalizerEtcdRestore); err != nil {
		return err
	}
	hold, err := c.Lock(ctx, c.clusterKey(), c.lockFor())
	if errors.Is(err, lease.ErrHeld) {
		c.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("%s: %s.", c.marker.Step, conditions.OneLine(err)))
		return c.rest(ctx, busy)
	}
	if err != nil {
		return err
	}
	for _, step := range []func(*restoreCycle, context.Context) error{(*restoreCycle).workers, (*restoreCycle).pauseIfOverdue, (*restoreCycle).renewAgents, (*restoreCycle).recordClusterID, (*restoreCycle).requestReconciles, (*restoreCycle).awaitMachines, (*restoreCycle).holdReturned} {
		if err := step(c, ctx); err != nil {
			return err
		}
	}
	return c.finish(ctx, hold)
}

func (c *restoreCycle) lockFor() string { return "restore etcd by talosoperation " + c.op.Name }

// pauseIfOverdue pauses a restore that has taken too long.
func (c *restoreCycle) pauseIfOverdue(ctx context.Context) error {
	from := c.marker.Since
	if from.IsZero() {
		from = c.marker.StartedAt
	}
	if c.Clock.Now().Sub(from) <= c.Limits.all() {
		return nil
	}
	c.marker.Failure = fmt.Sprintf("The restore was not over within %s. Last: %s etcd is recovered; heal what is named, and have the restore go on: %s.",
		c.Limits.all(), c.restoring().Message, shell.Command("quorate", "operation", "release", "talosoperation/"+c.op.Name, "-n", c.op.Namespace))
	if err := c.saveMarker(ctx); err != nil {
		return err
	}
	return c.stayPaused(ctx)
}

// renewAgents waits until the nodes that were not wiped have let go of what they held of
// the old state, for a limited time.
func (c *restoreCycle) renewAgents(ctx context.Context) error {
	if c.marker.Step == v1alpha1.StepReconciling || c.marker.AgentsSince == nil || len(c.unwiped()) == 0 {
		return nil
	}
	hosting, err := c.rewoundHere(ctx)
	if err != nil {
		return err
	}
	if hosting != gate.Here {
		c.marker.AgentWarning = strings.TrimSpace(fmt.Sprintf("%s Nothing proves that the controller runs in the restored cluster, so it replaced no pod: "+
			"restart kube-proxy and the network's agent on %s, which may hold what was before the restore.", c.marker.AgentWarning, names(c.unwiped(), 5)))
		return nil // saved with the next step
	}
	list, err := hosts(ctx, c.Live, c.unwiped())
	if err != nil {
		return err
	}
	todo := renew(list, *c.marker.AgentsSince)
	if len(todo.waits) == 0 {
		return nil
	}
	if since := c.agentsSince(); c.Clock.Now().Sub(since) >= c.Limits.agents() {
		c.marker.AgentWarning = fmt.Sprintf("Not all of the nodes that were not wiped have let go of the old state within %s: the restore still waited for %s. Restart what is named there.",
			c.Limits.agents(), names(todo.waits, 5))
		return nil // saved with the next step
	}
	for i := range todo.delete {
		p := &todo.delete[i]
		err := c.Client.Delete(ctx, p, client.Preconditions{UID: &p.UID})
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("replace pod %s/%s: %w", p.Namespace, p.Name, err)
		}
		c.log.Info("deleted a pod that is older than the rewind", "pod", p.Namespace+"/"+p.Name, "node", p.Spec.NodeName)
	}
	c.setProgress(reasonAgents, fmt.Sprintf("%s: waiting for %s.", c.marker.Step, names(todo.waits, 5)))
	return c.rest(ctx, busy)
}

// reasonAgents is the reason while the agents of nodes are waited for.
const reasonAgents = "RenewingAgents"

// agentsSince is since when this operation waits for the agents.
func (c *restoreCycle) agentsSince() time.Time {
	if r := c.Condition(v1alpha1.ConditionReconciling); r != nil && r.Reason == reasonAgents {
		return r.LastTransitionTime.Time
	}
	return c.Clock.Now()
}

// unwiped are the Nodes of the machines that no wipe took the old state from.
func (c *restoreCycle) unwiped() (out []string) {
	for _, n := range c.marker.Nodes {
		if !n.ControlPlane() && n.NodeName != "" {
			out = append(out, n.NodeName)
		}
	}
	return out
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
		c.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("%s: the etcd of %s has to say which cluster it is: %s.", c.marker.Step, c.marker.Target, conditions.OneLine(err)))
		return c.rest(ctx, busy)
	}
	id := v1alpha1.HexID(strconv.FormatUint(found.ClusterID, 16))
	if c.cluster.Status.ClusterID == id {
		return nil
	}
	if err := cycle.PatchStatus(ctx, c.Client, c.cluster, func(o *v1alpha1.TalosCluster) { o.Status.ClusterID = id }); err != nil {
		return fmt.Errorf("record the ID of the recovered etcd in the cluster's status: %w", err)
	}
	return nil
}

// requestReconciles asks every approved machine to reconcile against the restored state.
func (c *restoreCycle) requestReconciles(ctx context.Context) error {
	if c.marker.Step != v1alpha1.StepReconciling {
		c.marker.Step = v1alpha1.StepReconciling
		c.marker.ReconcileRequest = fmt.Sprintf("restore-%d", c.marker.Epoch)
		if err := c.saveMarker(ctx); err != nil {
			return err
		}
		c.copyMarkerToStatus()
	}
	machines, err := c.machines(ctx)
	if err != nil {
		return err
	}
	for i := range machines {
		if err := c.requestReconcile(ctx, &machines[i]); err != nil {
			return err
		}
	}
	return nil
}

func (c *restoreCycle) requestReconcile(ctx context.Context, m *v1alpha1.TalosMachine) error {
	if !m.Spec.Approved || m.Annotations[v1alpha1.AnnotationReconcileRequested] == c.marker.ReconcileRequest {
		return nil
	}
	changed := m.DeepCopy()
	if changed.Annotations == nil {
		changed.Annotations = map[string]string{}
	}
	changed.Annotations[v1alpha1.AnnotationReconcileRequested] = c.marker.ReconcileRequest
	if err := c.Client.Patch(ctx, changed, client.MergeFrom(m)); err != nil {
		return fmt.Errorf("ask TalosMachine %s to reconcile: %w", m.Name, err)
	}
	return nil
}

func (c *restoreCycle) machines(ctx context.Context) (out []v1alpha1.TalosMachine, _ error) {
	var list v1alpha1.TalosMachineList
	if err := c.Live.List(ctx, &list, client.InNamespace(c.op.Namespace)); err != nil {
		return nil, fmt.Errorf("list the TalosMachines: %w", err)
	}
	for _, m := range list.Items {
		if m.Spec.ClusterRef.Name == c.clusterKey().Name {
			out = append(out, m)
		}
	}
	return out, nil
}

// awaitMachines waits until each has done so and is Ready.
func (c *restoreCycle) awaitMachines(ctx context.Context) error {
	machines, err := c.machines(ctx)
	if err != nil {
		return err
	}
	waits, reboot := echoes(staying(machines, c.marker.LeftOut), c.marker.ReconcileRequest, wiped(c.marker))
	if len(waits) == 0 {
		return nil
	}
	message := fmt.Sprintf("%s: waiting for %s.", c.marker.Step, names(waits, 5))
	if len(reboot) > 0 {
		message += fmt.Sprintf(" A person has to reboot %s, whose condition RebootRequired says why; the restore reboots nothing for that.", names(reboot, 5))
	}
	c.setProgress(string(c.marker.Step), message+stayOff(c.marker))
	return c.rest(ctx, busy)
}

// wiped are the nodes that the restore was about, by the names of machine and Node: a
// restore that was ordered by command line knows no machine's.
func wiped(m *restore.Marker) map[string]bool {
	out := map[string]bool{}
	for _, n := range m.Nodes {
		out[n.Machine], out[n.NodeName] = true, true
	}
	delete(out, "")
	return out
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
	return c.RemoveFinalizer(ctx, v1alpha1.FinalizerEtcdRestore)
}

// summary returns what people should know once the restore is over.
func (c *restoreCycle) summary(ctx context.Context) string {
	m := c.marker
	said := []string{fmt.Sprintf("etcd is as it was at %s.", clockTime(m.Snapshot.Time))}
	if m.Pinned.Undo != "" {
		said = append(said, fmt.Sprintf("What it was before the restore is in snapshot %s.", m.Pinned.Undo))
	}
	if m.ExtraWipes > 0 {
		said = append(said, fmt.Sprintf("%d wipes were needed beyond the first of each node.", m.ExtraWipes))
	}
	if strangers := c.unknownControlPlanes(ctx); len(strangers) > 0 {
		said = append(said, fmt.Sprintf("Control planes that were added since the snapshot are unknown to Quorate until their TalosMachines are created and approved again: %s.", names(strangers, 5)))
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
