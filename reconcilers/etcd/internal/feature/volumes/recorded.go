package volumes

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/source"
)

// findRecordedChanges reads the backups once no member is known to have its data, for the advice to restore one.
func (r *Reconciler) findRecordedChanges(ctx context.Context) {
	s := r.State
	if slices.ContainsFunc(r.Out.Status.Disks, func(d v1alpha1.MemberDisk) bool { return d.State == v1alpha1.DiskLog }) {
		return
	}
	own, err := observe.BackupsOf(ctx, r.Live, s.Etcd)
	if err != nil {
		r.Out.Log.V(1).Info("cannot list the EtcdBackups", "why", err.Error())
		s.RestoreFlags = []string{"--latest"} // It also works without recorded changes.
		return
	}
	s.RestoreFlags, s.RestoreObstacle = selectNewest(own, source.StartRevision(s.Etcd))
}

// selectNewest returns the flags that restore the newest data, and why the plan would refuse them.
func selectNewest(backups []v1alpha1.EtcdBackup, startRevision int64) (flags []string, obstacle string) {
	var from *v1alpha1.EtcdBackup
	var base v1alpha1.Snapshot
	var newest changes.Recorded
	isRecorded := hasRecordedChanges(backups)
	for _, b := range backups {
		view := listed.Of(&b)
		s, _ := view.Snapshot("")
		// A restore that has paused leaves the newest data in its safety snapshot.
		if safety, ok := view.EndsAtSafetySnapshot(); ok && !safety.OfEarlierEtcd && !snapshot.IsRestoredSince(safety.Revision, startRevision) {
			s = safety
		}
		end := changes.Recorded{Revision: s.Revision, Until: s.Time.Time}
		if isRecorded {
			s, end = view.Base(&v1alpha1.RestoreTarget{Latest: true}), changes.RecordedOf(view.Continuous)
		}
		if end.Until.After(newest.Until) {
			from, base, newest = &b, s, end
		}
	}
	if from == nil {
		return nil, "No EtcdBackup of this Etcd lists a default snapshot. Create an EtcdBackup for the store that has the data, " +
			"or name a snapshot from quorate backup list with --snapshot"
	}
	for _, earlier := range from.Status.EarlierEtcds {
		if string(earlier.Snapshot) == base.Name && earlier.Revision > base.Revision { // This Etcd has no snapshot yet.
			flags = []string{"--snapshot", base.Name, "--revision", fmt.Sprint(earlier.Revision)}
			newest.Revision = earlier.Revision
		}
	}
	if err := listed.Of(from).CheckSuccessor(base, newest.Revision); err != nil {
		return []string{"--latest"}, fmt.Sprintf("In EtcdBackup %s, %s", from.Name, err)
	}
	if isRecorded || base.UndoOf != "" || base.FirstPart {
		flags = []string{"--latest"}
	}
	// After a restore, the recorded changes lead only to the data that it has replaced. The plan still wants the snapshot named.
	if flags == nil && slices.ContainsFunc(backups, func(b v1alpha1.EtcdBackup) bool {
		_, isNewer := listed.Of(&b).RangeAfter(base)
		return isNewer
	}) {
		flags = []string{"--snapshot", base.Name}
	}
	return flags, ""
}

// hasRecordedChanges reports whether a recording goes beyond the newest snapshot of all backups. Otherwise the
// latest state is that snapshot, which may be a safety snapshot, and a target only adds ways to fail.
func hasRecordedChanges(backups []v1alpha1.EtcdBackup) bool {
	var newest v1alpha1.Snapshot
	for _, b := range backups {
		for _, s := range b.Status.Snapshots {
			if s.Time.After(newest.Time.Time) {
				newest = s
			}
		}
	}
	return slices.ContainsFunc(backups, func(b v1alpha1.EtcdBackup) bool {
		recorded := changes.RecordedOf(b.Status.Continuous)
		return !recorded.Until.Before(newest.Time.Time) && recorded.Revision > newest.Revision
	})
}
