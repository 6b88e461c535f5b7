// Package adoption lets an Etcd take over the cluster of an earlier Etcd with the same name: after a
// deletion that kept the PVCs, or after a backup tool has recreated the namespace without owners.
package adoption

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Reconciler has the adoption steps for one reconcile.
type Reconciler struct {
	State  *state.Observed
	Out    *state.Outcome
	Remote *remote.Client
	Live   client.Reader
}

// AdoptOrphans continues the cluster that an orphaned ConfigMap or StatefulSet belongs to. Once the
// cluster ID is recorded, package apply takes the objects over. If the ID is in doubt, no later step
// runs, because a new configuration would keep the running members from ever starting again.
func (r *Reconciler) AdoptOrphans(ctx context.Context) error {
	s := r.State
	if s.HasFormed() {
		return nil
	}
	config, err := r.orphanedConfig(ctx)
	if err != nil {
		return err
	}
	id := s.Etcd.Spec.Storage.AdoptClusterID
	switch hasCluster := config != nil && config.Cluster.ID != 0; {
	case !hasCluster && (config != nil || s.Set == nil || s.Owns(s.Set)):
		return nil
	case id != "":
	case !hasCluster:
		return r.reportUnverified("ConfigMap " + s.Names.ConfigMap() + ", which has the cluster ID, is missing")
	default:
		if why := r.whyUnverified(ctx, config.Cluster.ID); why != "" {
			return r.reportUnverified(why)
		}
		id = v1alpha1.HexID(config.Cluster.ID.String())
	}
	if s.HasSource() { // Anybody in the namespace can write a ConfigMap with the ID of somebody else's cluster.
		if refusal, err := r.Remote.WhyNotJoin(ctx, id, nil); err != nil {
			return err
		} else if refusal != nil {
			r.Out.AgainWithin(state.RequeueBlocked)
			r.Out.FailWith(v1alpha1.ErrJoinNotAllowed, *refusal)
			return state.ErrSkipToStatus
		}
	}
	peerTLS, earlier := protocolsOf(config, templateOf(s))
	if !desired.CanInherit(s.Names, earlier) {
		r.Out.AgainWithin(state.RequeueBlocked)
		r.Out.FailWith(v1alpha1.ErrTLSUndecided, diagnose.UndecidedTLS(s.Names, &earlier))
		return state.ErrSkipToStatus
	}
	r.Out.Status.ClusterID, r.Out.Status.PeerTLS = id, peerTLS
	recoverStatus(r.Out.Status, config, templateOf(s))
	r.Out.Inform(v1alpha1.EventAdopted, fmt.Sprintf("Adopted cluster %s and the objects of an earlier Etcd with this name.", id))
	return r.Out.WriteStatus(ctx)
}

// orphanedConfig returns the agents' configuration if it has no owner, and nil otherwise.
func (r *Reconciler) orphanedConfig(ctx context.Context) (*agent.Config, error) {
	s := r.State
	configMap, err := cycle.Get[corev1.ConfigMap](ctx, r.Live, s.Names.Key(s.Names.ConfigMap()))
	if configMap == nil || !s.IsOrphan(configMap) {
		return nil, err
	}
	config := &agent.Config{}
	if err := yaml.Unmarshal([]byte(configMap.Data[render.ConfigKey]), config); err != nil {
		return nil, fmt.Errorf("read ConfigMap %s: %w", configMap.Name, err)
	}
	return config, nil
}

// whyUnverified is empty if a volume has data of the cluster, and none has data of another one. If no
// pod is meant to run, the PVCs are enough: each agent checks its volume before its member starts.
func (r *Reconciler) whyUnverified(ctx context.Context, id rejoin.ID) string {
	s := r.State
	if len(s.PVCs) == 0 {
		return "no PVC exists"
	}
	found := make([]rejoin.ID, render.MaxOrdinals)
	parallel.For(len(found), func(i int) {
		if pod := s.Pod(i); pod != nil {
			report, _ := r.Remote.DiskReport(ctx, i) // An agent that has failed says it in its result.
			found[i] = cmp.Or(report.ClusterID, diagnose.AgentResult(pod).DiskClusterID)
		}
	})
	if i := slices.IndexFunc(found, func(other rejoin.ID) bool { return other != 0 && other != id }); i >= 0 {
		return fmt.Sprintf("ConfigMap %s has cluster %s, but PVC %s has data of cluster %s", s.Names.ConfigMap(), id, s.Names.PVC(i), found[i])
	}
	if !slices.Contains(found, id) && (len(s.Pods) > 0 || s.SetReplicas() > 0) {
		return fmt.Sprintf("no pod has reported data of cluster %s yet. If the volumes are still being restored, wait", id)
	}
	return ""
}

