package cluster

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
)

// observe reads the secrets, the machines and etcd.
func (c *clusterCycle) observe(ctx context.Context) error {
	bundle, err := c.Plane.Bundle(ctx, c.cluster)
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
	if c.machines, err = c.Plane.Machines(ctx, c.cluster.Namespace, c.cluster.Name); err != nil {
		return err
	}
	c.audit = guard.Audit{}
	if c.bundle == nil {
		return nil
	}
	if c.view, c.viewErr = c.Plane.View(ctx, c.bundle, c.machines, c.cluster.Status.ClusterID); c.viewErr != nil {
		c.view = nil
		// The status shows only a diagnosis. Log the error once without --verbose, too.
		log := c.log
		if before := c.Condition(v1alpha1.ConditionQuorate); before != nil && before.Status != metav1.ConditionTrue {
			log = log.V(1)
		}
		log.Info("failed to list the etcd members", "why", c.viewErr.Error())
		return c.excuse(ctx)
	}
	if c.cluster.Status.ClusterID == "" {
		c.cluster.Status.ClusterID = etcd.FormatID(c.view.ClusterID)
	}
	c.cluster.Status.TalosClusterID = c.bundle.ClusterID() // which is the one it was, if there was any
	c.audit = guard.AuditOf(c.view.Members, c.claimants())
	return nil
}

// claimants are the control planes that may explain a member.
func (c *clusterCycle) claimants() (out []guard.Machine) {
	for _, m := range controlplane.Among(c.machines) {
		out = append(out, controlplane.Describe(m))
	}
	return out
}

// staying are the approved control planes that nobody deletes.
func (c *clusterCycle) staying() (out []*v1alpha1.TalosMachine) {
	for i := range c.machines {
		if m := &c.machines[i]; controlplane.Approved(m) && m.DeletionTimestamp.IsZero() {
			out = append(out, m)
		}
	}
	return out
}

// ledger confirms the removals that the member list proves, whoever asked for them.
func (c *clusterCycle) ledger(ctx context.Context) error {
	if c.view == nil {
		return nil
	}
	var listed []v1alpha1.HexID
	for _, m := range c.view.Members {
		listed = append(listed, etcd.FormatID(m.ID))
	}
	before := guard.Ledger(c.cluster.Status.RemovedMembers)
	after := before.Confirm(c.cluster.Status.ClusterID, listed, c.Clock.Now())
	changed := false
	for i := range after {
		if after[i].State != before[i].State {
			changed = true
			c.Inform(v1alpha1.EventMemberRemoved, fmt.Sprintf("Removed etcd member %s.", nameOf(after[i])))
		}
	}
	if !changed {
		return nil
	}
	c.cluster.Status.RemovedMembers = after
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
