package report

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/snapshot"
)

// Backup is the state of one backup of a cluster.
type Backup struct {
	Object v1alpha1.Backup
	// Newest has the newest snapshots that were taken, and then the newest imported and derived ones.
	Newest    []v1alpha1.Snapshot
	Recording *Recording
	// Note says what a requested snapshot is waiting for, or why the last snapshot failed.
	Note string
	// IsRequested is set while a requested snapshot has not been taken.
	IsRequested bool

	restorable RestorePoint
}

// MaxRecent is how many snapshots and restores the console lists for a cluster.
const MaxRecent = 4

func backupOf(b v1alpha1.Backup) Backup {
	out := Backup{Object: b, Recording: RecordingOf(b, MaxRecent), restorable: restorePointOf(b)}
	for _, listed := range [][]v1alpha1.Snapshot{b.BackupStatus().Snapshots, b.BackupStatus().OtherSnapshots} {
		out.Newest = append(out.Newest, listed[:min(len(listed), MaxRecent)]...)
	}
	ready := meta.FindStatusCondition(b.BackupStatus().Conditions, v1alpha1.ConditionReady)
	if request := b.GetAnnotations()[v1alpha1.AnnotationBackupRequested]; request != "" && request != b.BackupStatus().ObservedBackupRequest {
		out.IsRequested, out.Note = true, "A snapshot has been requested. "+operate.BackupProgress(b)
	} else if ready != nil && ready.Status != metav1.ConditionTrue {
		out.Note = ready.Message
	}
	return out
}

func (c *Summary) addBackups(backups []v1alpha1.Backup, denied bool) {
	if denied {
		c.NoBackup = "Unknown"
	}
	for _, b := range backups {
		c.Backups = append(c.Backups, backupOf(b))
		c.NoBackup, c.BackupLate = "None yet", c.BackupLate || isOverdue(b)
		if at := lastVerified(b); at.After(c.LastBackup) {
			c.LastBackup = at
		}
	}
}

func lastVerified(b v1alpha1.Backup) time.Time {
	for _, s := range b.BackupStatus().Snapshots {
		if s.Verified != nil {
			return s.Time.Time
		}
	}
	return time.Time{}
}

// overdueAfter is how long a scheduled snapshot may take to be taken and verified.
const overdueAfter = 15 * time.Minute

func isOverdue(b v1alpha1.Backup) bool {
	due, err := snapshot.Due(b.BackupSpec().Schedule, cmp.Or(lastVerified(b), b.GetCreationTimestamp().Time))
	return err != nil || Now().Sub(due) > overdueAfter
}

// RestorePoint is the newest state that a restore can reach. The restore loses all later writes.
type RestorePoint struct {
	Backup   string    `json:"backup"`
	Time     time.Time `json:"time"`
	Revision int64     `json:"revision"`
	// NeedsLatest is set if only recorded changes reach this state. A restore without a target stops at the snapshot.
	NeedsLatest bool `json:"needsLatest,omitempty"`
}

// restorePointOf is zero if the backup has no state that a restore is sure to choose by itself.
func restorePointOf(b v1alpha1.Backup) (newest RestorePoint) {
	status := *b.BackupStatus()
	status.Snapshots = slices.DeleteFunc(slices.Clone(status.Snapshots), func(s v1alpha1.Snapshot) bool {
		return s.DataDisputed || s.WithoutQuorum // Such a snapshot may lack writes from before its time.
	})
	view := listed.View{TalosEtcdBackupStatus: &status}
	for _, span := range view.Spans("") {
		if span.To.After(newest.Time) {
			newest = RestorePoint{Backup: b.GetName(), Time: span.To.UTC(), Revision: span.ToRevision}
		}
	}
	base := view.Base(&v1alpha1.RestoreTarget{Latest: true})
	if _, mayBeReplaced := view.EndsAtSafetySnapshot(); mayBeReplaced || base.Name == "" || view.CheckSuccessor(base, newest.Revision) != nil {
		return RestorePoint{}
	}
	newest.NeedsLatest = newest.Time.After(base.Time.Time) || newest.Revision > max(base.Revision, 1)
	return newest
}

// newestBackup returns the backup with the newest restore point, or zero if no backup has one.
func (c *Summary) newestBackup() (newest Backup) {
	for _, b := range c.Backups {
		if b.restorable.Time.After(newest.restorable.Time) {
			newest = b
		}
	}
	return newest
}
