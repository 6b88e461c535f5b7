package preflight

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// resolveTarget finds the state that the target selects. All other checks apply to its base snapshot.
func (f *Facts) resolveTarget(ctx context.Context, s Sources) error {
	if err := cmp.Or(s.StoreErr, s.BundleErr); err != nil {
		return err
	}
	repository := s.repositoryOf(f.Backup)
	f.Archive = changes.Archive(repository)
	// refuseUndo decides about a safety snapshot once etcd has answered.
	selected, err := repository.Select(ctx, backup.Request{Purpose: backup.ToRestore, Target: f.Target, AllowUndo: true})
	if f.refuseTarget(err) {
		return nil
	}
	if err == nil {
		f.Point, f.Snapshot, f.prospect.Snapshot = &selected.Point, selected.Base.Name, selected.Base.Name
	}
	return err
}

// refuseUndo records a blocker if the latest state is the safety snapshot of a restore that may have happened. An
// attempt that has failed before the wipe also leaves one.
func (f *Facts) refuseUndo() {
	if f.Target == nil || f.Point == nil {
		return
	}
	var current int64
	if op, base := f.Operation, f.Point.Base; op != nil && base.UndoOf == op.Name && !base.Time.Before(op.CreationTimestamp.Time) {
		current = f.Point.Revision
	}
	if latest := f.Latest(); latest != nil && latest.Revision >= f.Point.Revision { // A lower one may be of an etcd that has started empty.
		current = latest.Revision
	}
	f.refuseTarget(f.Point.CheckUndo(*f.Target, current))
}

// refuseTarget records a blocker if an error means that the store cannot give the target's state.
func (f *Facts) refuseTarget(err error) bool {
	refused := errors.Is(err, changes.ErrTarget) || errors.Is(err, changes.ErrBroken)
	if target, is := errors.AsType[changes.TargetError](err); is {
		err = target.Cause
	}
	if refused {
		f.prospect.Unrestorable = conditions.OneLine(err)
	}
	return refused
}

// Resolved returns the state that the target selects, or nil.
func (f *Facts) Resolved() *v1alpha1.ResolvedTarget {
	if f.Point == nil || f.Target == nil {
		return nil
	}
	resolved := f.Point.Resolved()
	if f.Found != nil {
		resolved.UnknownLeases = f.Found.UnknownLeases
	}
	return resolved
}

// Doubts returns what a user should know, although it does not block the restore.
func (f *Facts) Doubts() []string {
	doubts := slices.Concat(restoring.Doubts(f.Prospect()), f.dataDoubts(), f.keyDoubts())
	if f.Point != nil {
		doubts = append(doubts, f.Point.Warnings()...)
	}
	if f.Found != nil && f.Found.UnknownLeases > 0 {
		doubts = append(doubts, restore.DescribeUnknownLeases(f.Found.UnknownLeases, f.Found.UnknownLeaseTTL))
	}
	return doubts
}

// WithTarget has a command restore a target instead of a snapshot. The target may be nil.
func WithTarget(r restoring.Recovery, target *v1alpha1.RestoreTarget) restoring.Recovery {
	if target != nil {
		r.Snapshot, r.Target = string(target.BaseSnapshot), target
	}
	return r
}

// Size returns about how many bytes the snapshot has, once its target has been built.
func (f *Facts) Size() int64 {
	size := f.Meta.PlainSize
	if f.Point != nil {
		for _, s := range f.Point.Segments {
			size += snapshot.ReplayGrowth * s.PlainSize()
		}
	}
	return size
}

// CurrentSize estimates the bytes of the running database, which a whole safety snapshot uploads. An offline
// restore knows only the snapshot's size.
func (f *Facts) CurrentSize() int64 {
	if f.Cluster != nil && f.Cluster.Status.Space.Size != nil {
		return max(f.Size(), f.Cluster.Status.Space.Size.Value())
	}
	return f.Size()
}

// WithBase returns a copy of a target that starts from a snapshot, if one is named. It returns nil for no target.
func WithBase(t *v1alpha1.RestoreTarget, snapshot string) *v1alpha1.RestoreTarget {
	if t = t.DeepCopy(); t != nil {
		t.BaseSnapshot = cmp.Or(v1alpha1.SnapshotName(snapshot), t.BaseSnapshot)
	}
	return t
}