func (r *Reconciler) reportUnverified(why string) error {
	r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrOrphanedResource, fmt.Sprintf("Objects of an earlier Etcd with this name exist, but are not adopted: %s. "+
		"To adopt them anyway, recreate this Etcd with spec.storage.adoptClusterID, and without spec.etcd.restoreFrom. "+
		"To create a new cluster, delete the objects with the labels %s.",
		why, metav1.FormatLabelSelector(r.State.Names.Selector())))
	return state.ErrSkipToStatus
}

// templateOf returns the StatefulSet, or one with the template of a pod, since Velero restores pods first.
func templateOf(s *state.Observed) *appsv1.StatefulSet {
	if s.Set != nil || len(s.Pods) == 0 {
		return s.Set
	}
	template := corev1.PodTemplateSpec{ObjectMeta: s.Pods[0].ObjectMeta, Spec: s.Pods[0].Spec}
	return &appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Template: template}}
}

// protocolsOf returns what the earlier Etcd's members use. Either config or set may be nil.
func protocolsOf(config *agent.Config, set *appsv1.StatefulSet) (peerTLS v1alpha1.PeerTLSState, _ agent.Protocols) {
	if config != nil {
		peerTLS = render.PeerTLSOfConfig(config)
		return peerTLS, agent.Protocols{PeerTLS: peerTLS.ListensWithTLS(), ClientTLS: config.TLS != nil}
	}
	peerTLS = render.PeerTLSOf(set.Spec.Template.Annotations, &set.Spec.Template.Spec)
	server, _, _ := render.TLSSecretsOf(&set.Spec.Template.Spec)
	return peerTLS, agent.Protocols{PeerTLS: peerTLS.ListensWithTLS(), ClientTLS: server.Name != ""}
}

// recoverStatus restores the fields that the pod template depends on, so that an adoption changes no
// default and restarts no pod. config and set may be nil.
func recoverStatus(status *v1alpha1.EtcdStatus, config *agent.Config, set *appsv1.StatefulSet) {
	status.Version = v1alpha1.Release(render.ReleaseOf(set).String())
	if replaced := render.ReplacedClustersOf(set); replaced != "" {
		status.Lineage = &v1alpha1.Lineage{}
		for id := range strings.SplitSeq(replaced, ",") {
			status.Lineage.Replaced = append(status.Lineage.Replaced, v1alpha1.HexID(id))
		}
	}
	if config != nil && config.Cluster.Replicas > 0 {
		status.HibernatedReplicas = new(int32(config.Cluster.Replicas))
		status.Space.Quota, status.AutoCompaction = resource.NewQuantity(render.QuotaOf(config), resource.BinarySI), render.CompactionOf(config)
	}
}

// AdoptCluster records spec.storage.adoptClusterID before any member starts. Members with a volume of
// that cluster continue it, the others join, and none forms a new cluster.
func (r *Reconciler) AdoptCluster(ctx context.Context) error {
	id := r.State.Etcd.Spec.Storage.AdoptClusterID
	if id == "" || r.State.HasFormed() {
		return nil
	}
	r.Out.Status.ClusterID = id
	return r.Out.WriteStatus(ctx)
}

// ReportForeignVolumes says which cluster the members' volumes belong to, and how to adopt them.
// They are usually left from a deleted Etcd of the same name.
func (r *Reconciler) ReportForeignVolumes(context.Context) error {
	s := r.State
	if s.View != nil || s.Replicas() == 0 {
		return nil
	}
	var clusters, pvcs []string
	for i := range s.SetReplicas() {
		result := diagnose.AgentResult(cmp.Or(s.Pod(i), &corev1.Pod{}))
		isOwn := result.DiskClusterID.String() == string(s.Etcd.Status.ClusterID) // The agent has failed before an adoption.
		if result.Cause == agent.CauseOtherCluster && result.DiskClusterID != 0 && !isOwn {
			pvcs = append(pvcs, s.Names.PVC(i))
			if id := result.DiskClusterID.String(); !slices.Contains(clusters, id) {
				clusters = append(clusters, id)
			}
		}
	}
	if len(clusters) == 0 {
		return nil
	}
	own := "this Etcd would create a new cluster"
	if s.HasFormed() {
		own = fmt.Sprintf("this Etcd has cluster %s", s.Etcd.Status.ClusterID)
	}
	r.Out.FailFirst(v1alpha1.ErrKeptVolumes, conditions.Plain(fmt.Sprintf(
		"The existing PVCs hold data of cluster %s, but %s; Quorate leaves them unchanged. "+
			"To adopt them, delete this Etcd, which keeps its PVCs, and recreate it with spec.storage.adoptClusterID: %s. "+
			"If you do not need the data, delete the PVCs %s and their pods.",
		strings.Join(clusters, " and "), own, clusters[0], strings.Join(pvcs, ", "))))
	r.Out.AgainWithin(state.RequeueWaiting)
	return nil
}
