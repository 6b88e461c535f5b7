package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/preflight"
)

// SummarizeEtcd takes the backups and operations of an Etcd from the inventory.
func SummarizeEtcd(e *v1alpha1.Etcd, in *Inventory) *Summary {
	c := summarize(e, e.Status.Conditions, e.Status.Members)
	c.addBackups(in.backupsOf(e), in.denied[&in.EtcdBackups] != nil)
	switch op, ready := e.Status.ScaleOperation, meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady); {
	case c.Activity != "":
	case e.Status.Recovery != nil:
		c.Activity = "Restoring: " + strings.ToLower(string(e.Status.Recovery.Step))
	case op != nil && op.Type == v1alpha1.RemoveBootstrapMembers:
		c.Activity = "Removing the existing cluster's members"
	case op != nil:
		c.Activity = fmt.Sprintf("%s from %d to %d", ReasonToWords(string(op.Type)), op.From, op.To)
	case ready != nil && ready.Reason == v1alpha1.ReasonRollingOut:
		c.Activity = "Rolling update"
	case ready != nil && ready.Reason == v1alpha1.ReasonDecommissioned:
		c.State, c.Why = State{Off, "Decommissioned"}, ready.Message
	}
	switch {
	case c.Down() && e.Status.ClusterID == "" && len(c.Attention) == 0:
		c.State = State{Busy, "Forming"}
	case e.Status.Recovery != nil && e.Status.Recovery.Operation != "" &&
		!meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionStalled):
		c.State = BeingRestored
	}
	c.addMembers(e.Status.Members)
	c.addConditions(e.Status.Conditions)
	c.addLastReconcile(e)
	c.addEtcdOperations(in.OperationsOf(e))
	for _, o := range e.Status.Overrides {
		c.addOverride(o)
	}
	if e.Annotations[v1alpha1.AnnotationAcceptMembers] != "" {
		c.addAnnotation(e, v1alpha1.AnnotationAcceptMembers)
	}
	c.Connection = e.Status.Connection
	c.space = Space{bytesOf(e.Status.Space.Size), bytesOf(e.Status.Space.InUse), bytesOf(e.Status.Space.Quota)}
	c.deniedKinds = in.deniedKinds(&in.EtcdBackups, &in.EtcdOperations)
	return c
}

func (c *Summary) addLastReconcile(e *v1alpha1.Etcd) {
	for _, failed := range e.Status.LastErrors {
		if failed.Code != v1alpha1.ErrListMembers || c.State != BeingRestored { // The restore has stopped the members.
			c.Conditions = append(c.Conditions, Item{
				State: State{Warn, string(failed.Code)}, Text: failed.Description, Object: e, code: failed.Code,
			})
		}
		// After these errors, the controller leaves the members and the quorum as they were.
		c.isOutdated = c.isOutdated || failed.Code == v1alpha1.ErrReconcile || failed.Code == v1alpha1.ErrTooLarge
	}
	if last := e.Status.LastOperation; last != nil && last.State != v1alpha1.StateSucceeded && c.State != BeingRestored {
		c.work = append(c.work, conditions.Do(cmp.Or(last.Activity, last.Description))...)
	}
}

// addEtcdOperations reports a paused operation only until a newer one is requested.
func (c *Summary) addEtcdOperations(newestFirst []*v1alpha1.EtcdOperation) {
	for i, op := range newestFirst {
		if !op.Ended() {
			c.addOperation(op, op.Status.Message)
		} else if i == 0 && op.Status.Phase == v1alpha1.PhasePaused {
			c.warnings = append(c.warnings, Item{State: State{Warn, "Operation " + op.Name + " is paused"}, Text: op.Status.Message, Object: op})
		}
	}
}

func (c *Summary) addOperation(op client.Object, message string) {
	c.work = slices.Concat(c.work, conditions.Do("Operation "+op.GetName(), message),
		conditions.Run("To follow it, run", commandFor(op, "quorate", "operation", "watch")))
}

