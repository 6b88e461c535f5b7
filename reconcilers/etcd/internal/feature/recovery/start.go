// Package recovery brings an Etcd back after a loss, and prepares for one. It restores a snapshot or
// recovers the quorum for an EtcdOperation or spec.etcd.restoreFrom, retains volumes whose data is
// needed, and requests a snapshot before a risky change.
package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/room"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/storecheck"
)

// Memory is kept from one reconcile to the next.
type Memory struct {
	// silentSince has since when each running staging pod has not answered.
	silentSince map[types.UID]time.Time
	// outageSince is when a restore began to wait for the object store, the API server or scratch space.
	outageSince time.Time
	// interruptedSince is when the reconciles began to end too early for an operation to go on.
	interruptedSince time.Time
	// voidRequest is the time of the last snapshot request after which the writes have resumed. The status may not say so.
	voidRequest time.Time
	build       atomic.Pointer[build]
	safety      safetyMemory
	storeCheck  storecheck.Memory
}

// Reconciler has the recovery steps for one reconcile.
type Reconciler struct {
	State      *state.Observed
	Out        *state.Outcome
	Memory     *Memory
	Observe    *observe.Observer
	Remote     *remote.Client
	Apply      *apply.Applier
	Act        *act.Actor
	Live       client.Reader
	Operations *Operations
	// OpenStore opens the object store of a backup.
	OpenStore func(context.Context, *v1alpha1.EtcdBackup) (store.Store, error)
	// Enabled is false if the manager cannot read EtcdBackups and EtcdOperations.
	Enabled bool
	// Lifetime ends when the controller stops. The build of a target runs under it.
	Lifetime context.Context
	// Version is Quorate's.
	Version string

	// operation is the EtcdOperation in progress. It is nil for spec.etcd.restoreFrom.
	operation *v1alpha1.EtcdOperation
	// builtAt is when the snapshot of the operation's target was stored, if it had to be built.
	builtAt time.Time
	// preparedJob is set once this reconcile has prepared the job of the staging pods.
	preparedJob *preparedJob
	// retentionErr is why a volume whose data is needed could not be retained.
	retentionErr error
	// keepsFrozen is set if this reconcile waits for a safety snapshot.
	keepsFrozen bool
	// reachedResume is set once ResumeWrites has run.
	reachedResume bool
	// refusal is why no operation can go on, or is empty.
	refusal string
}

// StartOperation starts what an EtcdOperation or spec.etcd.restoreFrom asks for, and ends what is no
// longer asked for. status.recovery of the Etcd has the state of the work. An operation's status only reports it.
func (r *Reconciler) StartOperation(ctx context.Context) error {
	s := r.State
	if !r.Enabled {
		if s.Etcd.Status.Recovery != nil || startsFromSnapshot(s) {
			return errors.New("cannot restore the Etcd: this manager cannot read EtcdBackups and EtcdOperations")
		}
		return nil
	}
	open, completed, err := r.Operations.list(ctx, client.ObjectKeyFromObject(s.Etcd), s.Etcd.Status.Recovery != nil)
	if err != nil {
		return err
	}
	// Release 77a6fe7 did not record completed operations.
	if lineage := r.Out.Status.Lineage; lineage != nil && len(lineage.CompletedOperations) == 0 {
		for _, op := range completed {
			lineage.CompletedOperations = guard.WithCompleted(lineage.CompletedOperations, guard.Fingerprint(op.Name, op.Spec))
		}
	}
	if err := r.resume(ctx, open); err != nil {
		return err
	}
	for _, op := range open {
		if op == r.operation || op.Ended() {
			continue
		}
		if err := r.start(ctx, op); err != nil {
			return err
		}
	}
	r.stopUnwantedBuild()
	if r.operation == nil && !startsFromSnapshot(s) { // The wait of a deleted operation does not count for the next one.
		r.Memory.outageSince = time.Time{}
	}
	err = r.Out.Tolerate(errors.Join(r.deleteUnusedStagingPods(ctx), r.deleteStoreCheckPod(ctx)))
	if err != nil || s.Etcd.Status.Recovery != nil || !startsFromSnapshot(s) || s.IsPaused() || r.refusal != "" {
		return err
	}
	return r.startRestoreFrom(ctx)
}

