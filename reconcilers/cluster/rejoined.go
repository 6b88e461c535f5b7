package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// rejoined removes again what the ledger knows as removed: one member a cycle, under
// the cluster's lock, by what is read under it.
func (c *clusterCycle) rejoined(ctx context.Context) error {
	target, ok := c.due()
	if !ok {
		return nil
	}
	if waits, err := c.waits(ctx, target); err != nil || waits {
		return err
	}
	hold, err := c.Lock(ctx, c.key(), "remove rejoined member "+string(etcd.FormatID(target.ID)))
	if errors.Is(err, lease.ErrHeld) {
		c.hinder(target, conditions.OneLine(err))
		return nil
	}
	if err != nil {
		return err
	}
	defer c.Unlock(ctx, hold)
	if err := c.lookAgain(ctx); err != nil {
		return err
	}
	if now, ok := c.due(); !ok || now.ID != target.ID {
		c.AgainWithin(soonest) // the world has changed since
		return nil
	}
	if waits, err := c.waits(ctx, target); err != nil || waits {
		return err
	}
	if ok, err := c.intend(ctx, target); err != nil || !ok {
		return err
	}
	c.removeBySurvivor(ctx, hold, target)
	return nil
}

// due is the rejoined member that goes next, if it may go now.
func (c *clusterCycle) due() (guard.Member, bool) {
	if c.view == nil {
		return guard.Member{}, false
	}
	candidates := c.known(c.overdue())
	c.announce(candidates)
	next, verdict, ok := guard.Next(c.view.Members, candidates)
	if ok && !verdict.Safe {
		c.hinder(next, verdict.Why)
	}
	return next, ok && verdict.Safe
}

// known are those that were removed from this cluster before, and wait for nobody's
// approval.
func (c *clusterCycle) known(members []guard.Member) []guard.Member {
	return slices.DeleteFunc(guard.Ledger(c.cluster.Status.RemovedMembers).Rejoined(members, c.cluster.Status.ClusterID), c.awaited)
}

// awaited tells whether a machine that waits for its approval is at the member's place:
// who put it there is to say whether it stays.
func (c *clusterCycle) awaited(m guard.Member) bool {
	return slices.ContainsFunc(c.machines, func(t v1alpha1.TalosMachine) bool {
		return t.Spec.Role == v1alpha1.MachineControlPlane && !t.Spec.Approved &&
			len(guard.MembersOf([]guard.Member{m}, controlplane.Describe(&t), nil)) > 0
	})
}

// announce warns of each once.
func (c *clusterCycle) announce(rejoined []guard.Member) {
	seen, _ := c.seen.of(c.cluster, c.audit.Unknown, c.Clock.Now())
	for _, m := range rejoined {
		c.warnOnce(v1alpha1.EventMemberRejoined, fmt.Sprintf("etcd member %s rejoined after it was removed, and Quorate will remove it again. Reset or power off its node to prevent it from rejoining.", where(m)), &seen[m.ID].rejoined)
	}
}

func (c *clusterCycle) hinder(m guard.Member, why string) { c.hindered[m.ID] = why }

// lookAgain reads cluster, machines and etcd anew.
func (c *clusterCycle) lookAgain(ctx context.Context) error {
	cluster, err := cycle.Get[v1alpha1.TalosCluster](ctx, c.Live, c.key())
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

// intend writes the removal into the ledger before anything is asked for. A removal
// that cannot be written down is not asked for.
func (c *clusterCycle) intend(ctx context.Context, target guard.Member) (bool, error) {
	s := &c.cluster.Status
	ledger, ok := guard.Ledger(s.RemovedMembers).IntendAt(target, etcd.FormatID(target.ID), s.ClusterID, c.Clock.Now())
	if !ok {
		c.hinder(target, "status.removedMembers is full, and none of its entries is confirmed")
		return false, nil
	}
	s.RemovedMembers = ledger
	return true, c.writeStatus(ctx)
}
