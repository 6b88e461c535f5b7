package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// followJob has the job of the marker run in this process, and says how it is.
func (c *restoreCycle) followJob(ctx context.Context) error {
	c.out.copyMarker(c.marker)
	state, known := c.Jobs.State(c.clusterKey())
	if c.cluster == nil && !state.Running { // a job that runs needs none
		cause := fmt.Sprintf("The restore cannot continue because TalosCluster %s no longer exists.", c.clusterKey())
		return c.out.pause(ctx, c.explainStop(cause, ""))
	}
	if err := c.out.AddFinalizer(ctx, v1alpha1.FinalizerEtcdRestore); err != nil {
		return err
	}
	if known && !state.Running {
		if over, err := c.jobEnded(ctx, state); over {
			return err
		}
	}
	if !state.Running {
		if err := c.Jobs.Start(ctx, c.cluster, c.backup, c.marker); err != nil {
			c.out.setStalled(v1alpha1.ReasonRestoreWaits, c.explainStop(cannotContinue, conditions.Sentence(err)+" Quorate keeps retrying"))
			return c.out.endCycle(ctx, blocked)
		}
	}
	c.out.setProgress(string(c.marker.Step), c.jobMessage(state))
	return c.out.endCycle(ctx, busy)
}

// jobMessage is what the job does or waits for. What it saved is older than what it says.
func (c *restoreCycle) jobMessage(state JobState) string {
	note := c.marker.LastNote
	if state.Running && state.Progress.Note != "" {
		note = state.Progress.Note
	}
	return fmt.Sprintf("%s: %s.", c.marker.Step, cmp.Or(note, "starting the restore job")) + leftOutNote(c.marker)
}

// jobEnded says how this process's job ended, where the marker does not say it. over is
// false where the job is to be started again.
func (c *restoreCycle) jobEnded(ctx context.Context, state JobState) (over bool, _ error) {
	r, now := state.Result, c.Clock.Now()
	switch {
	// The owner may have given up its hold since this process's job has seen it.
	case state.Err == nil && r.Outcome == running.Lost && r.Retry.After(now) && c.marker.Owner.Expires.After(now):
		c.out.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("%s: another process is running the restore: %s.", c.marker.Step, r.Why))
		return true, c.out.endCycle(ctx, busy)
	case state.Err == nil && r.Outcome == running.Paused && r.Marker.Fence >= c.marker.Fence && r.Marker.Sequence > c.marker.Sequence:
		// The store was away when it gave up: a release goes by what the store has.
		c.marker.Failure = r.Marker.Failure
		if err := c.saveMarker(ctx); err != nil {
			return true, err
		}
		return true, c.stayPaused(ctx)
	}
	return false, nil
}

// stayPaused says why the job gave up. It is never tried again by itself.
func (c *restoreCycle) stayPaused(ctx context.Context) error {
	if err := c.recordMarker(ctx, false); err != nil {
		return err
	}
	c.out.copyMarker(c.marker)
	const cause = "The restore is paused."
	if !c.marker.Done { // The job's failure has its own remedy, which may be to give up, and ends with a command.
		return c.out.pause(ctx, conditions.Quote(cause, c.marker.Failure))
	}
	release := shell.Command("quorate", "operation", "release", "talosoperation/"+c.op.Name, "-n", c.op.Namespace)
	resume := conditions.Run("Fix the cause, then resume the restore", release)
	return c.out.pause(ctx, c.explainStop(cause, c.marker.Failure, resume...))
}

// retry has the restore go on, as a person asked.
func (c *restoreCycle) retry(ctx context.Context) error {
	c.marker.Failure, c.marker.Since, c.marker.TargetWipes = "", c.Clock.Now(), 0
	if err := c.saveMarker(ctx); err != nil {
		return err
	}
	c.out.copyMarker(c.marker)
	c.out.setProgress(string(c.marker.Step), "A user released the restore, which is now resuming.")
	c.out.Inform(v1alpha1.ReasonRestoreResumed, "Resumed the restore at a user's request.")
	if err := c.out.writeStatus(ctx); err != nil {
		return err
	}
	return c.out.unannotate(ctx)
}

const (
	cannotContinue = "The restore cannot continue"
	finishOffline  = "To finish the restore without Kubernetes, run"
)

// explainStop returns the problem of a restore that cannot continue here. Its last step is the offline restore.
func (c *restoreCycle) explainStop(cause, detail string, steps ...v1alpha1.ProblemStep) v1alpha1.Problem {
	steps = append(steps, conditions.Run(finishOffline, c.offlineCommand())...)
	return v1alpha1.Problem{Cause: cause, Detail: detail, Steps: steps}
}

