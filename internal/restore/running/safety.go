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
)

// The controller needs a writable API while it prepares a restore, so the safety snapshot that it takes
// then lacks the later writes. The job needs no API. It stops the writes just before the first wipe, and
// replaces that snapshot. If it cannot, the restore continues with the first one and says so.

// Safety is implemented by [restore.SafetySnapshots].
type Safety interface {
	Finalize(ctx context.Context, earlier string, nodes []restore.Node) (string, error)
	ResumeWrites(ctx context.Context, nodes []restore.Node) error
	Delete(ctx context.Context, name string) error
}

func (r *run) needsFinalSnapshot(d restoring.Decision) bool {
	return r.Safety != nil && !r.finalized && r.marker.Pinned.Undo != "" && d.State.Step == v1alpha1.StepWiping &&
		slices.ContainsFunc(d.Acts, func(a restoring.Act) bool { return a.Kind == restoring.ActReset }) &&
		// Once a wipe has ended the quorum, whatever an earlier process has recorded is final.
		(len(r.servingNodes()) > 0 || !slices.ContainsFunc(r.marker.Nodes, func(n restore.Node) bool { return n.ResetAt != nil }))
}

// servingNodes returns the nodes whose etcd had a quorum in the last observation.
func (r *run) servingNodes() []restore.Node {
	return slices.DeleteFunc(r.marker.ControlPlanes(), func(n restore.Node) bool { return r.seen.Nodes[n.Machine].Etcd == nil })
}

func (r *run) takeFinalSnapshot(ctx context.Context) error {
	if err := r.check(ctx); err != nil {
		return err
	}
	const note = "stopping etcd's writes and updating the safety snapshot"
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
	began, earlier := r.Clock.Now(), r.marker.Pinned.Undo
	name, err := r.Safety.Finalize(taking, earlier, r.servingNodes())
	if taking.Err() != nil {
		return context.Cause(taking)
	}
	r.finalized, r.marker.Since = true, r.marker.Since.Add(r.Clock.Since(began)) // The snapshot has had its own deadline.
	if err != nil {
		r.marker.Pinned.UndoWarning = fmt.Sprintf("That snapshot may lack the last writes before the wipe: %.500s.", conditions.OneLine(err))
		return nil
	}
	r.marker.Pinned.Undo, r.marker.Pinned.UndoWarning = name, ""
	if err := r.save(ctx, true); err != nil || r.behind || name == earlier {
		return err
	}
	if err := r.Safety.Delete(ctx, earlier); err != nil {
		r.Log.Info("failed to delete the first safety snapshot, which will expire", "name", earlier, "why", err.Error())
	}
	return nil
}

// resumeWrites keeps a job that has ended early from leaving the old etcd read-only, in which state
// Kubernetes could not start another manager. The next job stops the writes again.
func (r *run) resumeWrites(ctx context.Context, ended Result) {
	m := ended.Marker
	if r.Safety == nil || m.Pinned.Undo == "" || m.Step != v1alpha1.StepWiping {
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
	if err := r.Safety.ResumeWrites(ctx, m.ControlPlanes()); err != nil {
		r.Log.Info("failed to resume etcd's writes; if etcd rejects them, run talosctl etcd alarm disarm", "why", err.Error())
	}
}
