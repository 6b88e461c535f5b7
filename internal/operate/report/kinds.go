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
	operations := in.OperationsOf(e)
	c.Operations = slices.DeleteFunc(slices.Clone(operations), (*v1alpha1.EtcdOperation).Ended)
	c.isRestoring = e.Status.Recovery != nil ||
		slices.ContainsFunc(c.Operations, func(op *v1alpha1.EtcdOperation) bool { return op.Spec.Kind != v1alpha1.OperationRestoreKeys })
	switch op, ready := e.Status.ScaleOperation, meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady); {
	case c.Activity != "":
	case e.Status.Recovery != nil:
		c.Activity = "Restoring: " + strings.ToLower(string(e.Status.Recovery.Step))
	case len(c.Operations) > 0:
		c.Activity = describeOperation(c.Operations[len(c.Operations)-1])
	case op != nil && op.Type == v1alpha1.RemoveBootstrapMembers:
		c.Activity = "Removing the existing cluster's members"
	case op != nil:
		c.Activity = fmt.Sprintf("%s from %d to %d", ReasonToWords(string(op.Type)), op.From, op.To)
	case ready != nil && ready.Reason == v1alpha1.ReasonRollingOut:
		c.Activity = "Rolling update"
	case ready != nil && ready.Reason == v1alpha1.ReasonDecommissioned:
		c.State, c.Why = State{Off, "Decommissioned"}, ready.Message
	}
	quorate := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionQuorate)
	switch {
	case meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionStalled):
	case c.Down() && e.Status.ClusterID == "":
		c.State = forming
	case e.Status.Recovery != nil && e.Status.Recovery.Operation != "":
		c.State = BeingRestored
	case c.Down() && conditions.ProblemOf(e.Status.Problems, *quorate).Severity == v1alpha1.SeverityInfo:
		c.State = resuming
	}
	c.addMembers(e.Status.Members)
	c.addStatus(e, e.Status.Problems, e.Status.Conditions)
	c.addBackups(in.backupsOf(e), in.denied[&in.EtcdBackups] != nil)
	c.addEtcdOperations(operations)
	c.isOutdated = c.isOutdated || slices.ContainsFunc(e.Status.LastErrors, func(failed v1alpha1.LastError) bool {
		// After these errors, the controller leaves the members and the quorum as they were.
		return failed.Code == v1alpha1.ErrReconcile || failed.Code == v1alpha1.ErrTooLarge
	})
	c.addOverrides(e.Status.Overrides)
	if e.Annotations[v1alpha1.AnnotationAcceptMembers] != "" {
		c.addAnnotation(e, v1alpha1.AnnotationAcceptMembers)
	}
	c.Connection = e.Status.Connection
	c.space = Space{bytesOf(e.Status.Space.Size), bytesOf(e.Status.Space.InUse), bytesOf(e.Status.Space.Quota)}
	c.deniedKinds = in.deniedKinds(&in.EtcdBackups, &in.EtcdOperations)
	return c.listProblems(in.Installation)
}

// SummarizeAbsent describes an Etcd that does not exist by the backups that name it.
func (in *Inventory) SummarizeAbsent(key client.ObjectKey) *Summary {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}}
	c := summarize(e, nil, nil)
	c.State, c.Quorate = State{Off, "Absent"}, metav1.ConditionFalse
	c.Why = "The Etcd does not exist, but a backup names it. If the Etcd was deleted, its PVCs may remain."
	c.addBackups(in.backupsOf(e), false)
	c.addKeyOverrides()
	return c.listProblems(in.Installation)
}

func describeOperation(op *v1alpha1.EtcdOperation) string {
	what := "A restore"
	switch op.Spec.Kind {
	case v1alpha1.OperationRecoverQuorum:
		what = "A quorum recovery"
	case v1alpha1.OperationRestoreKeys:
		what = "A restore of keys"
	}
	return what + " is " + strings.ToLower(operate.EtcdPhase(op))
}

// addEtcdOperations reports a paused operation only until a newer one is requested.
func (c *Summary) addEtcdOperations(newestFirst []*v1alpha1.EtcdOperation) {
	for _, op := range c.Operations {
		message := op.Status.Message
		if op.Spec.Kind != v1alpha1.OperationRestoreKeys && slices.ContainsFunc(c.conditions, isProgress) {
			message = "" // The Etcd's controller reports the same wait on the Etcd.
		}
		c.addOperation(op, message)
	}
	if len(newestFirst) > 0 && newestFirst[0].Status.Phase == v1alpha1.PhasePaused {
		op := newestFirst[0]
		c.add(Problem{On: op, Title: "Operation " + op.Name + " is paused", Problem: v1alpha1.Problem{
			ID: v1alpha1.ReasonRestorePaused, Severity: v1alpha1.SeverityWarning, Conditions: []string{v1alpha1.ConditionStalled},
			Message: op.Status.Message, Cause: op.Status.Message,
		}})
	}
}

