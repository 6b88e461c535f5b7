package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// observe reads the secrets, the machines and etcd.
func (c *clusterCycle) observe(ctx context.Context) error {
	bundle, err := c.plane.Bundle(ctx, c.cluster)
	switch {
	case err == nil:
		c.bundle = bundle
	case errors.Is(err, talos.ErrBundle):
		c.viewErr = err
	default:
		return err
	}
	return c.readMembers(ctx)
}

// readMembers reads machines and etcd, and compares them. The cluster was read before: an
// intended removal whose member the list lacks has happened.
func (c *clusterCycle) readMembers(ctx context.Context) (err error) {
	if c.machines, err = c.plane.Machines(ctx, c.cluster.Namespace, c.cluster.Name); err != nil {
		return err
	}
	c.audit = guard.Audit{}
	if c.bundle == nil {
		return nil
	}
	if c.view, c.viewErr = c.plane.View(ctx, c.bundle, c.machines, c.cluster.Status.ClusterID); c.viewErr != nil {
		c.view = nil
		// The status shows only a diagnosis. Log the error once without --verbose, too.
		log := c.log
		if before := c.Condition(v1alpha1.ConditionQuorate); before != nil && before.Status != metav1.ConditionTrue {
			log = log.V(1)
		}
		log.Info("failed to list the etcd members", "why", c.viewErr.Error())
		// A recovered etcd is another cluster until the restore has recorded it.
		if errors.Is(c.viewErr, etcd.ErrOtherCluster) {
			c.waiting, err = c.actor.AwaitedRestore(ctx)
		}
		return err
	}
	if c.cluster.Status.ClusterID == "" {
		c.cluster.Status.ClusterID = etcd.FormatID(c.view.ClusterID)
	}
	c.cluster.Status.TalosClusterID = c.bundle.ClusterID() // which is the one it was, if there was any
	c.audit = guard.AuditOf(c.view.Members, c.claimants())
	return nil
}

// reread reads the cluster, its machines and etcd again. They may have changed before the lock was taken.
func (c *clusterCycle) reread(ctx context.Context) error {
	cluster, err := cycle.Get[v1alpha1.TalosCluster](ctx, c.live, c.key())
	if err != nil {
		return err
	}
	if cluster == nil || cluster.UID != c.cluster.UID || !cluster.DeletionTimestamp.IsZero() {
		c.AgainWithin(soonest)
		return cycle.ErrOver
	}
	c.Reset(cluster)
	if err := c.readMembers(ctx); err != nil {
		return err
	}
	c.unknown = slices.DeleteFunc(c.unknown, func(m guard.Member) bool {
		return !slices.ContainsFunc(c.audit.Unknown, func(u guard.Member) bool { return u.ID == m.ID })
	})
	return nil
}

// claimants are the control planes that may explain a member.
func (c *clusterCycle) claimants() (out []guard.Machine) {
	for _, m := range controlplane.Among(c.machines) {
		out = append(out, controlplane.Describe(m))
	}
	return out
}

// ledger confirms the removals that the member list proves, whoever asked for them.
func (c *clusterCycle) ledger(ctx context.Context) error {
	if c.view == nil {
		return nil
	}
	ledger, confirmed := removal.Confirm(c.cluster, c.view.Members, c.clock.Now())
	if len(confirmed) == 0 {
		return nil
	}
	for _, entry := range confirmed {
		c.Inform(v1alpha1.EventMemberRemoved, fmt.Sprintf("Removed etcd member %s.", nameOf(entry)))
	}
	c.cluster.Status.RemovedMembers = ledger
	return c.writeStatus(ctx)
}

// nameOf is what people know a removed member by.
func nameOf(e v1alpha1.RemovedMember) string {
	m := guard.Member{Name: e.Name}
	for _, u := range e.PeerURLs {
		m.PeerURLs = append(m.PeerURLs, string(u))
	}
	return m.Label()
}
