package operate

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Snapshot is a snapshot with where it belongs.
type Snapshot struct {
	Namespace string `json:"namespace"`
	Backup    string `json:"backup"`
	Cluster   string `json:"cluster"`
	v1alpha1.Snapshot
}

// Backups returns the items of a list of either kind as backups.
func Backups[T any, P interface {
	*T
	v1alpha1.Backup
}](items []T) (out []v1alpha1.Backup) {
	for i := range items {
		out = append(out, P(&items[i]))
	}
	return out
}

// Snapshots lists those of backups, of each the newest first.
func Snapshots(backups ...v1alpha1.Backup) []Snapshot {
	found := []Snapshot{}
	for _, b := range backups {
		for _, s := range b.BackupStatus().Snapshots {
			found = append(found, Snapshot{b.GetNamespace(), b.GetName(), b.BackupSpec().ClusterRef.Name, s})
		}
	}
	return found
}

// TakeBackup asks for a snapshot now. The backup's status echoes request once it is proved.
func TakeBackup(b v1alpha1.Backup, now time.Time) (_ Change, request string) {
	asked, request := b.DeepCopyObject().(client.Object), now.UTC().Format(time.RFC3339Nano)
	asked.SetAnnotations(labels.Merge(b.GetAnnotations(), labels.Set{v1alpha1.AnnotationBackupRequested: request}))
	effect := fmt.Sprintf("Backup %s takes a snapshot of cluster %s and verifies it. The backup keeps the newest %d snapshots, so the oldest may be deleted.", b.GetName(), b.BackupSpec().ClusterRef.Name, b.BackupSpec().Retention)
	return patchOf(effect, asked, client.MergeFrom(b)), request
}

// BackupWaits is what stands in the way, else what goes on.
func BackupWaits(b v1alpha1.Backup) string {
	if b == nil {
		return ""
	}
	for _, kind := range []string{v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling} {
		if c := meta.FindStatusCondition(b.BackupStatus().Conditions, kind); c != nil {
			return c.Message
		}
	}
	if c := meta.FindStatusCondition(b.BackupStatus().Conditions, v1alpha1.ConditionReady); c != nil && c.Status == metav1.ConditionFalse && c.Reason != v1alpha1.ReasonNoSnapshot {
		return c.Message
	}
	return "Waiting for the controller."
}
