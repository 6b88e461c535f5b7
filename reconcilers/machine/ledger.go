package machine

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// errLedgerFull: nothing can be written down any more.
var errLedgerFull = errors.New("status.removedMembers of the TalosCluster is full, and none of its entries is confirmed")

// intend writes the removal into the cluster's ledger before anything is asked for.
func (c *machineCycle) intend(ctx context.Context, target guard.Member) error {
	status := c.cluster.Status
	ledger, ok := guard.Ledger(status.RemovedMembers).IntendAt(target, etcd.FormatID(target.ID), status.ClusterID, c.Clock.Now())
	if !ok {
		return c.fail(ctx, fmt.Sprintf("Cannot remove the etcd member because the removal cannot be recorded: %s.", errLedgerFull))
	}
	return c.writeLedger(ctx, ledger)
}

// left confirms in the ledger what the list proves.
func (c *machineCycle) left(ctx context.Context) error {
	var listed []v1alpha1.HexID
	for _, m := range c.view.Members {
		listed = append(listed, etcd.FormatID(m.ID))
	}
	before := guard.Ledger(c.cluster.Status.RemovedMembers)
	after := before.Confirm(c.cluster.Status.ClusterID, listed, c.Clock.Now())
	for i := range after {
		if after[i].State != before[i].State {
			c.Inform(v1alpha1.EventMemberRemoved, fmt.Sprintf("Removed etcd member %s.", after[i].Name))
		}
	}
	if err := c.writeLedger(ctx, after); err != nil {
		return err
	}
	c.letGo(ctx)
	return c.leftBehind(ctx)
}

// leftBehind waits until a machine that is still leaving has stopped its etcd and has
// deleted its data: a call that is cut would leave these, and an etcd that crashes over
// them for ever. Nobody else waits for it.
func (c *machineCycle) leftBehind(ctx context.Context) error {
	l := c.mine().leave
	if l == nil {
		return nil
	}
	ended, err, _ := l.state()
	if ended {
		if err != nil {
			c.log.Info("the machine left etcd, but the request returned an error", "why", err.Error())
		}
		return nil
	}
	p := c.probe(ctx)
	defer p.close()
	l.answered(p.alive)
	c.onward(v1alpha1.ReasonRemovingEtcdMember, "The member has left the cluster. The machine is stopping etcd and deleting its data.")
	return c.over(ctx, soonest)
}

// writeLedger writes on condition that nobody has written the cluster meanwhile.
func (c *machineCycle) writeLedger(ctx context.Context, ledger guard.Ledger) error {
	if slices.EqualFunc(ledger, c.cluster.Status.RemovedMembers, sameEntry) {
		return nil
	}
	if err := cycle.PatchStatus(ctx, c.Client, c.cluster, func(o *v1alpha1.TalosCluster) { o.Status.RemovedMembers = ledger }); err != nil {
		return fmt.Errorf("update status.removedMembers: %w", err)
	}
	return nil
}

func sameEntry(a, b v1alpha1.RemovedMember) bool {
	return a.ID == b.ID && a.ClusterID == b.ClusterID && a.State == b.State && slices.Equal(a.PeerURLs, b.PeerURLs)
}