// SummarizeTalos includes the problems of the cluster's machines, backups and operations.
func SummarizeTalos(f TalosObjects) *Summary {
	c := summarize(f.Cluster, f.Cluster.Status.Conditions, f.Cluster.Status.Members)
	for i := range f.Machines {
		m := &f.Machines[i]
		c.Attention = append(c.Attention, attentionItems(m, m.Status.Conditions)...)
		if !m.DeletionTimestamp.IsZero() {
			c.Activity = m.Name + " is being removed: " + strings.ToLower(MachineState(m).Label)
			continue
		}
		if m.Annotations[v1alpha1.AnnotationAllowDelete] == "true" { // It would also admit a mistaken deletion.
			c.addAnnotation(m, v1alpha1.AnnotationAllowDelete)
		}
		ready := meta.FindStatusCondition(m.Status.Conditions, v1alpha1.ConditionReady)
		if ready != nil && ready.Status != metav1.ConditionTrue && m.Spec.Approved {
			c.warnings = append(c.warnings, itemOf(m, State{Warn, m.Name + " is not ready"}, *ready))
		}
	}
	for i := range f.Operations {
		op := &f.Operations[i]
		c.Attention = append(c.Attention, attentionItems(op, op.Status.Conditions)...)
		if !operate.HasStopped(op) {
			c.Activity, c.isRestoring = "Restoring: "+StepOf(op), true
			c.addOperation(op, operate.Message(op))
		}
		if c.Down() && op.Status.Phase == v1alpha1.PhaseRunning && !meta.IsStatusConditionTrue(op.Status.Conditions, v1alpha1.ConditionStalled) {
			c.State = BeingRestored
		}
	}
	c.addBackups(operate.Backups(f.Backups), f.backupsDenied)
	status := f.Cluster.Status
	c.addMembers(status.Members)
	c.addConditions(status.Conditions)
	c.space, c.deniedKinds = Space{Size: bytesOf(status.Space.Size), InUse: bytesOf(status.Space.InUse)}, f.deniedKinds
	if status.Lock != nil && c.Activity == "" {
		c.work = append(c.work, conditions.Do("The cluster is locked for: "+status.Lock.Operation)...)
	}
	c.OfflineCommand = c.offlineCommand(f)
	return c
}

// offlineCommand is empty only if no backup lists a snapshot.
func (c *Summary) offlineCommand(f TalosObjects) string {
	for _, op := range f.Operations { // A restore that has begun accepts no other snapshot.
		spec := op.Spec.EtcdRestore
		if spec == nil || op.Status.Phase != v1alpha1.PhasePaused || operate.Step(&op) == "" {
			continue
		}
		if i := slices.IndexFunc(f.Backups, func(b v1alpha1.TalosEtcdBackup) bool { return b.Name == spec.BackupRef.Name }); i >= 0 {
			return preflight.WithTarget(preflight.RecoveryOf(&f.Backups[i], spec.Snapshot, f.Machines), spec.Target).Command()
		}
	}
	if b, ok := c.newestBackup().Object.(*v1alpha1.TalosEtcdBackup); ok {
		return preflight.WithTarget(preflight.RecoveryOf(b, "", f.Machines), &v1alpha1.RestoreTarget{Latest: true}).Command()
	}
	for _, b := range f.Backups {
		if len(b.Status.AllSnapshots()) > 0 {
			return preflight.RecoveryOf(&b, "", f.Machines).Command() // The user must fill in the snapshot.
		}
	}
	return ""
}

// StepOf returns the step of a Talos restore, which is Preparing while nothing has been changed.
func StepOf(op *v1alpha1.TalosOperation) string {
	return cmp.Or(operate.Step(op), v1alpha1.ReasonPreparing)
}

// MachineState returns the most important fact about a machine.
func MachineState(m *v1alpha1.TalosMachine) State {
	_, held := gate.Held(m)
	all := m.Status.Conditions
	removal := meta.FindStatusCondition(all, v1alpha1.ConditionRemoval)
	switch ready := meta.FindStatusCondition(all, v1alpha1.ConditionReady); {
	case held:
		return State{Warn, "Held"}
	case removal != nil:
		return State{Warn, ReasonToWords(removal.Reason)}
	case !m.DeletionTimestamp.IsZero():
		return State{Busy, "Being deleted"}
	case !m.Spec.Approved:
		return State{Off, "Not approved"}
	case ready == nil:
		return unknownState
	case ready.Reason == v1alpha1.ReasonMachineUnreachable:
		return State{Bad, "Unreachable"}
	case meta.IsStatusConditionTrue(all, v1alpha1.ConditionWrongVoters):
		return State{Bad, "Wrong voters"}
	case meta.IsStatusConditionTrue(all, v1alpha1.ConditionRebootRequired):
		return State{Warn, "Reboot required"}
	case ready.Status != metav1.ConditionTrue:
		return State{Warn, ReasonToWords(ready.Reason)}
	}
	return State{Good, "Ready"}
}

// SummarizeExternal takes the state from the backup, because Quorate does not report the quorum of an external cluster.
func SummarizeExternal(b *v1alpha1.ExternalEtcdBackup) *Summary {
	c := summarize(b, nil, nil)
	c.IsExternal = true
	c.addBackups([]v1alpha1.Backup{b}, false)
	ready := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionReady)
	switch {
	case ready == nil:
		return c
	case ready.Status == metav1.ConditionTrue:
		c.State = State{Good, "Backed up"}
	case ready.Reason == v1alpha1.ReasonNoSnapshot:
		c.State = State{Busy, "Not backed up yet"}
	default:
		c.State = State{Warn, "Failing to back up"}
	}
	c.Why, c.Since = ready.Message, ready.LastTransitionTime.Time
	c.isOutdated = isOutdated(b, ready)
	return c
}
