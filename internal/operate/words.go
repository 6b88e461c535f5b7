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
	"github.com/quorate/quorate/internal/restore/gate"
)

// Rewound is said while the API answers, and does not have the operation of a restore yet.
const Rewound = "The Kubernetes API is back. Waiting for the controller to recreate this operation, which is not in the restored snapshot. No action is needed."

// UsualOutage has room for machines that take long to reboot and to pull their images.
const UsualOutage = 20 * time.Minute

// Away words an outage of the API in a restore. sofar is put into the first sentence.
func Away(lasted time.Duration, sofar string) string {
	if lasted >= UsualOutage {
		return "The Kubernetes API has been down for longer than a restore usually takes" + sofar + ". Check the consoles of the control plane nodes."
	}
	return "The Kubernetes API is down, as expected while etcd is restored" + sofar + ". No action is needed."
}

// Over reports whether an operation goes on by itself no more.
func Over(op *v1alpha1.TalosOperation) bool {
	switch op.Status.Phase {
	case v1alpha1.PhaseCompleted, v1alpha1.PhasePaused, v1alpha1.PhaseHeld:
		return true
	}
	return false
}

// Ordered is when an operation was ordered. Its object is younger once it was made again.
func Ordered(op *v1alpha1.TalosOperation) time.Time {
	if s := op.Status.EtcdRestore; s != nil && s.RequestedAt != nil {
		return s.RequestedAt.Time
	}
	return op.CreationTimestamp.Time
}

// Phase is an operation's phase, also before it has a status.
func Phase(op *v1alpha1.TalosOperation) string {
	return string(cmp.Or(op.Status.Phase, v1alpha1.PhasePending))
}

// Step is the step of a restore; it is empty while nothing is changed.
func Step(op *v1alpha1.TalosOperation) string {
	if op.Status.EtcdRestore == nil {
		return ""
	}
	return string(op.Status.EtcdRestore.Step)
}

// Message is what an operation waits for, or why it does not go on.
func Message(op *v1alpha1.TalosOperation) string {
	switch {
	case gate.Released(op):
		return "The operation was released. Waiting for the controller to resume it."
	case op.Status.Phase == v1alpha1.PhaseHeld:
		return "When released: " + Afterwards(op)
	case op.Status.Phase == v1alpha1.PhasePaused:
		return op.Status.FailureReason
	case op.Status.EtcdRestore != nil:
		return strings.TrimPrefix(op.Status.EtcdRestore.Message, Step(op)+": ") // the step is shown beside it
	}
	return ""
}

// Afterwards says what runs once an object is released.
func Afterwards(o client.Object) string {
	switch o := o.(type) {
	case *v1alpha1.TalosMachine:
		return machineAfterwards(o)
	case *v1alpha1.Etcd:
		return etcdAfterwards(o)
	case *v1alpha1.TalosOperation:
		return operationAfterwards(o)
	}
	return ""
}

func operationAfterwards(op *v1alpha1.TalosOperation) string {
	r := op.Spec.EtcdRestore
	if op.Status.Phase == v1alpha1.PhasePaused && Step(op) != "" {
		return fmt.Sprintf("the operation resumes at step %s.", Step(op))
	}
	if r == nil {
		return fmt.Sprintf("the operation %s runs on TalosCluster %s.", op.Spec.Kind, op.Spec.ClusterRef.Name)
	}
	return fmt.Sprintf("the etcd of TalosCluster %s is restored from %s of TalosEtcdBackup %s; all writes after that snapshot are lost, and the Kubernetes API is down during the restore.",
		op.Spec.ClusterRef.Name, r.Snapshot, r.BackupRef.Name)
}

func machineAfterwards(m *v1alpha1.TalosMachine) string {
	if m.DeletionTimestamp.IsZero() {
		return "nothing happens, because the TalosMachine is not being deleted."
	}
	return "the deletion continues: " + deletionOf(m)
}

// deletionOf says what the deletion of a machine does.
func deletionOf(m *v1alpha1.TalosMachine) string {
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

// etcdAfterwards compares what spec asks for with what was last seen.
func etcdAfterwards(e *v1alpha1.Etcd) string {
	if !e.DeletionTimestamp.IsZero() {
		return "the deletion continues: the Etcd's members leave any shared cluster and its pods are deleted; its PVCs are kept."
	}
	if r := e.Status.Recovery; r != nil && r.Operation != "" {
		return fmt.Sprintf("EtcdOperation %s resumes at step %s and replaces the etcd cluster, unless you delete that operation first.", r.Operation, r.Step)
	}
	asked, own := int(ptr.Deref(e.Spec.Replicas, 0)), ownMembers(e)
	switch {
	case asked == 0:
		return "the Etcd hibernates, because spec.replicas is 0: its pods are deleted and its PVCs are kept."
	case len(own) > asked:
		return fmt.Sprintf("members beyond spec.replicas %d are removed with their PVCs (%s).", asked, strings.Join(own[asked:], ", "))
	}
	return fmt.Sprintf("the controller reconciles the Etcd to its spec (%d members), and may remove, replace or restart members.", asked)
}

// ownMembers are the names of the Etcd's own members that were last listed, in order.
func ownMembers(e *v1alpha1.Etcd) (out []string) {
	for _, m := range e.Status.Members {
		if strings.HasPrefix(m.Name, e.Name+"-") {
			out = append(out, m.Name)
		}
	}
	slices.Sort(out)
	return out
}