func isProgress(c metav1.Condition) bool {
	return c.Type == v1alpha1.ConditionReconciling || c.Type == v1alpha1.ConditionStalled
}

func (c *Summary) addOperation(op client.Object, message string) {
	steps := append(conditions.Do(message), conditions.Run("To follow it, run", commandFor(op, "quorate", "operation", "watch"))...)
	c.work = append(c.work, conditions.WithMessage(v1alpha1.Problem{Cause: "Operation " + op.GetName(), Steps: steps}))
}

// SummarizeTalos includes the problems of the cluster's machines, backups and operations.
func SummarizeTalos(f TalosObjects) *Summary {
	status := f.Cluster.Status
	c := summarize(f.Cluster, status.Conditions, status.Members)
	for i := range f.Machines {
		if m := &f.Machines[i]; !m.DeletionTimestamp.IsZero() {
			c.Activity = m.Name + " is being removed: " + strings.ToLower(MachineState(m).Label)
		} else if m.Annotations[v1alpha1.AnnotationAllowDelete] == "true" { // It would also admit a mistaken deletion.
			c.addAnnotation(m, v1alpha1.AnnotationAllowDelete)
		}
	}
	for i := range f.Operations {
		op := &f.Operations[i]
		isStalled := meta.IsStatusConditionTrue(op.Status.Conditions, v1alpha1.ConditionStalled)
		if !operate.HasStopped(op) {
			c.Activity, c.isRestoring = "Restoring: "+StepOf(op), true
			if isStalled { // Its message is among the problems.
				c.addOperation(op, "")
			} else {
				c.addOperation(op, operate.Message(op))
			}
		}
		if c.Down() && op.Status.Phase == v1alpha1.PhaseRunning && !isStalled {
			c.State = BeingRestored
		}
	}
	c.addBackups(operate.Backups(f.Backups), f.backupsDenied)
	c.addKeyOverrides()
	c.addMembers(status.Members)
	c.OfflineCommand = c.offlineCommand(f)
	c.addStatus(f.Cluster, status.Problems, status.Conditions)
	for i := range f.Machines {
		m := &f.Machines[i]
		all := m.Status.Conditions
		if !m.Spec.Approved || !m.DeletionTimestamp.IsZero() {
			all = withoutReady(all)
		}
		c.addStatus(m, m.Status.Problems, all)
	}
	for i := range f.Operations {
		op := &f.Operations[i]
		c.addStatus(op, op.Status.Problems, withoutReady(op.Status.Conditions))
	}
	c.space, c.deniedKinds = Space{Size: bytesOf(status.Space.Size), InUse: bytesOf(status.Space.InUse)}, f.deniedKinds
	if status.Lock != nil && c.Activity == "" {
		c.work = append(c.work, conditions.Plain("The cluster is locked for: "+status.Lock.Operation))
	}
	return c.listProblems(f.installation)
}

// withoutReady is for an object that is not expected to be Ready.
func withoutReady(all []metav1.Condition) []metav1.Condition {
	return slices.DeleteFunc(slices.Clone(all), func(c metav1.Condition) bool { return c.Type == v1alpha1.ConditionReady })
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
func SummarizeExternal(b *v1alpha1.ExternalEtcdBackup, installation string) *Summary {
	c := summarize(b, nil, nil)
	c.IsExternal, c.ExternalEtcd = true, b.Spec.ExternalEtcdRef.Name
	c.addBackups([]v1alpha1.Backup{b}, false)
	c.addKeyOverrides()
	ready := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionReady)
	switch {
	case ready == nil:
		return c.listProblems(installation)
	case ready.Status == metav1.ConditionTrue:
		c.State = State{Good, "Backed up"}
	case ready.Reason == v1alpha1.ReasonNoSnapshot:
		c.State = State{Busy, "Not backed up yet"}
	default:
		c.State = State{Warn, "Failing to back up"}
	}
	c.Why, c.Since = ready.Message, ready.LastTransitionTime.Time
	c.isOutdated = isOutdated(b, ready)
	return c.listProblems(installation)
}
