package room

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/shell"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Old data expires only if the commit of a restore has recorded its safety snapshot. Whatever else the agents
// report is listed without an expiry, so a status that is lost or incomplete keeps the data.

// maxOldData is the most that status.lineage.oldData can hold. Further data is listed once there is room.
const maxOldData = 32

// SafetySnapshot returns the value of status.recovery.safetySnapshot, which is nil unless a snapshot of the backup has
// all the data that the operation replaces. Call it before status.snapshotRequest is cleared. The backup may be nil.
func SafetySnapshot(s *state.Observed, op *v1alpha1.EtcdOperation, backup *v1alpha1.EtcdBackup) *v1alpha1.SnapshotRef {
	request := s.Etcd.Status.SnapshotRequest
	hasUndo := op.Spec.Restore != nil && !op.Spec.Restore.WithoutUndo && backup != nil && request != nil && request.UndoOf == op.Name
	areWritesStopped := s.View != nil && s.View.Frozen
	if !hasUndo || !areWritesStopped || state.HasDoubtfulData(s.Etcd) {
		return nil
	}
	for _, taken := range backup.Status.Snapshots {
		isComplete := !taken.WithoutQuorum && !taken.DataDisputed
		if isComplete && guard.Answered(request, []v1alpha1.Snapshot{taken}, s.Clock.Now()) {
			return &v1alpha1.SnapshotRef{Backup: backup.Name, Name: v1alpha1.SnapshotName(taken.Name)}
		}
	}
	return nil
}

// RecordCommit starts the retention of the data that a new cluster replaces, if a safety snapshot has it. It ends the
// retention of earlier such data, so that a series of restores does not fill the volumes. Call it before the
// commit reads or changes status.clusterID, status.lineage and status.repair.
func RecordCommit(s *state.Observed, out *state.Outcome, newCluster rejoin.ID) {
	status, now := out.Status, s.Now()
	listed := oldDataOf(status)
	for i := range listed {
		if listed[i].Expires.After(now.Time) {
			listed[i].Expires = now
		}
	}
	cluster, err := etcdclient.ParseID(status.ClusterID)
	isSaved := status.Recovery.SafetySnapshot != nil && !state.HasDoubtfulData(s.Etcd)
	if err != nil || !isSaved || len(listed) >= maxOldData {
		return
	}
	name := agent.OldDataName(rejoin.ID(cluster), newCluster)
	setOldData(status, append(listed, v1alpha1.OldData{
		Name: name, DeleteCommand: deleteCommand(s.Etcd, name),
		SafetySnapshot: status.Recovery.SafetySnapshot.DeepCopy(), Expires: metav1.NewTime(now.Add(v1alpha1.OldDataRetention)),
	}))
}

// DeleteOldData marks the old data that a user has named or that has expired. The ConfigMap then names it to the agents.
func (r *Reconciler) DeleteOldData(ctx context.Context) error {
	listed, isMarked := oldDataOf(r.Out.Status), false
	for i := range listed {
		data := &listed[i]
		switch {
		case data.Deleting:
			continue
		case slices.Contains(desired.OldDataToDelete(r.State.Etcd), data.Name):
			r.Out.Inform(v1alpha1.EventDeletingOldData, fmt.Sprintf("Deleting old data %s, as the annotation %s requests.", data.Name, v1alpha1.AnnotationDeleteOldData))
		case r.confirmExpiry(ctx, data):
			r.Out.Inform(v1alpha1.EventDeletingOldData, fmt.Sprintf("Deleting old data %s, which has expired. "+
				"Safety snapshot %s has the same data.", data.Name, data.SafetySnapshot.Name))
		default:
			continue
		}
		data.Deleting, isMarked = true, true
	}
	if !isMarked {
		return nil
	}
	return r.Out.WriteStatus(ctx)
}