// RefuseOperations takes the place of StartOperation while no operation can go on. It pauses those that have not
// stopped the members. They would otherwise start by themselves, perhaps days later, and replace all writes since.
func (r *Reconciler) RefuseOperations(ctx context.Context, why string) error {
	if !r.Enabled {
		return nil
	}
	r.refusal = "The operation cannot start. " + why
	return r.StartOperation(ctx)
}

// isAboutToStop reports whether an operation is recorded, but has not scaled the StatefulSet to 0 yet.
func isAboutToStop(s *state.Observed) bool {
	return s.IsReplacingCluster() && s.SetReplicas() > 0
}

func startsFromSnapshot(s *state.Observed) bool {
	return s.Names.Settings().RestoreFrom != nil && !s.HasFormed()
}

// resume finds the operation that status.recovery names. If that has ended or was deleted, it clears
// the field, and the members start with the cluster in status.clusterID.
func (r *Reconciler) resume(ctx context.Context, open []*v1alpha1.EtcdOperation) error {
	recorded := r.Out.Status.Recovery
	if recorded == nil || recorded.Operation == "" && startsFromSnapshot(r.State) {
		return nil
	}
	if i := slices.IndexFunc(open, func(op *v1alpha1.EtcdOperation) bool { return string(op.UID) == recorded.Token }); i >= 0 {
		why := r.refusal
		if restore, view := open[i].Spec.Restore, r.State.View; restore != nil && !restore.WithoutUndo && view != nil && !view.Frozen {
			why = "No member was stopped, because etcd accepts writes that the safety snapshot lacks."
		}
		if why == "" || !isAboutToStop(r.State) {
			r.operation = open[i]
			return nil
		}
		if err := r.pause(ctx, open[i], why); err != nil {
			return err
		}
	}
	if err := r.deleteHelperPod(ctx, r.Live, r.State.Names.SeedPod()); err != nil {
		return err
	}
	r.Out.Status.Recovery = nil
	return r.Out.WriteStatus(ctx)
}

// start checks an operation against the live cluster, and records its first step. A refused operation
// ends at once, so that it cannot start by itself in a later outage.
func (r *Reconciler) start(ctx context.Context, op *v1alpha1.EtcdOperation) error {
	switch err := r.Operations.MarkObserved(ctx, op); {
	case r.refusal != "": // That error may be the cause of the refusal.
		return errors.Join(err, r.pause(ctx, op, r.refusal))
	case err != nil:
		return err
	}
	if r.operation != nil {
		return r.pause(ctx, op, fmt.Sprintf("EtcdOperation %s is already in progress.", r.operation.Name))
	}
	if err := r.State.ViewErr; errors.Is(err, remote.ErrTLS) && state.IsAPIOutage(err) { // The Secret may be fine.
		return err
	}
	plan := planOperation(r.State, op)
	if plan.Blocked != "" {
		return r.pause(ctx, op, plan.Blocked)
	}
	r.operation = op
	waits, err := r.Act.IsBlocked(ctx)
	if err != nil {
		return err
	}
	var chosen verifiedSnapshot
	switch {
	case waits:
	case op.Spec.Restore != nil:
		chosen, waits, err = r.prepareRestore(ctx, plan)
	default:
		waits, err = r.awaitSuccessors(ctx, plan, "")
	}
	switch text := r.outage(err); {
	case text != "":
		waits = true
		r.Out.HoldChanges(v1alpha1.ReasonRestoreWaits, text)
	case apierrors.IsConflict(err): // The next reconcile reads the object again.
		return err
	case err != nil:
		r.operation = nil
		return r.pause(ctx, op, "The operation cannot start: "+conditions.Sentence(err))
	}
	if waits {
		if err := r.withdrawOutdatedRequest(ctx); err != nil {
			return err
		}
		if r.keepsFrozen { // The request's age bounds the write stop, so a later step that fails must not discard it.
			if err := r.Out.WriteStatus(ctx); err != nil {
				return err
			}
		}
		return r.Operations.Report(ctx, op, v1alpha1.PhasePending, "", r.Out.Activity.Text)
	}
	safety := room.SafetySnapshot(r.State, op, chosen.backup)
	r.Out.Status.SnapshotRequest, r.Out.Status.Disks, r.Out.Failures = nil, nil, nil
	r.Out.Status.Recovery = &v1alpha1.Recovery{
		Operation: op.Name, Token: string(op.UID), Step: v1alpha1.RecoveryStopping, Since: r.State.Now(), Founder: plan.Founder, Abandoned: plan.Abandoned,
		ClusterVersion: v1alpha1.Release(guard.ReleaseOf(chosen.ClusterVersion).String()), SafetySnapshot: safety,
	}
	if resolved := op.Status.ResolvedTarget; resolved != nil {
		r.Out.Status.Recovery.Snapshot = resolved.Snapshot
	}
	if isStaged(op) {
		r.Out.Status.Recovery.Staged = op.Status.Staging.DeepCopy()
	}
	r.Out.Inform(v1alpha1.ReasonRestoreStarted, fmt.Sprintf("EtcdOperation %s (%s) is stopping all members. The new cluster will start on %s.", op.Name, op.Spec.Kind, foundersOf(r.Out.Status.Recovery)))
	return r.Out.WriteStatus(ctx)
}

