package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// reportWait says what the job waits for, on the Etcd and on its operation.
func (j *job) reportWait(ctx context.Context, d replacing.Decision) error {
	phase, reason := v1alpha1.PhaseRunning, v1alpha1.ReasonRestoreInProgress
	if j.step() == "" {
		phase, reason = v1alpha1.PhasePending, v1alpha1.ReasonPreparing
	}
	isHibernating := j.State.IsRejoining() && j.State.Replicas() == 0
	if !isHibernating { // A hold would keep the pods running.
		j.Out.HoldChanges(cmp.Or(d.Reason, reason), conditions.Plain(d.Text))
	}
	if d.Reason == v1alpha1.ReasonRestartBlocked {
		j.Out.RestartBlocked = true
	}
	if j.operation == nil {
		return nil
	}
	return j.Operations.Report(ctx, j.operation, phase, j.step(), d.Text)
}

func (j *job) reportFailure(cause string) replacing.Result {
	j.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrRestoreFrom, "Cannot restore the snapshot: "+cause+". Quorate will retry; correct spec.etcd.restoreFrom if it is wrong.")
	return done
}

// end forgets the operation, unless the write of its last phase has failed.
func (j *job) end(err error) replacing.Result {
	if err == nil {
		j.kind, j.operation, *j.memory = replacing.NoJob, nil, jobMemory{}
		j.Out.AgainWithin(state.RequeueImmediate)
	}
	return resultOfCall(err)
}

// refuseOthers pauses the operations that would have to wait for the job. Without a job, the next reconcile starts one.
func (j *job) refuseOthers(ctx context.Context, others []*v1alpha1.EtcdOperation, facts *replacing.Facts) error {
	for _, op := range others {
		why := facts.Refusal
		switch {
		case facts.IsRefused:
		case j.kind == replacing.NoJob:
			j.Out.AgainWithin(state.RequeueImmediate)
			return nil
		case j.kind == replacing.RestoreFrom:
			why = "The Etcd has never formed a cluster, and is being restored from spec.etcd.restoreFrom."
		default:
			why = fmt.Sprintf("EtcdOperation %s is already in progress.", j.operation.Name)
		}
		if err := j.pause(ctx, op, why, replacing.Remedy{PlanOnly: true}); err != nil {
			return err
		}
	}
	return nil
}

// maxCause leaves room for the command at the end of a message.
const maxCause = conditions.MaxMessage - 1500

// pause ends an operation that has not replaced the cluster. Its message ends with a command.
func (j *job) pause(ctx context.Context, op *v1alpha1.EtcdOperation, why string, remedy replacing.Remedy) error {
	if err := j.Operations.MarkObserved(ctx, op); err != nil { // That error may be the cause of the pause.
		j.Out.Log.Info("cannot annotate the operation", "why", err.Error())
	}
	next := *op.Spec.DeepCopy()
	next.Without = slices.Compact(slices.Sorted(slices.Values(slices.Concat(next.Without, remedy.Without))))
	if choice, resolved := next.Restore, op.Status.ResolvedTarget; choice != nil && choice.Target != nil && (choice.Target.Latest || remedy.PlanOnly) && resolved != nil {
		// The latest state may be the safety snapshot by now, and a plan can only estimate the base.
		choice.Target = &v1alpha1.RestoreTarget{Revision: resolved.Revision, BaseSnapshot: resolved.BaseSnapshot}
	}
	advice, command := "Once the cause is fixed, run", guard.RestoreCommand.Run
	switch {
	case op == j.operation && j.source.EarlierBase != "":
		next.Restore.Target.BaseSnapshot = j.source.EarlierBase
		advice, command = "To see the plan for the predecessor's data, run", guard.RestoreCommand.Plan
	case remedy.PlanOnly:
		advice, command = "To see the plan of a new one, run", guard.RestoreCommand.Plan
	case remedy.AllowOutdated:
		advice, next.AllowOutdated = "Only to give up those writes, run", true
	case remedy.WithoutUndo:
		advice, next.Restore.WithoutUndo = "If no member can provide a snapshot, run", true
	case remedy.WriteStop > 0 && next.Restore != nil:
		longer := min(remedy.WriteStop, restore.MaxWriteStop)
		advice, next.Restore.WriteStopDeadlineSeconds = "To allow a longer write stop, run", int32(longer.Seconds())
		if j.memory.writeStop != nil && op.Status.Message != "" {
			why = diagnose.WithPeriod(why) + " The last message was: " + op.Status.Message
		}
	case len(remedy.Without) > 0:
		advice = "To give up these members and delete their PVCs, power their nodes off and run"
	}
	why = diagnose.WithPeriod(conditions.Cut(why, maxCause))
	j.Out.Warn(v1alpha1.ReasonRestorePaused, fmt.Sprintf("EtcdOperation %s is paused: %s", op.Name, why))
	text := fmt.Sprintf("%s The Etcd's data was not replaced by this operation, which will not resume. %s: %s",
		why, advice, command(guard.RestoreCommand{Namespace: op.Namespace, Spec: next}))
	return j.Operations.Report(ctx, op, v1alpha1.PhasePaused, op.Status.Step, text)
}
