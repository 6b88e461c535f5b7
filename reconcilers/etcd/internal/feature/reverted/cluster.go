package reverted

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// annotationAdoptCluster has the ID of the cluster in the volumes, with which a person wants the Etcd to continue.
const annotationAdoptCluster = "quorate.dev/adopt-cluster"

// AdoptLaterCluster is for an Etcd that was itself restored after the restored time. Its agents refuse to start.
// It returns the problem until a person has confirmed the cluster in the volumes.
func (r *Reconciler) AdoptLaterCluster(ctx context.Context) (problem string, _ error) {
	s, status := r.State, r.Out.Status
	id := laterCluster(s)
	if id == "" {
		return "", nil
	}
	if s.Etcd.Annotations[annotationAdoptCluster] != string(id) || s.IsReplacingCluster() {
		problem = fmt.Sprintf("The volumes have cluster %s instead of %s, probably because Kubernetes was restored to a time before a restore of this Etcd. "+
			"The members do not start, and their data is unchanged. To continue with that data, run: %s", id, status.ClusterID,
			shell.Command("kubectl", "annotate", "--overwrite", "-n", s.Etcd.Namespace, "etcd/"+s.Etcd.Name, annotationAdoptCluster+"="+string(id)))
		status.Disks = nil // They would lead to advice on a recovery.
		r.report(problem)
		return problem, nil
	}
	r.Out.Inform(v1alpha1.EventAdopted, fmt.Sprintf("Adopted cluster %s in place of %s, as the annotation %s requests.", id, status.ClusterID, annotationAdoptCluster))
	r.Out.ReplaceCluster(id)
	return "", r.Out.WriteStatus(ctx)
}

// laterCluster returns the unknown cluster that most volumes of an Etcd have, although its own has run on them.
func laterCluster(s *state.Observed) v1alpha1.HexID {
	status := &s.Etcd.Status
	if s.View != nil || len(status.Members) == 0 && !s.IsRejoining() || s.IsShared() {
		return ""
	}
	volumes, replaced := map[v1alpha1.HexID]int{}, ptr.Deref(status.Lineage, v1alpha1.Lineage{}).Replaced
	for i := range s.SetReplicas() {
		result := diagnose.AgentResult(cmp.Or(s.Pod(i), &corev1.Pod{}))
		id := v1alpha1.HexID(result.DiskClusterID.String())
		if result.Cause != agent.CauseOtherCluster || result.DiskClusterID == 0 || id == status.ClusterID || slices.Contains(replaced, id) {
			continue
		}
		if volumes[id]++; volumes[id] >= guard.Quorum(s.SetReplicas()) {
			return id
		}
	}
	return ""
}
