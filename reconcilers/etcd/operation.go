package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// operate begins what an EtcdOperation or restoreFrom asks for, and ends what is not asked for any
// more. The Etcd's own status has the state of the work, and an operation's status reports it.
func (c *etcdCycle) operate(ctx context.Context) error {
	if !c.Recovery {
		if c.etcd.Status.Recovery != nil || c.beginsWithSnapshot() {
			return errors.New("the Etcd is to be restored, and this manager cannot read EtcdBackups and EtcdOperations")
		}
		return nil
	}
	open, err := c.openOperations(ctx, client.ObjectKeyFromObject(c.etcd), c.etcd.Status.Recovery != nil)
	if err != nil {
		return err
	}
	if err := c.recordEarlierOperations(ctx); err != nil {
		return err
	}
	if err := c.resume(ctx, open); err != nil {
		return err
	}
	for _, op := range open {
		if op == c.operation {
			continue
		}
		if err := c.begin(ctx, op); err != nil {
			return err
		}
	}
	if c.etcd.Status.Recovery != nil || !c.beginsWithSnapshot() {
		return nil
	}
	return c.beginRestoreFrom(ctx)
}

// recordEarlierOperations records the operations that completed under a release without that record.
func (c *etcdCycle) recordEarlierOperations(ctx context.Context) error {
	lineage := c.etcd.Status.Lineage
	if lineage == nil || len(lineage.CompletedOperations) > 0 {
		return nil
	}
	var all v1alpha1.EtcdOperationList
	if err := c.Client.List(ctx, &all, client.InNamespace(c.etcd.Namespace)); err != nil {
		return fmt.Errorf("list the EtcdOperations: %w", err)
	}
	for _, op := range all.Items {
		if op.Spec.EtcdRef.Name == c.etcd.Name && op.Status.Phase == v1alpha1.PhaseCompleted {
			lineage.CompletedOperations = guard.WithCompleted(lineage.CompletedOperations, guard.Fingerprint(op.Name, op.Spec))
		}
	}
	return nil
}

func (c *etcdCycle) beginsWithSnapshot() bool {
	return c.names.settings().RestoreFrom != nil && c.etcd.Status.ClusterID == ""
}

