package guard

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
)

// KeysBlocker returns why no keys may be restored into an Etcd, or "". An operation that has started
// is not stopped by spec.paused, and waits for a quorum.
func KeysBlocker(e *v1alpha1.Etcd, clusterID v1alpha1.HexID, started bool) string {
	switch s := e.Status; {
	case !e.DeletionTimestamp.IsZero():
		return "The Etcd is being deleted."
	case e.Annotations[v1alpha1.AnnotationHeldByRestore] != "":
		return "The Etcd is on hold after a restore of the Kubernetes cluster. Release the hold first."
	case s.Recovery != nil, s.SnapshotRequest != nil && s.SnapshotRequest.UndoOf != "":
		return "The Etcd's cluster is being restored or recovered. Wait until that has finished."
	case e.Spec.Paused && !started:
		return "The Etcd is paused. Unset spec.paused first."
	case s.ClusterID == "":
		return "The Etcd has not formed a cluster yet."
	case clusterID != s.ClusterID:
		return fmt.Sprintf("The operation was created for cluster %s (spec.clusterID), but the Etcd has cluster %s now.", clusterID, s.ClusterID)
	case ptr.Deref(e.Spec.Replicas, 0) == 0:
		return "The Etcd is hibernated. Set spec.replicas above 0 first."
	case s.Repair.DataDisputed || len(s.Repair.CorruptMembers) > 0:
		return "The members have different data, so they might not agree on which keys are missing. Resolve that first; the Etcd's status says how."
	case meta.IsStatusConditionFalse(s.Conditions, v1alpha1.ConditionQuorate) && !started:
		return "The Etcd has no quorum. See its Quorate condition."
	}
	return ""
}

// WillNotResume ends the message of a paused key restore.
const WillNotResume = "This operation will not resume; create a new one to try again."
