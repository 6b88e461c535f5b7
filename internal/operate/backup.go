package operate

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Snapshot is a snapshot with the backup and the cluster that it belongs to.
type Snapshot struct {
	Namespace string `json:"namespace"`
	Backup    string `json:"backup"`
	Cluster   string `json:"cluster"`
	v1alpha1.Snapshot
}

// Backups converts the items of a list of backups to their common interface.
func Backups[T any, P interface {
	*T
	v1alpha1.Backup
}](items []T) (out []v1alpha1.Backup) {
	for i := range items {
		out = append(out, P(&items[i]))
	}
	return out
}

// Snapshots returns the snapshots of the backups. Those of each backup are ordered newest first, with imported
// and derived ones at the end.
func Snapshots(backups ...v1alpha1.Backup) []Snapshot {
	found := []Snapshot{}
	for _, b := range backups {
		for _, s := range b.BackupStatus().AllSnapshots() {
			found = append(found, Snapshot{b.GetNamespace(), b.GetName(), b.BackupSpec().ClusterRef.Name, s})
		}
	}
	return found
}

// TakeBackup returns a change that requests a snapshot. The backup's status repeats request once the snapshot is verified.
func TakeBackup(b v1alpha1.Backup, now time.Time) (_ Change, request string) {
	changed, request := b.DeepCopyObject().(client.Object), now.UTC().Format(time.RFC3339Nano)
	changed.SetAnnotations(labels.Merge(b.GetAnnotations(), labels.Set{v1alpha1.AnnotationBackupRequested: request}))
	cluster := strings.TrimPrefix(b.BackupSpec().ClusterRef.Name, v1alpha1.ExternalClusterPrefix)
	effect := fmt.Sprintf("Backup %s takes a snapshot of cluster %s and verifies it. The backup keeps the newest %d snapshots, so the oldest may be deleted.", b.GetName(), cluster, b.BackupSpec().Retention)
	return patchOf(effect, changed, client.MergeFrom(b)), request
}

// ListAgain returns a change that has the controller list a backup's object store again.
func ListAgain(b v1alpha1.Backup, now time.Time) Change {
	changed := b.DeepCopyObject().(client.Object)
	changed.SetAnnotations(labels.Merge(b.GetAnnotations(), labels.Set{v1alpha1.AnnotationReconcileRequested: now.UTC().Format(time.RFC3339Nano)}))
	return patchOf(fmt.Sprintf("Backup %s lists its object store again.", b.GetName()), changed, client.MergeFrom(b))
}

// OriginText explains a snapshot that is restored only by name.
func OriginText(s v1alpha1.Snapshot) string {
	if s.Concurrent {
		return fmt.Sprintf("The snapshot ends at revision %d of a concurrent history.", s.Revision)
	}
	if s.FirstPart {
		return fmt.Sprintf("The snapshot is only the first part of a safety snapshot. Its data ends at revision %d, before the last writes that preceded that restore.", s.Revision)
	}
	if s.Imported {
		return fmt.Sprintf("The snapshot was imported from a file at %s. Its data is older, and ends at revision %d of the cluster that it came from.", s.Time.UTC().Format(time.RFC3339), s.Revision)
	}
	return fmt.Sprintf("An earlier restore built the snapshot from %s. Its data ends at revision %d.", s.DerivedFrom, s.Revision)
}

// BackupProgress returns what blocks a backup, or else what the backup is doing.
func BackupProgress(b v1alpha1.Backup) string {
	if b == nil {
		return ""
	}
	for _, kind := range []string{v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling} {
		if c := meta.FindStatusCondition(b.BackupStatus().Conditions, kind); c != nil {
			return c.Message
		}
	}
	if c := meta.FindStatusCondition(b.BackupStatus().Conditions, v1alpha1.ConditionReady); c != nil && c.Status == metav1.ConditionFalse && c.Reason != v1alpha1.ReasonNoSnapshot && c.Reason != v1alpha1.ReasonNotRecording {
		return c.Message
	}
	return "Waiting for the controller."
}
