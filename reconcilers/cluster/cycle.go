package cluster

import (
	"context"
	"slices"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// clusterCycle is one reconcile of one cluster: what was read, and what is to be said.
type clusterCycle struct {
	*Reconciler
	cycle.Frame[*v1alpha1.TalosCluster]
	log     logr.Logger
	cluster *v1alpha1.TalosCluster

	bundle   *talos.Bundle
	machines []v1alpha1.TalosMachine
	// view is nil where there is no member list, and viewErr says why.
	view    *etcd.View
	viewErr error
	audit   guard.Audit
	// unknown are the unexplained members whose grace is over.
	unknown []guard.Member
	// hindered says what stands in the way of a removal, by the member's ID.
	hindered map[uint64]string
	// waiting says which restore is waited for.
	waiting string
	// defragmenting is set if the next step of a defragmentation may run now.
	defragmenting   bool
	invalidSchedule error
	// unsent are the flags of warnOnce.
	unsent []*bool
}

func (r *Reconciler) newCycle(cluster *v1alpha1.TalosCluster) *clusterCycle {
	log := r.Log.WithValues("taloscluster", cluster.Namespace+"/"+cluster.Name)
	frame := cycle.New(cluster, cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: log, Action: "Reconcile", Soonest: soonest})
	return &clusterCycle{Reconciler: r, Frame: frame, log: log, cluster: cluster, hindered: map[uint64]string{}}
}

func (c *clusterCycle) key() types.NamespacedName { return client.ObjectKeyFromObject(c.cluster) }

// warnOnce records a warning unless *sent says that it was sent. writeStatus sets that.
func (c *clusterCycle) warnOnce(reason, text string, sent *bool) {
	if !*sent && !slices.Contains(c.unsent, sent) {
		c.Warn(reason, text)
		c.unsent = append(c.unsent, sent)
	}
}

// writeStatus is WriteStatus, and remembers which warnings it has sent.
func (c *clusterCycle) writeStatus(ctx context.Context) error {
	if err := c.WriteStatus(ctx); err != nil {
		return err
	}
	for _, sent := range c.unsent {
		*sent = true
	}
	return nil
}
