package volumes

import (
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// findRecordedChanges reads the backups once no member is known to have its data, for the advice to restore one.
func (r *Reconciler) findRecordedChanges(ctx context.Context) {
	s := r.State
	if slices.ContainsFunc(r.Out.Status.Disks, func(d v1alpha1.MemberDisk) bool { return d.State == v1alpha1.DiskLog }) {
		return
	}
	var backups v1alpha1.EtcdBackupList
	if err := r.Live.List(ctx, &backups, client.InNamespace(s.Etcd.Namespace)); err != nil { // The plan of the restore also names newer changes.
		r.Out.Log.V(1).Info("cannot list the EtcdBackups", "why", err.Error())
		return
	}
	s.HasRecordedChanges = hasRecordedChanges(slices.DeleteFunc(backups.Items, func(b v1alpha1.EtcdBackup) bool { return b.Spec.EtcdRef.Name != s.Etcd.Name }))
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
