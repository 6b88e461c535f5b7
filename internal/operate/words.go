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
const Rewound = "The API is back, and the rewind took this operation: waiting for the restore to resume. Nothing to do."

// UsualOutage has room for machines that take long to reboot and to pull their images.
const UsualOutage = 20 * time.Minute

// Away words an outage of the API in a restore. sofar is put into the first sentence.
func Away(lasted time.Duration, sofar string) string {
	if lasted >= UsualOutage {
		return "The API is away for longer than a restore takes as a rule" + sofar + ". Look at the consoles of the control planes."
	}
	return "The API is away, as expected while etcd is wiped and recovered" + sofar + ". Nothing to do."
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
		return "It was released, and its controller has not followed yet."
	case op.Status.Phase == v1alpha1.PhaseHeld:
		return "Once it is released: " + Afterwards(op)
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
		return fmt.Sprintf("the operation goes on at %s.", Step(op))
	}
	if r == nil {
		return fmt.Sprintf("the operation %s runs on TalosCluster %s.", op.Spec.Kind, op.Spec.ClusterRef.Name)
	}
	return fmt.Sprintf("the etcd of TalosCluster %s is restored from %s of TalosEtcdBackup %s; everything written since that snapshot is lost, and the Kubernetes API is away meanwhile.",
		op.Spec.ClusterRef.Name, r.Snapshot, r.BackupRef.Name)
}

func machineAfterwards(m *v1alpha1.TalosMachine) string {
	if m.DeletionTimestamp.IsZero() {
		return "nothing: it is not being deleted."
	}
	return "its deletion goes on: " + deletionOf(m)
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
	return text + ", and the TalosMachine is gone."
}

// etcdAfterwards compares what spec asks for with what was last seen.
func etcdAfterwards(e *v1alpha1.Etcd) string {
	if !e.DeletionTimestamp.IsZero() {
		return "its deletion goes on: its members leave a cluster that others share, and its pods are gone; its volumes stay."
	}
	if r := e.Status.Recovery; r != nil && r.Operation != "" {
		return fmt.Sprintf("EtcdOperation %s goes on at %s and replaces its cluster, unless you delete that operation first.", r.Operation, r.Step)
	}
	asked, own := int(ptr.Deref(e.Spec.Replicas, 0)), ownMembers(e)
	switch {
	case asked == 0:
		return "its pods are gone, since spec.replicas is 0; its volumes stay."
	case len(own) > asked:
		return fmt.Sprintf("members beyond spec.replicas %d are removed with their volumes (%s).", asked, strings.Join(own[asked:], ", "))
	}
	return fmt.Sprintf("its controller makes it what spec asks for (%d members), and may remove, replace or restart members for that.", asked)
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
