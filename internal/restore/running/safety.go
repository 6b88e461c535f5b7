package running

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/disks"
)

// The controller needs a writable API while it prepares a restore, so the safety snapshot that it takes
// then lacks the later writes. The job needs no API. It stores the changes since that snapshot, and stops the
// writes just before the first wipe, for the last changes only. If that fails, the job tries again until the
// stop's deadline, and then pauses. Without a quorum, it copies the members' disks instead.
// Nothing whose duration depends on the database's size belongs between the stop
// and the wipe. The exception is a whole snapshot in place of unusable changes, so the stop has a deadline.

// Safety saves the data that the wipe erases.
type Safety interface {
	CatchUp(ctx context.Context, earlier string, nodes []restore.Node) (string, error)
	Finalize(ctx context.Context, earlier string, nodes []restore.Node) (string, error)
	ResumeWrites(ctx context.Context, nodes []restore.Node) error
	Supersede(ctx context.Context, earlier, name string) error
	SaveDisks(ctx context.Context, earlier string, known []restore.DiskRecord, nodes []restore.Node) (string, []restore.DiskRecord, error)
	Close()
}

// NewSafety returns the Safety of real nodes. withoutDisks names those that may be wiped without a copy.
func NewSafety(snapshots *restore.SafetySnapshots, nodes restore.Nodes, withoutDisks []string) Safety {
	return struct {
		*restore.SafetySnapshots
		disks.Saver
	}{snapshots, disks.Saver{Nodes: nodes, Taking: snapshots.Taking(), GivenUp: withoutDisks}}
}

// safetyPhase is how far a run has brought the safety snapshot.
type safetyPhase int

const (
	safetyOutdated safetyPhase = iota
	safetyCaughtUp
	// safetyCatchUpFailed means that the changes may not be recorded, so a failed final step repeats the catch-up too.
	safetyCatchUpFailed
	// safetyLacksQuorum means that the final step was given up for lack of a quorum, which may still return.
	safetyLacksQuorum
	// safetyFromDisks is safetyLacksQuorum once the disks are saved.
	safetyFromDisks
	safetyFinal
)

func (p safetyPhase) lacksQuorum() bool { return p == safetyLacksQuorum || p == safetyFromDisks }

func (p safetyPhase) needsCatchUp() bool { return p == safetyOutdated || p.lacksQuorum() }

func wipes(d restoring.Decision) bool {
	isReset := func(a restoring.Act) bool { return a.Kind == restoring.ActReset }
	return d.State.Step == v1alpha1.StepWiping && slices.ContainsFunc(d.Acts, isReset)
}

func (r *run) needsFinalSnapshot(d restoring.Decision) bool {
	if r.safetyPhase.lacksQuorum() && (len(r.servingNodes()) == 0 || r.isWipeRequested()) {
		return false
	}
	return r.Safety != nil && r.safetyPhase != safetyFinal && r.marker.Pinned.Undo != "" && wipes(d) &&
		// Once a wipe has ended the quorum, whatever an earlier process has recorded is final.
		(len(r.servingNodes()) > 0 || !r.isWipeRequested()) && !r.isWriteStopOverdue()
}

// servingNodes returns the nodes whose etcd had a quorum in the last observation.
func (r *run) servingNodes() []restore.Node {
	return slices.DeleteFunc(r.marker.ControlPlanes(), func(n restore.Node) bool { return r.seen.Nodes[n.Machine].Etcd == nil })
}

var errQuorumReturned = errors.New("etcd has a quorum again")

// hasQuorumReturned reports whether the etcd that is to be recovered from a survivor serves again.
func (r *run) hasQuorumReturned() bool {
	return r.marker.Snapshot.Survivor != "" && r.marker.Step == v1alpha1.StepWiping &&
		slices.ContainsFunc(r.servingNodes(), func(n restore.Node) bool { return r.seen.Nodes[n.Machine].Etcd.Revision < r.marker.Pinned.Floor })
}

// catchUp does the slow part while writes continue. After a failure, takeFinalSnapshot has more to do.
func (r *run) catchUp(ctx context.Context) error {
	name, failure, err := r.updateSnapshot(ctx, "adding the latest changes to the safety snapshot", r.Safety.CatchUp)
	if err != nil {
		return err
	}
	r.safetyPhase = safetyCaughtUp
	if failure != nil {
		r.safetyPhase = safetyCatchUpFailed
		r.Log.Info("failed to record the changes since the safety snapshot", "why", failure.Error())
	}
	if name == r.marker.Pinned.Undo {
		return nil
	}
	return r.pinSnapshot(ctx, name)
}

func (r *run) takeFinalSnapshot(ctx context.Context) error {
	wereStopped := r.marker.WritesStopped
	r.marker.WritesStopped = true // If this process is killed, the deadline also covers the next one's catch-up.
	if err := r.save(ctx, true); err != nil {
		return err
	}
	name, failure, err := r.updateSnapshot(ctx, "stopping etcd's writes and updating the safety snapshot", r.Safety.Finalize)
	if err != nil {
		return err
	}
	if failure == nil {
		r.safetyPhase, r.marker.Pinned.UndoWarning = safetyFinal, ""
		err := r.pinSnapshot(ctx, name) // It still needs the records, to spare a disk's snapshot.
		// A disk that was copied during an earlier loss of the quorum has changed since, and that must not block a resumption.
		r.marker.Disks = slices.DeleteFunc(r.marker.Disks, func(d restore.DiskRecord) bool {
			return slices.ContainsFunc(r.servingNodes(), func(n restore.Node) bool { return n.Address == d.Address })
		})
		return err
	}
	r.marker.Pinned.WarnOfUndo(conditions.OneLine(failure))
	if r.stop == nil || !r.stop.followsWipe && len(r.servingNodes()) == 0 { // etcd has no quorum, and the restore is its cure.
		r.safetyPhase, r.marker.WritesStopped, r.stop = safetyLacksQuorum, wereStopped, nil
		return nil
	}
	if r.safetyPhase == safetyCatchUpFailed {
		r.safetyPhase = safetyOutdated
	}
	r.stop.hasStalled = errors.Is(failure, progress.ErrStalled)
	if !r.isWriteStopOverdue() {
		r.stop.lastErr = failure
	}
	return nil
}

