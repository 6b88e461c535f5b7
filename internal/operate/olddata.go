package operate

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/format"
)

// describeOldData says what an operation does with the data that it replaces, and with that of earlier operations.
func describeOldData(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec) []string {
	status := e.Status
	hasUndo := order.Restore != nil && !order.Restore.WithoutUndo
	hasSameData := !status.Repair.DataDisputed && len(status.Repair.CorruptMembers) == 0
	period := "until you delete it, because it may be the only copy"
	if hasUndo && hasSameData && meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionQuorate) {
		period = fmt.Sprintf("for %.0f hours, or until the next restore or recovery", v1alpha1.OldDataRetention.Hours())
	}
	sentences := []string{"The replaced data stays on the volumes " + period + ". The Etcd's status.lineage.oldData will have the command that deletes it."}
	for _, data := range ptr.Deref(status.Lineage, v1alpha1.Lineage{}).OldData {
		subject := "Old data " + data.Name
		if data.Size != nil {
			subject += " (" + format.Bytes(data.Size.Value()) + ")"
		}
		switch {
		case data.Deleting:
			sentences = append(sentences, subject+" is already being deleted.")
		case data.SafetySnapshot != nil:
			sentences = append(sentences, fmt.Sprintf("%s is deleted after this operation, if EtcdBackup %s still has its safety snapshot %s.", subject, data.SafetySnapshot.Backup, data.SafetySnapshot.Name))
		default:
			sentences = append(sentences, subject+" stays on the volumes, because it may be the only copy.")
		}
	}
	return sentences
}
