package operate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/restore/gate"
)

// AwaitingOperationMessage is shown while the API is back but the controller has not recreated the operation.
const AwaitingOperationMessage = "The Kubernetes API is back. Waiting for the controller to recreate this operation, which is not in the restored snapshot. No action is needed."

// UsualOutage is how long the API may be down in a normal restore. It allows for machines that reboot and pull
// images slowly.
const UsualOutage = 20 * time.Minute

// OutageMessage describes an API outage during a restore. sofar is appended to the first sentence.
func OutageMessage(lasted time.Duration, sofar string) string {
	if lasted >= UsualOutage {
		return "The Kubernetes API has been down for longer than a restore usually takes" + sofar + ". Check the consoles of the control plane nodes."
	}
	return "The Kubernetes API is down, as expected while etcd is restored" + sofar + ". No action is needed."
}

// HasStopped reports whether an operation is completed, or will not continue without the user.
func HasStopped(op *v1alpha1.TalosOperation) bool {
	switch op.Status.Phase {
	case v1alpha1.PhaseCompleted, v1alpha1.PhasePaused, v1alpha1.PhaseHeld:
		return true
	}
	return false
}

// RequestedAt returns when an operation was requested. That is before its creation time if the controller has
// recreated it.
func RequestedAt(op *v1alpha1.TalosOperation) time.Time {
	if s := op.Status.EtcdRestore; s != nil && s.RequestedAt != nil {
		return s.RequestedAt.Time
	}
	return op.CreationTimestamp.Time
}

// Phase returns an operation's phase, which is Pending until it has a status.
func Phase(op *v1alpha1.TalosOperation) string {
	return string(cmp.Or(op.Status.Phase, v1alpha1.PhasePending))
}

// Step returns the current step of a restore. It is empty until the restore begins to change the cluster.
func Step(op *v1alpha1.TalosOperation) string {
	if op.Status.EtcdRestore == nil {
		return ""
	}
	return string(op.Status.EtcdRestore.Step)
}

// Message returns what an operation is waiting for, or why it has stopped.
func Message(op *v1alpha1.TalosOperation) string {
	switch {
	case gate.Released(op):
		return "The operation was released. Waiting for the controller to resume it."
	case op.Status.Phase == v1alpha1.PhaseHeld:
		return "When released: " + ReleaseEffect(op)
	case op.Status.Phase == v1alpha1.PhasePaused:
		return op.Status.FailureReason
	case op.Status.EtcdRestore != nil:
		return strings.TrimPrefix(op.Status.EtcdRestore.Message, Step(op)+": ") // The step is shown separately.
	}
	return ""
}

// ReleaseEffect describes what happens once an object is released.
func ReleaseEffect(o client.Object) string {
	switch o := o.(type) {
	case *v1alpha1.TalosMachine:
		return machineReleaseEffect(o)
	case *v1alpha1.Etcd:
		return etcdReleaseEffect(o)
	case *v1alpha1.TalosOperation:
		return operationReleaseEffect(o)
	}
	return ""
}

func operationReleaseEffect(op *v1alpha1.TalosOperation) string {
	r := op.Spec.EtcdRestore
	if op.Status.Phase == v1alpha1.PhasePaused && Step(op) != "" {
		return fmt.Sprintf("the operation resumes at step %s.", Step(op))
	}
	if r == nil {
		return fmt.Sprintf("the operation %s runs on TalosCluster %s.", op.Spec.Kind, op.Spec.ClusterRef.Name)
	}
	if r.Target != nil {
		return fmt.Sprintf("the etcd of TalosCluster %s is restored to %s from TalosEtcdBackup %s; all later writes are lost, and the Kubernetes API is down during the restore.",
			op.Spec.ClusterRef.Name, r.Target, r.BackupRef.Name)
	}
	return fmt.Sprintf("the etcd of TalosCluster %s is restored from %s of TalosEtcdBackup %s; all writes after that snapshot are lost, and the Kubernetes API is down during the restore.",
		op.Spec.ClusterRef.Name, r.Snapshot, r.BackupRef.Name)
}

func machineReleaseEffect(m *v1alpha1.TalosMachine) string {
	if m.DeletionTimestamp.IsZero() {
		return "nothing happens, because the TalosMachine is not being deleted."
	}
	return "the deletion continues: " + deletionEffect(m)
}

// deletionEffect describes what the deletion of a machine does.
func deletionEffect(m *v1alpha1.TalosMachine) string {
	text := "Node " + cmp.Or(m.Status.NodeName, m.Spec.Hostname, m.Name) + " is drained"
	if m.Spec.Role == v1alpha1.MachineControlPlane {
		text += ", its etcd member"
		if e := m.Status.EtcdMember; e != nil {
			text += " " + string(e.ID)
		}
		text += " is removed from TalosCluster " + m.Spec.ClusterRef.Name
	}
	return text + ", and the TalosMachine is deleted."
}

// etcdReleaseEffect compares the spec with the members in the status.
func etcdReleaseEffect(e *v1alpha1.Etcd) string {
	if !e.DeletionTimestamp.IsZero() {
		return "the deletion continues: the Etcd's members leave any shared cluster and its pods are deleted; its PVCs are kept."
	}
	if r := e.Status.Recovery; r != nil && r.Operation != "" {
		return fmt.Sprintf("EtcdOperation %s resumes at step %s and replaces the etcd cluster, unless you delete that operation first.", r.Operation, r.Step)
	}
	replicas, own := int(ptr.Deref(e.Spec.Replicas, 0)), ownMembers(e)
	switch {
	case replicas == 0:
		return "the Etcd hibernates, because spec.replicas is 0: its pods are deleted and its PVCs are kept."
	case len(own) > replicas:
		return fmt.Sprintf("members beyond spec.replicas %d are removed with their PVCs (%s).", replicas, strings.Join(own[replicas:], ", "))
	}
	return fmt.Sprintf("the controller reconciles the Etcd to its spec (%d members), and may remove, replace or restart members.", replicas)
}

// ownMembers returns the sorted names of the Etcd's own members in its status.
func ownMembers(e *v1alpha1.Etcd) (out []string) {
	for _, m := range guard.MembersWithoutForeign(e) {
		if strings.HasPrefix(m.Name, e.Name+"-") {
			out = append(out, m.Name)
		}
	}
	slices.Sort(out)
	return out
}