// requireSavedWrites delays the first wipe until the store has the complete snapshot and a marker that names it.
// The marker in the folder is not enough, because the folder may be wiped with its node.
func (r *run) requireSavedWrites(ctx context.Context, d restoring.Decision) error {
	switch {
	case r.stop == nil && r.needsFinalSnapshot(d): // The step's time limit bounds the attempts.
		return errors.New("complete the safety snapshot: etcd has a quorum, but did not respond when its writes were to be stopped")
	case r.needsDisks(d):
		return errors.New("etcd has lost its quorum, so the members' disks have to be copied")
	case !r.canServeAgain():
	case r.stop.lastErr != nil && r.needsFinalSnapshot(d):
		return fmt.Errorf("complete the safety snapshot: %w", r.stop.lastErr)
	case r.safetyPhase == safetyFinal && r.behind:
		if err := r.push(ctx); err != nil {
			return fmt.Errorf("record the safety snapshot in the restore marker: %w", err)
		}
	}
	return nil
}

// updateSnapshot calls update as the owner of the restore. failure is update's, and err means that the job cannot go on.
func (r *run) updateSnapshot(ctx context.Context, note string, update func(context.Context, string, []restore.Node) (string, error)) (name string, failure, err error) {
	if err := r.check(ctx); err != nil {
		return "", nil, err
	}
	r.reportNote(note)
	taking, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	taking = progress.WithReports(taking, progress.Interval, func(p progress.Report) {
		r.reportNote(note + "; " + p.String())
		_, err := r.renew(ctx)
		if err = errors.Join(err, r.save(ctx, false)); errors.Is(err, errLost) {
			cancel(err)
		}
	})
	r.trackWriteStop()
	limited := taking
	if r.stop != nil {
		var release context.CancelFunc
		limited, release = context.WithTimeout(taking, r.stop.left(r.Clock.Now()))
		defer release()
	}
	began := r.Clock.Now()
	name, failure = update(limited, r.marker.Pinned.Undo, r.servingNodes())
	r.marker.Since = r.marker.Since.Add(r.Clock.Since(began)) // The snapshot has had its own deadline.
	return name, failure, context.Cause(taking)
}

// pinSnapshot makes a snapshot the safety snapshot. The earlier one stays unless the store's marker names the new one.
func (r *run) pinSnapshot(ctx context.Context, name string) error {
	earlier := r.marker.Pinned.Undo
	r.marker.Pinned.Undo = name
	if err := r.save(ctx, true); err != nil || r.behind {
		return err
	}
	if r.marker.IsDiskSnapshot(earlier) { // The etcd that runs now may be an empty one that somebody has bootstrapped beside that disk.
		return nil
	}
	if err := r.Safety.Supersede(ctx, earlier, name); err != nil {
		r.Log.Info("failed to retire the earlier safety snapshot, which will expire", "name", earlier, "why", err.Error())
	}
	return nil
}

// isBeforeWipe reports whether the writes may have been stopped for an etcd that still exists.
func (r *run) isBeforeWipe(m *restore.Marker) bool {
	return r.Safety != nil && m.Pinned.Undo != "" && m.Step == v1alpha1.StepWiping
}

// warnOfResumedWrites is for a next job that finds no quorum, and so cannot add those writes to the snapshot.
func (r *run) warnOfResumedWrites() {
	r.marker.WritesStopped = false
	if !r.isOldEtcdGone() {
		r.marker.Pinned.WarnOfUndo("etcd may have accepted writes while the restore was interrupted")
	}
}

// isOldEtcdGone reports whether the last observation shows that too few nodes have data to form a quorum again.
func (r *run) isOldEtcdGone() bool {
	nodes, empty := r.marker.ControlPlanes(), 0
	for _, n := range nodes {
		if seen, ok := r.seen.Nodes[n.Machine]; ok && seen.Mute == "" && seen.Unread == "" && !seen.Data {
			empty++
		}
	}
	return empty > len(nodes)/2 && len(r.servingNodes()) == 0
}

// resumeWrites keeps a job that has ended early from leaving the old etcd read-only, in which state
// Kubernetes could not start another manager. The next job stops the writes again.
func (r *run) resumeWrites(ctx context.Context, ended Result) {
	m := ended.Marker
	if !r.isBeforeWipe(&m) {
		return
	}
	ctx = context.WithoutCancel(ctx)
	if ended.Outcome == "" && slices.ContainsFunc(m.Nodes, func(n restore.Node) bool { return n.Answered }) {
		return // The nodes are about to be wiped, and would lose any further write.
	}
	if ended.Outcome != Paused {
		if current, _, err := r.load(ctx); err == nil && current.Owner.Identity != r.identity {
			return // The new owner relies on the stopped writes.
		}
	}
	if ended.Outcome == "" { // A job that pauses has saved the warning with its failure.
		r.warnOfResumedWrites()
		if err := r.save(ctx, true); err != nil {
			r.Log.Info("failed to record that etcd's writes are resumed", "why", err.Error())
		}
	}
	if err := r.Safety.ResumeWrites(ctx, m.ControlPlanes()); err != nil {
		r.Log.Info("failed to resume etcd's writes; if etcd rejects them, run talosctl etcd alarm disarm", "why", err.Error())
	}
}
