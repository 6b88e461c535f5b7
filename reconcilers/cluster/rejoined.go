package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// readTimeout bounds the reads from one surviving node, so that there is time for the next one.
const readTimeout = 5 * time.Second

// rejoinedRemover removes members again that have rejoined after their removal.
type rejoinedRemover struct {
	cycle *clusterCycle
	dial  Dial
	lock  cycle.Lock
}

// removeRejoined removes at most one member. If it cannot, the status says why.
func (r *rejoinedRemover) removeRejoined(ctx context.Context) error {
	c := r.cycle
	target, ok := r.next()
	if !ok {
		return nil
	}
	err := r.remove(ctx, target)
	if refusal, ok := errors.AsType[*removal.Refusal](err); ok && refusal.Reason == v1alpha1.ReasonRestoreInProgress {
		c.waiting, c.hindered[target.ID] = refusal.Error(), conditions.OneLine(refusal)
		c.AgainWithin(unwell)
		return nil
	}
	return err
}

// remove decides again under the cluster's lock, and writes the ledger before it makes the call.
func (r *rejoinedRemover) remove(ctx context.Context, target guard.Member) error {
	c, id := r.cycle, etcd.FormatID(target.ID)
	if err := c.actor.CheckInterlock(ctx); err != nil { // The ledger may be from before the restore.
		return err
	}
	hold, err := r.lock(ctx, c.key(), "remove rejoined member "+string(id))
	if errors.Is(err, lease.ErrHeld) {
		c.hindered[target.ID] = conditions.OneLine(err)
		return nil
	}
	if err != nil {
		return err
	}
	defer c.Unlock(ctx, hold)
	if err := c.reread(ctx); err != nil {
		return err
	}
	if now, ok := r.next(); !ok || now.ID != target.ID {
		c.AgainWithin(soonest)
		return nil
	}
	if err := c.actor.CheckInterlock(ctx); err != nil {
		return err
	}
	ledger, ok := guard.Ledger(c.cluster.Status.RemovedMembers).IntendAt(target, id, c.cluster.Status.ClusterID, c.clock.Now())
	if !ok {
		c.hindered[target.ID] = "status.removedMembers is full, and none of its entries is confirmed"
		return nil
	}
	c.cluster.Status.RemovedMembers = ledger
	if err := c.writeStatus(ctx); err != nil {
		return err
	}
	return r.removeThroughSurvivor(ctx, hold, target)
}

func (r *rejoinedRemover) removeThroughSurvivor(ctx context.Context, hold cycle.Hold, target guard.Member) error {
	c := r.cycle
	through, skipped, err := c.actor.RemoveThroughSurvivor(ctx, hold, removal.Survivors{
		Machines: c.machines, Members: c.view.Members, ReadTimeout: readTimeout,
		Dial: func(m *v1alpha1.TalosMachine) (removal.Node, error) { return r.dial(c.bundle, m, talos.Admin) },
	}, target.ID)
	switch {
	case removal.IsRefusal(err):
		return err
	case through == "":
		for i := range skipped {
			skipped[i] = "TalosMachine " + skipped[i]
		}
		c.hindered[target.ID] = "no approved control plane node can remove the member: " + strings.Join(skipped, "; ")
	case err == nil:
		c.log.Info("removed a rejoined member", "member", target.Label(), "id", etcd.FormatID(target.ID), "through", through)
		c.AgainWithin(soonest)
	case errors.Is(err, removal.ErrNotListed):
		c.AgainWithin(soonest)
	default:
		c.hindered[target.ID] = fmt.Sprintf("the removal through TalosMachine %s failed: %s", through, conditions.OneLine(err))
	}
	return nil
}

// next warns once of each rejoined member, and returns the one to remove if that is safe now.
func (r *rejoinedRemover) next() (guard.Member, bool) {
	c := r.cycle
	if c.view == nil {
		return guard.Member{}, false
	}
	rejoined := c.rejoinedAmong(c.overdue())
	seen, _ := c.seen.of(c.cluster, c.audit.Unknown, c.clock.Now())
	for _, m := range rejoined {
		c.warnOnce(v1alpha1.EventMemberRejoined, fmt.Sprintf("etcd member %s rejoined after it was removed, and Quorate will remove it again. Reset or power off its node to prevent it from rejoining.", where(m)), &seen[m.ID].rejoined)
	}
	next, verdict, ok := guard.Next(c.view.Members, rejoined)
	verdict = removal.CheckVoters(verdict, next, c.view.Members, c.machines)
	if ok && !verdict.Safe {
		c.hindered[next.ID] = verdict.Why
	}
	return next, ok && verdict.Safe
}

// rejoinedAmong returns the members that were removed from this cluster before. It leaves out those of
// a machine that awaits approval, because the person who added that machine decides whether they stay.
func (c *clusterCycle) rejoinedAmong(members []guard.Member) []guard.Member {
	return slices.DeleteFunc(guard.Ledger(c.cluster.Status.RemovedMembers).Rejoined(members, c.cluster.Status.ClusterID), func(m guard.Member) bool {
		return slices.ContainsFunc(c.machines, func(t v1alpha1.TalosMachine) bool {
			return t.Spec.Role == v1alpha1.MachineControlPlane && !t.Spec.Approved &&
				len(guard.MembersOf([]guard.Member{m}, controlplane.Describe(&t), nil)) > 0
		})
	})
}
