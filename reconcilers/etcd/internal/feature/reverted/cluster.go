package reverted

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/parallel"
	etcdclient "github.com/quorate/quorate/internal/etcd"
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
	id := laterCluster(s, r.readVolumes(ctx))
	if id == "" {
		return "", nil
	}
	if s.Etcd.Annotations[annotationAdoptCluster] != string(id) || s.IsReplacingCluster() {
		adopt := shell.Command("kubectl", "annotate", "--overwrite", "-n", s.Etcd.Namespace, "etcd/"+s.Etcd.Name,
			annotationAdoptCluster+"="+string(id))
		status.Disks = nil // They would lead to advice on a recovery.
		r.awaitsAdoption = true
		return r.report(v1alpha1.Problem{
			Cause: fmt.Sprintf("The volumes have cluster %s instead of %s, "+
				"probably because Kubernetes was restored to a time before a restore of this Etcd.", id, status.ClusterID),
			Risk:  "Members cannot restart, and their data is unchanged.",
			Steps: conditions.Run("To continue with that data, run", adopt),
		}), nil
	}
	r.Out.Inform(v1alpha1.EventAdopted, fmt.Sprintf("Adopted cluster %s in place of %s, as the annotation %s requests.", id, status.ClusterID, annotationAdoptCluster))
	r.Out.ReplaceCluster(id)
	return "", r.Out.WriteStatus(ctx)
}

// readVolumes returns the cluster in each member's volume, if anything points to another cluster. An agent does not
// refuse to start if its kubelet still has the later ConfigMap, so those that have not failed are asked.
func (r *Reconciler) readVolumes(ctx context.Context) []rejoin.ID {
	s := r.State
	clusters, hasSign := make([]rejoin.ID, s.SetReplicas()), errors.Is(s.ViewErr, etcdclient.ErrOtherCluster)
	for i := range clusters {
		if result := diagnose.AgentResult(cmp.Or(s.Pod(i), &corev1.Pod{})); result.Cause == agent.CauseOtherCluster {
			clusters[i], hasSign = result.DiskClusterID, true
		}
	}
	if s.View != nil || !hasSign {
		return nil
	}
	parallel.For(len(clusters), func(i int) {
		if clusters[i] != 0 || s.Pod(i) == nil {
			return
		}
		if report, err := r.Remote.DiskReport(ctx, i); err == nil && report.Token == string(s.Etcd.UID) {
			clusters[i] = report.ClusterID
		}
	})
	return clusters
}

// laterCluster returns the unknown cluster that most volumes of an Etcd have, although its own has run on them.
func laterCluster(s *state.Observed, clusters []rejoin.ID) v1alpha1.HexID {
	status := &s.Etcd.Status
	if len(status.Members) == 0 && !s.IsRejoining() || s.IsShared() {
		return ""
	}
	volumes, replaced := map[v1alpha1.HexID]int{}, ptr.Deref(status.Lineage, v1alpha1.Lineage{}).Replaced
	for _, cluster := range clusters {
		id := v1alpha1.HexID(cluster.String())
		if cluster == 0 || id == status.ClusterID || slices.Contains(replaced, id) {
			continue
		}
		if volumes[id]++; volumes[id] >= guard.Quorum(s.SetReplicas()) {
			return id
		}
	}
	return ""
}
