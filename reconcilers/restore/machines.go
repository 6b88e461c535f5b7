package restore

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore"
)

// echoes describes each approved machine that has yet to reconcile against the restored state
// and be Ready, and names those that a person has to reboot. known holds the machines that
// existed when the restore began.
func echoes(machines []v1alpha1.TalosMachine, request string, known map[string]bool) (waits, reboot []string) {
	for i := range machines {
		m := &machines[i]
		if !m.Spec.Approved || !m.DeletionTimestamp.IsZero() {
			continue // a stranger until it is approved, or held and being deleted
		}
		if needsReboot(m) {
			reboot = append(reboot, m.Name)
		}
		if wait := machineWait(m, request); wait != "" {
			waits = append(waits, wait+returnedNote(m, known))
		}
	}
	return waits, reboot
}

func machineWait(m *v1alpha1.TalosMachine, request string) string {
	if m.Status.ObservedReconcileRequest != request {
		return fmt.Sprintf("TalosMachine %s, which has not been reconciled since the restore", m.Name)
	}
	ready := meta.FindStatusCondition(m.Status.Conditions, v1alpha1.ConditionReady)
	switch {
	case ready == nil:
		return fmt.Sprintf("TalosMachine %s, which has no Ready condition yet", m.Name)
	case ready.Status != "True":
		return fmt.Sprintf("TalosMachine %s, which is not Ready: %s", m.Name, ready.Message)
	case needsReboot(m):
		return fmt.Sprintf("TalosMachine %s, which requires a reboot (RebootRequired)", m.Name)
	}
	return ""
}

// returnedNote explains that a control plane was removed after the snapshot, since the wait for
// it may never end.
func returnedNote(m *v1alpha1.TalosMachine, known map[string]bool) string {
	if known[m.Name] || known[m.Status.NodeName] || known[m.Spec.Hostname] || !controlplane.Approved(m) {
		return ""
	}
	return " (this TalosMachine came back with the snapshot and was not a control plane node when the restore started: delete it again, or reinstall the machine)"
}

func needsReboot(m *v1alpha1.TalosMachine) bool {
	return meta.IsStatusConditionTrue(m.Status.Conditions, v1alpha1.ConditionRebootRequired)
}

// staying are the machines but for those that a person has left out of the restore: they
// are off, and nobody waits for them.
func staying(machines []v1alpha1.TalosMachine, left []restore.Node) []v1alpha1.TalosMachine {
	return slices.DeleteFunc(slices.Clone(machines), func(m v1alpha1.TalosMachine) bool {
		return slices.ContainsFunc(left, func(n restore.Node) bool { return isOf(&m, n) })
	})
}

// isOf reports whether a node of a marker is the machine: a marker of the command line knows
// no machine's name.
func isOf(m *v1alpha1.TalosMachine, n restore.Node) bool {
	if m.Name == n.Machine || n.Address != "" && controlplane.Address(m) == n.Host() {
		return true
	}
	return n.NodeName != "" && (m.Status.NodeName == n.NodeName || m.Spec.Hostname == n.NodeName)
}

// leftOut is what a person has to do about the machines that were left out.
func leftOut(m *restore.Marker, namespace string) []string {
	said := m.LeftOutText()
	if len(said) > 0 {
		said = append(said, "If a machine is permanently gone, delete its TalosMachine: "+
			shell.Command("kubectl", "annotate", "talosmachine", "NAME", "-n", namespace, v1alpha1.AnnotationAllowDelete+"=true")+" && "+
			shell.Command("kubectl", "delete", "talosmachine", "NAME", "-n", namespace)+".")
	}
	return said
}

// addWorkers adds the restored cluster's workers to a marker from the command line, which knows
// none, and runs the job again to restart their kubelets.
func (c *restoredCluster) addWorkers(ctx context.Context) error {
	m := c.marker
	if m.Operation.Name != "" || m.Step != v1alpha1.StepRejoining || slices.ContainsFunc(m.Nodes, isWorker) {
		return nil
	}
	machines, err := c.machines(ctx)
	if err != nil {
		return err
	}
	found := workersOf(machines)
	if len(found) == 0 {
		return nil
	}
	now := c.Clock.Now()
	m.Nodes = append(m.Nodes, found...)
	// The job of the command is done, so that its process has nothing to hold any more.
	m.Done, m.AgentsSince, m.AgentWarning, m.Since, m.Owner.Expires = false, nil, "", now, now
	if err := c.saveMarker(ctx); err != nil {
		return err
	}
	c.out.setProgress(string(m.Step), fmt.Sprintf("%s: restarting the kubelets of %d workers that the offline restore did not cover.", m.Step, len(found)))
	return c.out.endCycle(ctx, soonest)
}

func isWorker(n restore.Node) bool { return !n.ControlPlane() }

// workersOf are the approved workers that can be reached.
func workersOf(machines []v1alpha1.TalosMachine) (out []restore.Node) {
	for i := range machines {
		m := &machines[i]
		if m.Spec.Approved && m.DeletionTimestamp.IsZero() && m.Spec.Role == v1alpha1.MachineWorker && controlplane.Address(m) != "" {
			out = append(out, restore.Node{Machine: m.Name, NodeName: m.Status.NodeName, Address: controlplane.APIAddress(m), Role: m.Spec.Role})
		}
	}
	return out
}

func (c *restoredCluster) machines(ctx context.Context) ([]v1alpha1.TalosMachine, error) {
	return controlplane.MachinesOf(ctx, c.Live, c.key.Namespace, c.key.Name)
}

// requestReconciles asks every approved machine to reconcile against the restored state.
func (c *restoredCluster) requestReconciles(ctx context.Context) error {
	if c.marker.Step != v1alpha1.StepReconciling {
		c.marker.Step = v1alpha1.StepReconciling
		c.marker.ReconcileRequest = fmt.Sprintf("restore-%d", c.marker.Epoch)
		if err := c.saveMarker(ctx); err != nil {
			return err
		}
		c.out.copyMarker(c.marker)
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

func (c *restoredCluster) requestReconcile(ctx context.Context, m *v1alpha1.TalosMachine) error {
	if !m.Spec.Approved || m.Annotations[v1alpha1.AnnotationReconcileRequested] == c.marker.ReconcileRequest {
		return nil
	}
	changed := m.DeepCopy()
	metav1.SetMetaDataAnnotation(&changed.ObjectMeta, v1alpha1.AnnotationReconcileRequested, c.marker.ReconcileRequest)
	if err := c.Client.Patch(ctx, changed, client.MergeFrom(m)); err != nil {
		return fmt.Errorf("ask TalosMachine %s to reconcile: %w", m.Name, err)
	}
	return nil
}

// awaitMachines waits until each has done so and is Ready.
func (c *restoredCluster) awaitMachines(ctx context.Context) error {
	machines, err := c.machines(ctx)
	if err != nil {
		return err
	}
	waits, reboot := echoes(staying(machines, c.marker.LeftOut), c.marker.ReconcileRequest, wiped(c.marker))
	if len(waits) == 0 {
		return nil
	}
	message := fmt.Sprintf("%s: waiting for %s.", c.marker.Step, conditions.List(waits, 5))
	if len(reboot) > 0 {
		message += fmt.Sprintf(" Reboot %s manually (see the RebootRequired condition); the restore does not perform this reboot.", conditions.List(reboot, 5))
	}
	c.out.setProgress(string(c.marker.Step), message+leftOutNote(c.marker))
	return c.out.endCycle(ctx, busy)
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