// replacesCluster reports whether an operation asks for a restore or a quorum recovery. CRDs are upgraded
// before the manager, so it may have a kind that this manager does not know.
func replacesCluster(spec v1alpha1.EtcdOperationSpec) bool {
	return spec.Kind == v1alpha1.OperationRestore && spec.Restore != nil || spec.Kind == v1alpha1.OperationRecoverQuorum && spec.Restore == nil
}

// planOperation decides on what this reconcile has observed, which the status does not show yet.
func planOperation(s *state.Observed, op *v1alpha1.EtcdOperation) guard.RecoveryPlan {
	switch lineage := s.Etcd.Status.Lineage; {
	case !replacesCluster(op.Spec):
		return guard.RecoveryPlan{Blocked: fmt.Sprintf("This manager does not support an operation of kind %q with this spec. Upgrade Quorate.", op.Spec.Kind)}
	case op.Status.Phase == v1alpha1.PhaseRunning, op.CreationTimestamp.Before(&s.Etcd.CreationTimestamp):
		return guard.RecoveryPlan{Blocked: guard.OfEarlierEtcd}
	case guard.IsCopy(op):
		return guard.RecoveryPlan{Blocked: guard.CopiedOperation}
	case lineage != nil && slices.Contains(lineage.CompletedOperations, guard.Fingerprint(op.Name, op.Spec)):
		return guard.RecoveryPlan{Blocked: guard.AlreadyCompleted}
	case errors.Is(s.ViewErr, etcdclient.ErrOtherCluster):
		return guard.RecoveryPlan{Blocked: "The operation cannot start. " + diagnose.OtherCluster(s)}
	case remote.IsMisconfigured(s.ViewErr):
		return guard.RecoveryPlan{Blocked: "The operation cannot start: " + conditions.Sentence(s.ViewErr)}
	}
	return guard.PlanRecovery(observedEtcd(s), op.Spec)
}

// observedEtcd returns the Etcd with the members and the quorum that this reconcile has observed.
func observedEtcd(s *state.Observed) *v1alpha1.Etcd {
	current, quorate := s.Etcd.DeepCopy(), diagnose.Quorum(s, true)
	if s.View != nil { // A linearizable list takes a quorum.
		current.Status.Members, quorate.Status = etcdclient.StatusOf(s.View.Members, state.MaxMembers), metav1.ConditionTrue
		if len(s.ForeignMembers()) == 0 {
			meta.RemoveStatusCondition(&current.Status.Conditions, v1alpha1.ConditionClusterShared)
		}
	}
	meta.SetStatusCondition(&current.Status.Conditions, quorate)
	return current
}