// openOperations returns those of an Etcd that have not ended, the oldest first. The cache is
// believed only where it has none and none is expected.
func (r *Reconciler) openOperations(ctx context.Context, etcd client.ObjectKey, expected bool) (open []*v1alpha1.EtcdOperation, _ error) {
	for _, from := range []client.Reader{r.Client, r.Live} {
		var all v1alpha1.EtcdOperationList
		if err := from.List(ctx, &all, client.InNamespace(etcd.Namespace)); err != nil {
			return nil, fmt.Errorf("list the EtcdOperations: %w", err)
		}
		open = nil
		for _, op := range all.Items {
			if op.Spec.EtcdRef.Name == etcd.Name && !op.Ended() && op.DeletionTimestamp.IsZero() {
				open = append(open, &op)
			}
		}
		if len(open) == 0 && !expected {
			break
		}
	}
	slices.SortStableFunc(open, func(a, b *v1alpha1.EtcdOperation) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return open, nil
}

// resume finds the operation of the recorded recovery. If that has ended or was deleted, the
// record goes, and the members start with the cluster that the status names.
func (c *etcdCycle) resume(ctx context.Context, open []*v1alpha1.EtcdOperation) error {
	r := c.etcd.Status.Recovery
	if r == nil || r.Operation == "" && c.beginsWithSnapshot() {
		return nil
	}
	if i := slices.IndexFunc(open, func(op *v1alpha1.EtcdOperation) bool { return string(op.UID) == r.Token }); i >= 0 {
		c.operation = open[i]
		return nil
	}
	if err := c.deleteSeedPod(ctx); err != nil {
		return err
	}
	c.etcd.Status.Recovery = nil
	return c.WriteStatus(ctx)
}

// begin checks an operation against the live cluster, and records its first step. One that is
// refused ends at once, so that it cannot start by itself in a later outage.
func (c *etcdCycle) begin(ctx context.Context, op *v1alpha1.EtcdOperation) error {
	plan := c.plan(op)
	if plan.Blocked != "" {
		return c.pause(ctx, op, plan.Blocked)
	}
	c.operation = op
	waits, err := c.untouched(ctx)
	if err != nil {
		return err
	}
	if !waits && op.Spec.Restore != nil {
		if waits, err = c.prepareRestore(ctx); err != nil {
			c.operation = nil
			return c.pause(ctx, op, "It cannot begin: "+conditions.Sentence(err))
		}
	}
	if waits {
		return c.report(ctx, op, v1alpha1.PhasePending, "", c.doing)
	}
	c.etcd.Status.SnapshotRequest, c.etcd.Status.Disks, c.failures = nil, nil, nil
	c.etcd.Status.Recovery = &v1alpha1.Recovery{
		Operation: op.Name, Token: string(op.UID), Step: v1alpha1.RecoveryStopping, Since: c.now(), Founder: plan.Founder, Abandoned: plan.Abandoned,
	}
	c.Inform(v1alpha1.ReasonRestoreStarted, fmt.Sprintf("EtcdOperation %s (%s) stops all members; the new cluster begins on %s.", op.Name, op.Spec.Kind, plan.Founder.Name))
	return c.WriteStatus(ctx)
}

// plan decides on what this cycle has seen, which the status does not have yet.
func (c *etcdCycle) plan(op *v1alpha1.EtcdOperation) guard.RecoveryPlan {
	switch {
	case c.operation != nil:
		return guard.RecoveryPlan{Blocked: fmt.Sprintf("EtcdOperation %s came first.", c.operation.Name)}
	case op.Status.Phase == v1alpha1.PhaseRunning, op.CreationTimestamp.Before(&c.etcd.CreationTimestamp):
		return guard.RecoveryPlan{Blocked: "It was ordered for an earlier Etcd of this name."}
	case c.etcd.Status.Lineage != nil && slices.Contains(c.etcd.Status.Lineage.CompletedOperations, guard.Fingerprint(op.Name, op.Spec)):
		return guard.RecoveryPlan{Blocked: guard.AlreadyCompleted}
	case c.viewErr != nil && final(c.viewErr):
		return guard.RecoveryPlan{Blocked: "It cannot begin: " + conditions.Sentence(c.viewErr)}
	}
	seen := c.etcd.DeepCopy()
	quorate := c.quorum(true)
	quorate.Type = v1alpha1.ConditionQuorate
	if c.view != nil { // The list is linearizable.
		seen.Status.Members, quorate.Status = etcdclient.StatusOf(c.view.Members, maxMembers), metav1.ConditionTrue
	}
	seen.Status.Conditions = []metav1.Condition{quorate}
	return guard.PlanRecovery(seen, op.Spec)
}

// prepareRestore checks the snapshot, and waits for one of what the restore throws away.
func (c *etcdCycle) prepareRestore(ctx context.Context) (waits bool, _ error) {
	c.changesHeld = true
	chosen, err := c.chooseSnapshot(ctx)
	if err != nil || c.operation.Spec.Restore.WithoutUndo {
		return false, err
	}
	request := c.requestSnapshot("restore "+string(c.operation.UID), c.operation.Name)
	if guard.Answered(request, chosen.backup.Status.Snapshots, c.Clock.Now()) {
		return false, nil
	}
	if why := guard.SnapshotFailure(chosen.backup, c.Clock.Since(request.Since.Time), c.deadline()); why != "" {
		return false, fmt.Errorf("there is no snapshot of what would be thrown away. %s To restore without one, give --without-undo (spec.restore.withoutUndo)", why)
	}
	c.holdChanges(v1alpha1.ReasonTakingSnapshot, "A snapshot is taken of what the restore throws away.")
	return true, nil
}

// beginRestoreFrom records the first step, unless volumes of an earlier Etcd are in the way.
func (c *etcdCycle) beginRestoreFrom(ctx context.Context) error {
	if err := c.readPods(ctx, c.Live); err != nil {
		return err
	}
	if len(c.claims) > 0 {
		c.fail(v1alpha1.ErrRestoreFrom, fmt.Sprintf("nothing is restored: %s is a volume of an earlier Etcd, and may be newer than the snapshot. "+
			"Delete that Etcd's PersistentVolumeClaims, or take spec.etcd.restoreFrom out to see how they are adopted", c.claims[0].Name))
		c.AgainWithin(blocked)
		return c.conclude(ctx)
	}
	c.etcd.Status.Recovery = &v1alpha1.Recovery{
		Token: "restored-" + string(c.etcd.UID), Step: v1alpha1.RecoverySeeding, Since: c.now(),
		Founder: v1alpha1.MemberDisk{Name: c.names.pod(0), State: v1alpha1.DiskEmpty},
	}
	return c.WriteStatus(ctx)
}

// pause ends an operation that has not replaced the cluster.
func (c *etcdCycle) pause(ctx context.Context, op *v1alpha1.EtcdOperation, why string) error {
	c.AgainWithin(soonest)
	c.Warn(v1alpha1.ReasonRestorePaused, fmt.Sprintf("EtcdOperation %s is paused: %s", op.Name, why))
	return c.report(ctx, op, v1alpha1.PhasePaused, op.Status.Step, why+" The Etcd keeps the data that it had. This operation does not go on: order a new one.")
}

// pauseOrphans ends the operations of an Etcd that is gone.
func (r *Reconciler) pauseOrphans(ctx context.Context, etcd client.ObjectKey) error {
	if !r.Recovery {
		return nil
	}
	open, err := r.openOperations(ctx, etcd, false)
	for _, op := range open {
		err = errors.Join(err, r.report(ctx, op, v1alpha1.PhasePaused, op.Status.Step, "The Etcd was deleted. Create a new one with spec.etcd.restoreFrom."))
	}
	return err
}

// report writes an operation's status.
func (r *Reconciler) report(ctx context.Context, op *v1alpha1.EtcdOperation, phase v1alpha1.OperationPhase, step v1alpha1.RecoveryStep, text string) error {
	f := cycle.New(op, cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: r.Log.WithValues("etcdoperation", op.Namespace+"/"+op.Name)})
	s := &op.Status
	s.ObservedGeneration, s.Phase, s.Step, s.Message = op.Generation, phase, step, conditions.Cut(text, conditions.MaxMessage)
	reason := v1alpha1.ReasonInProgress
	switch phase {
	case v1alpha1.PhaseCompleted:
		reason = v1alpha1.ReasonRestored
		f.Inform(reason, text)
	case v1alpha1.PhasePaused:
		reason = v1alpha1.ReasonRestorePaused
		f.Warn(reason, text)
		f.SetCondition(v1alpha1.ConditionStalled, true, reason, text)
	default:
		f.SetCondition(v1alpha1.ConditionReconciling, true, reason, text)
	}
	f.SetCondition(v1alpha1.ConditionReady, phase == v1alpha1.PhaseCompleted, reason, text)
	if op.Ended() {
		f.RemoveConditions(v1alpha1.ConditionReconciling)
	}
	if err := f.WriteStatus(ctx); err != nil {
		return err
	}
	r.Metrics.operated(op)
	return nil
}
