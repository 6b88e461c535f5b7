package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// clusterCycle is one reconcile of one cluster: what was read, and what is to be said.
type clusterCycle struct {
	cycle.Frame[*v1alpha1.TalosCluster]
	log     logr.Logger
	cluster *v1alpha1.TalosCluster
	actor   *removal.Actor

	live    client.Reader
	plane   Plane
	clock   clock.PassiveClock
	home    string
	grace   time.Duration
	metrics *Metrics
	seen    *sightings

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
	waiting         string
	invalidSchedule error
	// unsent are the flags of warnOnce.
	unsent []*bool
}

func (r *Reconciler) newCycle(cluster *v1alpha1.TalosCluster) *clusterCycle {
	log := r.Log.WithValues("taloscluster", cluster.Namespace+"/"+cluster.Name)
	frame := cycle.New(cluster, cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: log, Action: "Reconcile", Soonest: soonest})
	return &clusterCycle{
		Frame: frame, log: log, cluster: cluster, hindered: map[uint64]string{},
		actor: &removal.Actor{Interlock: r.Gate, Cluster: client.ObjectKeyFromObject(cluster), Clock: r.Clock, Log: log},
		live:  r.Live, plane: r.Plane, clock: r.Clock, home: r.Home, grace: cmp.Or(r.Grace, DefaultGrace), metrics: r.Metrics, seen: &r.seen,
	}
}

func (c *clusterCycle) key() client.ObjectKey { return client.ObjectKeyFromObject(c.cluster) }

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