// prepareRestore checks what can be checked while the members run, stages the new data, and waits for a
// snapshot of the data that will be lost. That comes last, because it stops the writes.
func (r *Reconciler) prepareRestore(ctx context.Context, plan guard.RecoveryPlan) (chosen verifiedSnapshot, waits bool, err error) {
	s := r.State
	r.Out.ChangesHeld = true
	if waits, err = r.awaitTarget(ctx); waits || err != nil {
		return chosen, waits, err
	}
	if isStaging(r.operation) { // The checks have passed before the staging, and are repeated after it.
		if waits, err = r.awaitStaging(ctx); waits || err != nil {
			return chosen, waits, err
		}
	}
	if chosen, err = r.verifySnapshot(ctx); err != nil {
		return chosen, false, err
	}
	if chosen.Derived != nil && chosen.Verified != nil {
		r.builtAt = chosen.Verified.At
	}
	if err := checkTemplate(s); err != nil {
		return chosen, false, err
	}
	if waits, err = r.awaitSuccessors(ctx, plan, chosen.backup.Spec.IdentityRef.Name); waits || err != nil {
		return chosen, waits, err
	}
	if waits, err = r.awaitStaging(ctx); waits || err != nil {
		return chosen, waits, err
	}
	if !isStaged(r.operation) {
		if err := room.Check(ctx, s, r.Remote, plan, chosen.PlainSize); err != nil {
			return chosen, false, err
		}
	}
	// Without a quorum, stopping the members costs nothing. Staging pods that completed have reached the store.
	if s.View != nil && r.operation.Status.Staging.ClusterID == "" {
		if waiting, err := r.checkStoreAccess(ctx, plan.Founder.Name, chosen); err != nil {
			return chosen, false, err
		} else if waiting != "" {
			r.Out.HoldChanges(v1alpha1.ReasonPreparing, diagnose.WithPeriod(waiting))
			return chosen, true, nil
		}
	}
	if !r.operation.Spec.Restore.WithoutUndo {
		waits, err = r.awaitSafetySnapshot(ctx, chosen.backup)
	}
	return chosen, waits, err
}

// startRestoreFrom records the first step, unless PVCs of an earlier Etcd exist.
func (r *Reconciler) startRestoreFrom(ctx context.Context) error {
	s := r.State
	if err := r.Observe.RefreshPods(ctx); err != nil {
		return err
	}
	if len(s.PVCs) > 0 {
		r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrRestoreFrom, fmt.Sprintf("Cannot restore: PVC %s belongs to an earlier Etcd, and its data may be newer than the snapshot. "+
			"Delete the earlier Etcd's PVCs, or remove spec.etcd.restoreFrom, and the status will show how to adopt them.", s.PVCs[0].Name))
		return state.ErrSkipToStatus
	}
	r.Out.Status.Recovery = &v1alpha1.Recovery{
		Token: restoreFromToken(s), Step: v1alpha1.RecoverySeeding, Since: s.Now(),
		Founder: v1alpha1.MemberDisk{Name: s.Names.Pod(0), State: v1alpha1.DiskEmpty},
	}
	return r.Out.WriteStatus(ctx)
}

// pause ends an operation that has not replaced the cluster.
func (r *Reconciler) pause(ctx context.Context, op *v1alpha1.EtcdOperation, why string) error {
	r.Out.AgainWithin(state.RequeueImmediate)
	r.Out.Warn(v1alpha1.ReasonRestorePaused, fmt.Sprintf("EtcdOperation %s is paused: %s", op.Name, why))
	return r.Operations.Report(ctx, op, v1alpha1.PhasePaused, op.Status.Step, why+" The Etcd's data was not replaced. This operation will not resume; create a new one to try again.")
}
