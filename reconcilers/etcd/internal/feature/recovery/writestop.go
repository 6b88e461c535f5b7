package recovery

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	restoreplan "github.com/quorate/quorate/internal/restore/plan"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const permissionsUnchecked = "While its writes are stopped for the safety snapshot, etcd 3.5 lets any client that can connect change users and roles. " +
	"Check them if the restore does not complete, or if you undo it. etcd 3.6 does not have this fault."

// writeStop stops and resumes etcd's writes, and records the deadline.
type writeStop struct{ *job }

func (w writeStop) facts() (f replacing.WriteStop) {
	if w.kind == replacing.Restore {
		size := w.snapshotSize()
		if current := w.Out.Status.Space.Size; size == 0 && current != nil { // The snapshot is not read again in the step Stopping.
			size = current.Value()
		}
		estimate := restoreplan.SeededStop
		if w.staging() == replacing.StagingComplete {
			estimate = restoreplan.StagedStop
		}
		f.Limit = restoreplan.WriteStopDeadline(w.State.Etcd, w.operation.Spec.Restore, size)
		f.Needed = time.Duration(estimate.Seconds(w.snapshotSize())) * time.Second
	}
	if stop := w.memory.writeStop; stop != nil {
		f.HasDeadline, f.Elapsed, f.Limit = true, w.State.Clock.Since(stop.Since.Time), stop.Deadline.Sub(stop.Since.Time)
	}
	return f
}

func (w writeStop) recordDeadline(ctx context.Context) replacing.Result {
	now := w.State.Now()
	return w.record(ctx, &v1alpha1.WriteStop{Since: now, Deadline: metav1.NewTime(now.Add(w.facts().Limit))})
}

func (w writeStop) record(ctx context.Context, stop *v1alpha1.WriteStop) replacing.Result {
	err := w.Operations.record(ctx, w.operation, func(status *v1alpha1.EtcdOperationStatus) { status.WriteStop = stop.DeepCopy() })
	w.memory.writeStop = nil // After an error, only the status says whether there is a deadline.
	if err == nil {
		w.memory.writeStop = stop
	}
	return resultOfCall(err)
}

func (w writeStop) stopWrites(ctx context.Context) replacing.Result {
	if err := w.Remote.SetFrozen(ctx, true); err != nil { // An election is enough to fail the call.
		why := diagnose.CallFailure(err.Error())
		return stalled(v1alpha1.ReasonTakingSnapshot, "Waiting for etcd to stop its writes for the safety snapshot: "+why+".",
			"etcd did not stop its writes for the safety snapshot: "+why+". "+replacing.WithoutSafetySnapshot)
	}
	w.Observe.SetFrozen(true)
	if w.Out.Status.AuthenticationEnabled && slices.ContainsFunc(w.State.Running().Members, func(m guard.Release) bool { return m.Minor == 5 }) {
		w.Out.Warn(v1alpha1.EventPermissionsUnchecked, permissionsUnchecked)
	}
	return done
}

func (w writeStop) resumeWrites(ctx context.Context) replacing.Result {
	w.Out.AgainWithin(state.RequeueWaiting)
	if err := w.Remote.SetFrozen(ctx, false); err != nil {
		text := "etcd still rejects writes after a restore that did not happen: " +
			diagnose.CallFailure(err.Error()) + ". Quorate will retry; you can also run etcdctl alarm disarm."
		w.Out.Fail(v1alpha1.ErrResumeWrites, text)
		return stalled(v1alpha1.ReasonRestoreWaits, text, text)
	}
	w.Observe.SetFrozen(false)
	if w.memory.writeStop != nil {
		w.memory.restarts++
	}
	w.Out.Inform(v1alpha1.EventAlarmDisarmed, "etcd accepts writes again, because no restore needs a safety snapshot now.")
	return done
}