// offlineCommand names the snapshot of the marker, because a restore that has a marker accepts no other.
func (c *restoreCycle) offlineCommand() string {
	way := restoring.Recovery{}
	if c.backup != nil {
		way = c.Recover(c.backup)
	}
	way.Snapshot = c.op.Spec.EtcdRestore.Snapshot
	way = preflight.WithTarget(way, c.op.Spec.EtcdRestore.Target)
	if c.ours() {
		way.Snapshot, way.Target, way.Nodes = c.marker.Snapshot.Name, c.marker.Snapshot.Target, c.marker.Endpoints()
	}
	return way.Command()
}

// awaitStore waits for the store: whether a restore is on its way cannot be told
// without it.
func (c *restoreCycle) awaitStore(ctx context.Context) error {
	message := fmt.Sprintf("Waiting for the object store, which holds the restore marker with the progress of the restore: %s. Quorate keeps retrying.", conditions.OneLine(c.storeErr))
	if state, ok := c.Jobs.State(c.clusterKey()); ok && state.Running && state.Progress.Note != "" {
		message = fmt.Sprintf("%s: %s. The object store is not responding: %s.", state.Progress.Step, state.Progress.Note, conditions.OneLine(c.storeErr))
	}
	c.out.setProgress(v1alpha1.ReasonRestoreWaits, message)
	return c.out.endCycle(ctx, blocked)
}

// pauseWithoutMarker pauses an operation whose marker somebody took away before its time.
func (c *restoreCycle) pauseWithoutMarker(ctx context.Context) error {
	if state, _ := c.Jobs.State(c.clusterKey()); state.Running && errors.Is(c.markerErr, restore.ErrNoKey) {
		// The job has the key in its folder, and goes on.
		c.out.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("The restore continues, but cannot complete without TalosCluster %s and its secrets bundle. Recreate whichever is missing.", c.clusterKey()))
		return c.out.endCycle(ctx, busy)
	}
	seen := "the restore marker is missing from the object store"
	switch {
	case c.markerErr != nil:
		seen = conditions.OneLine(c.markerErr)
	case c.marker != nil:
		seen = "the object store contains the marker of another restore, " + OperationName(c.marker)
	case c.storeErr != nil:
		seen = conditions.OneLine(c.storeErr)
	}
	return c.out.pause(ctx, c.explainStop(cannotContinue, seen))
}

// awaitOtherRestore waits for the restore that is on its way: what it brought back is held at
// its end.
func (c *restoreCycle) awaitOtherRestore(ctx context.Context) error {
	c.out.setProgress(v1alpha1.ReasonRestoreWaits, fmt.Sprintf("Restore %s is in progress. This operation is older and will be put on hold when that restore completes.", OperationName(c.marker)))
	return c.out.endCycle(ctx, blocked)
}

// delayDeletion keeps an operation that is deleted while its cluster has no etcd.
func (c *restoreCycle) delayDeletion(ctx context.Context) error {
	c.out.copyMarker(c.marker)
	step := c.marker.Step
	c.out.warnOnce(v1alpha1.ReasonDeletionWaits, fmt.Sprintf("The operation was deleted during step %s, when the cluster has no working etcd. The restore continues, and the operation is deleted afterwards.", step))
	return c.followJob(ctx)
}

// giveUp removes the copy and the marker before the operation, so that it never comes
// back.
func (c *restoreCycle) giveUp(ctx context.Context) error {
	if err := c.Jobs.End(ctx, c.clusterKey()); err != nil {
		return err
	}
	if err := c.restored().recordClusterID(ctx); errors.Is(err, cycle.ErrOver) {
		c.out.Warn(v1alpha1.ReasonRestoreGivenUp, "The restore was abandoned before the ID of the recovered etcd could be read. status.clusterID of the TalosCluster still refers to the previous etcd cluster.")
	} else if err != nil {
		return err
	}
	// What the rewind brought back waits for a person, whether the restore ends well or not.
	if err := c.restored().holdReturned(ctx); err != nil {
		return err
	}
	if err := c.removeMarker(ctx); err != nil {
		return err
	}
	c.out.Inform(v1alpha1.ReasonRestoreGivenUp, fmt.Sprintf("The operation was deleted during step %s. Removed the restore marker and the copy of the snapshot.", c.marker.Step))
	return c.allowDeletion(ctx)
}

// allowDeletion lets the operation go.
func (c *restoreCycle) allowDeletion(ctx context.Context) error {
	if c.markerState() == markerNone { // the job of another restore is its own
		if err := c.Jobs.End(ctx, c.clusterKey()); err != nil {
			return err
		}
	}
	c.out.SendEvents()
	return c.out.removeFinalizer(ctx)
}

// leftOutNote returns a sentence about the machines that must stay off, if there are any.
func leftOutNote(m *restore.Marker) string {
	var list []string
	for _, n := range m.LeftOut {
		list = append(list, n.Machine)
	}
	if len(list) == 0 {
		return ""
	}
	return fmt.Sprintf(" Excluded nodes, which must stay powered off until they are wiped: %s.", conditions.List(list, 5))
}
