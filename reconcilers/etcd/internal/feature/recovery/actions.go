package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/source"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// takeInTime keeps a call that hangs from prolonging a write stop, and measures how long the action has been stalled.
func (j *job) takeInTime(ctx context.Context, d replacing.Decision, facts *replacing.Facts) replacing.Result {
	if left, isLimited := facts.TimeLeft(); isLimited && left > 0 && d.Action != replacing.Commit {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, left)
		defer cancel()
	}
	result, now := j.take(ctx, d), j.State.Clock.Now()
	// A build that has stalled starts again, which is no progress.
	mayBeRetry := d.Action == replacing.BuildTarget || d.Action == replacing.VerifySnapshot
	switch {
	case result.Verdict == replacing.Stalled:
		if j.memory.stalledSince == nil {
			j.memory.stalledSince = map[replacing.Action]time.Time{}
		}
		since := cmp.Or(j.memory.stalledSince[d.Action], now)
		j.memory.stalledSince[d.Action], result.StalledFor = since, now.Sub(since)
		j.Out.Log.Info("a restore is waiting", "why", result.Cause)
	case result.Verdict == replacing.Done, result.Verdict == replacing.Working && !mayBeRetry:
		delete(j.memory.stalledSince, d.Action)
	}
	return result
}

// take is the one place that acts on a decision.
func (j *job) take(ctx context.Context, d replacing.Decision) replacing.Result {
	switch d.Action {
	case replacing.Admit:
		return checks{j}.admit(ctx)
	case replacing.CheckInterlock:
		return checks{j}.checkInterlock(ctx)
	case replacing.BuildTarget:
		return j.buildTarget(ctx)
	case replacing.VerifySnapshot:
		return checks{j}.checkSnapshot(ctx)
	case replacing.CheckNodes:
		return checks{j}.checkNodes(ctx)
	case replacing.CheckSuccessors:
		return checks{j}.checkSuccessors(ctx)
	case replacing.Stage:
		return stager{j}.stage(ctx)
	case replacing.CheckRoom:
		return checks{j}.checkRoom(ctx)
	case replacing.CheckStore:
		return checks{j}.checkStore(ctx)
	case replacing.RecordDeadline:
		return writeStop{j}.recordDeadline(ctx)
	case replacing.ClearDeadline:
		return writeStop{j}.record(ctx, nil)
	case replacing.StopWrites:
		return writeStop{j}.stopWrites(ctx)
	case replacing.ResumeWrites:
		return writeStop{j}.resumeWrites(ctx)
	case replacing.RequestFirstPart:
		return safety{j}.requestFirstPart(ctx)
	case replacing.RequestSecondPart:
		return safety{j}.requestSecondPart(ctx)
	case replacing.RequestWholeSnapshot:
		return safety{j}.requestWholeSnapshot(ctx, d.Text)
	case replacing.RequestWithoutQuorum:
		return safety{j}.requestWithoutQuorum(ctx)
	case replacing.WithdrawRequest:
		return safety{j}.record(ctx, nil)
	case replacing.NoteRepetition:
		return safety{j}.noteRepetition()
	case replacing.RecordStopping:
		return steps{j}.recordStopping(ctx)
	case replacing.ReturnToPending:
		return steps{j}.returnToPending(ctx)
	case replacing.KeepVolumes:
		return members{j}.keepVolumes(ctx)
	case replacing.StopMembers:
		return members{j}.stop(ctx)
	case replacing.ConfirmStaged:
		return stager{j}.confirm(ctx)
	case replacing.AwaitVolume:
		return seeder{j}.awaitVolume(ctx)
	case replacing.RecordSeeding:
		return steps{j}.recordSeeding(ctx)
	case replacing.Seed:
		return seeder{j}.run(ctx)
	case replacing.Commit:
		return steps{j}.commit(ctx)
	case replacing.AwaitMembers:
		return members{j}.awaitRejoin(ctx)
	case replacing.Complete:
		return j.end(j.Operations.Report(ctx, j.operation, v1alpha1.PhaseCompleted, "", d.Text))
	case replacing.Pause:
		return j.end(j.pause(ctx, j.operation, d.Text, d.Remedy))
	case replacing.ReportFailure:
		return j.reportFailure(d.Text)
	case replacing.StartOldMembers:
		return members{j}.startOld(ctx)
	case replacing.ClearRecovery:
		return steps{j}.clear(ctx)
	}
	return resultOfCall(fmt.Errorf("the recovery has no action %d", d.Action))
}

var done = replacing.Result{Verdict: replacing.Done}

func working(text string) replacing.Result {
	return replacing.Result{Verdict: replacing.Working, Text: text}
}

func stalled(reason, text, cause string) replacing.Result {
	return replacing.Result{Verdict: replacing.Stalled, Reason: reason, Text: text, Cause: cause}
}

func failed(format string, args ...any) replacing.Result {
	return replacing.Result{Verdict: replacing.Failed, Cause: fmt.Sprintf(format, args...)}
}

// resultOfCall is for a call that the next reconcile repeats, whatever its error.
func resultOfCall(err error) replacing.Result {
	if err != nil {
		return replacing.Result{Verdict: replacing.Errored, Err: err}
	}
	return done
}

// resultOfWrite is resultOfCall, except that a refusal is a failure.
func resultOfWrite(err error) replacing.Result {
	if state.IsRefusal(err) {
		return failed("%s", conditions.OneLine(err))
	}
	return resultOfCall(err)
}

// resultOfCheck takes every error for a failure, unless it may pass by itself.
func resultOfCheck(err error) replacing.Result {
	inProgress, isInProgress := errors.AsType[source.InProgressError](err)
	_, isBuild := errors.AsType[source.BuildError](err)
	var awaited string
	switch {
	case err == nil, apierrors.IsConflict(err):
		return resultOfCall(err)
	case isInProgress:
		return working(string(inProgress))
	case errors.Is(err, store.ErrUnreachable):
		awaited = "the object store, which is unreachable"
	case errors.Is(err, snapshot.ErrScratchInUse), errors.Is(err, snapshot.ErrRestoreNeedsRoom):
		awaited = "room in the manager's scratch space, which other snapshots are using"
	case !isBuild && state.IsAPIOutage(err):
		awaited = "the API server, which is unreachable"
	default:
		return failed("%s", conditions.OneLine(err))
	}
	return stalled(v1alpha1.ReasonRestoreWaits, "Waiting for "+awaited+".", conditions.OneLine(err))
}