// confirmExpiry reports whether data has expired and may be deleted now. It withdraws the expiry if the safety snapshot is gone.
func (r *Reconciler) confirmExpiry(ctx context.Context, data *v1alpha1.OldData) bool {
	s := r.State
	hasExpired := data.SafetySnapshot != nil && !data.Expires.IsZero() && !data.Expires.After(s.Clock.Now())
	// During an outage or a restore, the old data may be the way back.
	isQuiet := s.View != nil && s.Etcd.Status.Recovery == nil && !r.Out.ChangesHeld
	if !hasExpired || !isQuiet || !r.CanReadBackups {
		return false
	}
	backup, err := cycle.Get[v1alpha1.EtcdBackup](ctx, r.Live, s.Names.Key(data.SafetySnapshot.Backup))
	if err != nil {
		r.Out.Log.Info("cannot check the safety snapshot of expired old data", "name", data.Name, "why", err.Error())
		return false
	}
	switch stateOfSnapshot(backup, data.SafetySnapshot.Name) {
	case snapshotStored:
		isBlocked, err := r.Act.IsBlocked(ctx)
		return !isBlocked && err == nil
	case snapshotGone:
		r.Out.Warn(v1alpha1.EventOldDataKept, fmt.Sprintf("Old data %s is kept, because EtcdBackup %s no longer has its safety snapshot %s. To delete the data, run: %s",
			data.Name, data.SafetySnapshot.Backup, data.SafetySnapshot.Name, data.DeleteCommand))
		data.SafetySnapshot, data.Expires = nil, metav1.Time{}
	}
	return false
}

type snapshotState int

const (
	snapshotUnconfirmed snapshotState = iota
	snapshotStored
	snapshotGone
)

// stateOfSnapshot trusts only the list of a backup that is ready. Parts may still fail to merge.
func stateOfSnapshot(backup *v1alpha1.EtcdBackup, name v1alpha1.SnapshotName) snapshotState {
	if backup == nil {
		return snapshotGone
	}
	listed := backup.Status.Snapshots
	i := slices.IndexFunc(listed, func(taken v1alpha1.Snapshot) bool { return taken.Name == string(name) })
	switch {
	case !meta.IsStatusConditionTrue(backup.Status.Conditions, v1alpha1.ConditionReady):
		return snapshotUnconfirmed
	case i < 0:
		return snapshotGone
	case listed[i].InParts:
		return snapshotUnconfirmed
	}
	return snapshotStored
}

// mergeOldData returns status.lineage.oldData after a measurement. An entry stays until no volume can have its data.
func mergeOldData(s *state.Observed, reports []agent.DiskReport) []v1alpha1.OldData {
	status := &s.Etcd.Status
	listed, sizes := slices.Clone(oldDataOf(status)), map[string]int64{}
	for _, report := range reports {
		for _, found := range reportedOldData(report) {
			sizes[found.Name] = max(sizes[found.Name], found.Size)
			if find(listed, found.Name) == nil {
				listed = append(listed, v1alpha1.OldData{Name: found.Name})
			}
		}
	}
	// A member that has not started in the present cluster may have yet to set its data aside.
	isComplete := hasAllReports(s, reports) && !slices.ContainsFunc(reports, func(r agent.DiskReport) bool {
		return r.ClusterID != 0 && r.ClusterID.String() != string(status.ClusterID)
	})
	var merged []v1alpha1.OldData
	for _, data := range listed {
		size, isFound := sizes[data.Name]
		if isFound {
			data.Size, data.DeleteCommand = etcdclient.RoundSize(size, data.Size), deleteCommand(s.Etcd, data.Name)
		}
		if isFound || !isComplete {
			merged = append(merged, data)
		}
	}
	return merged[:min(len(merged), maxOldData)]
}

// reportedOldData limits what an agent, which is not authenticated, can put into the status and into commands.
func reportedOldData(report agent.DiskReport) []agent.OldData {
	valid := slices.DeleteFunc(slices.Clone(report.OldData), func(d agent.OldData) bool { return !agent.IsOldDataName(d.Name) })
	return valid[:min(len(valid), maxOldData)]
}

func oldDataOf(status *v1alpha1.EtcdStatus) []v1alpha1.OldData {
	return ptr.Deref(status.Lineage, v1alpha1.Lineage{}).OldData
}

func setOldData(status *v1alpha1.EtcdStatus, listed []v1alpha1.OldData) {
	switch {
	case status.Lineage != nil:
		status.Lineage.OldData = listed
	case len(listed) > 0:
		status.Lineage = &v1alpha1.Lineage{OldData: listed}
	}
}

func find(listed []v1alpha1.OldData, name string) *v1alpha1.OldData {
	if i := slices.IndexFunc(listed, func(d v1alpha1.OldData) bool { return d.Name == name }); i >= 0 {
		return &listed[i]
	}
	return nil
}

func deleteCommand(e *v1alpha1.Etcd, names ...string) string {
	return shell.Command("kubectl", "annotate", "--overwrite", "-n", e.Namespace, "etcd/"+e.Name, v1alpha1.AnnotationDeleteOldData+"="+strings.Join(names, ","))
}
