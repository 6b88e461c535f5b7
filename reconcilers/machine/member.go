package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

const (
	// leaveRetry is the time after which a machine that failed to leave is asked again.
	leaveRetry = time.Minute
	// listLag is how long the member list may still have a member that reports that it has left.
	listLag = 5 * time.Second
	// maxFailures is how many consecutive errors count as transient. etcd considers a member unhealthy
	// for 5 s after its start, and a call that is routed through the removed member fails after it has acted.
	maxFailures = 3
)

var errStillListed = errors.New("it reports that it has left, but it is still in the member list")

// memberRemover removes the machine's etcd member.
type memberRemover struct {
	state    *observed
	out      *outcome
	actor    *removal.Actor
	observer *observer
	approver *approver
	dial     Dial
	lock     cycle.Lock
	client   client.Client
	clock    clock.PassiveClock
}

// removeMember makes at most one attempt per reconcile: under the lock, on a member list that was read
// under it, and after the ledger has the removal. Only a list without the member completes it.
func (r *memberRemover) removeMember(ctx context.Context) error {
	s := r.state
	if !s.isControlPlane() {
		return nil
	}
	if _, _, listed := s.target(); !listed {
		return r.confirmRemoval(ctx)
	}
	if s.cluster.Status.ClusterID == "" {
		return r.wait(ctx, busy, "Waiting for TalosCluster %s to set status.clusterID, which is required to record the removal.", s.cluster.Name)
	}
	probe := r.probe(ctx) // It precedes the lock, so that a machine that does not respond delays no other.
	defer probe.close()
	if err := r.lockAndReread(ctx); err != nil {
		return err
	}
	target, _, listed := s.target()
	if !listed {
		return r.confirmRemoval(ctx)
	}
	if err := r.recordIntent(ctx, target); err != nil {
		return err
	}
	return r.attemptRemoval(ctx, target, probe)
}

// lockAndReread reads the cluster and its members again, because they may have changed before the lock.
func (r *memberRemover) lockAndReread(ctx context.Context) error {
	for _, do := range []func(context.Context) error{r.acquireLock, r.observer.readCluster, r.observer.readMembers, r.approver.requireMemberList} {
		if err := do(ctx); err != nil {
			return err
		}
	}
	return nil
}

// acquireLock takes the cluster's lock, or renews it.
func (r *memberRemover) acquireLock(ctx context.Context) error {
	memory := r.out.memory
	if memory.hold != nil {
		err := memory.hold.Check(ctx)
		if err == nil {
			return nil
		}
		r.out.log.Info("the cluster's lock was lost", "why", err.Error())
		memory.hold = nil
	}
	hold, err := r.lock(ctx, r.state.clusterKey(), "remove talosmachine "+r.state.machine.Name)
	if errors.Is(err, lease.ErrHeld) {
		return r.out.wait(ctx, busy, v1alpha1.ReasonLockHeld, fmt.Sprintf("Another change to the cluster is in progress: %s.", conditions.OneLine(err)))
	}
	if err == nil {
		memory.hold = hold
	}
	return err
}

// recordIntent writes the removal into the cluster's ledger, if it is still allowed.
func (r *memberRemover) recordIntent(ctx context.Context, target guard.Member) error {
	if err := r.approver.requireAllowed(ctx); err != nil {
		return err
	}
	if err := r.actor.CheckInterlock(ctx); err != nil {
		return err
	}
	status := r.state.cluster.Status
	ledger, ok := guard.Ledger(status.RemovedMembers).IntendAt(target, etcd.FormatID(target.ID), status.ClusterID, r.clock.Now())
	if !ok {
		return r.out.fail(ctx, v1alpha1.Problem{
			Cause:  "Cannot remove the etcd member because the removal cannot be recorded",
			Detail: "status.removedMembers of the TalosCluster is full, and none of its entries is confirmed",
		})
	}
	return r.writeLedger(ctx, ledger)
}

// attemptRemoval has the machine leave, waits for that, or falls back to a surviving node.
func (r *memberRemover) attemptRemoval(ctx context.Context, target guard.Member, p *probe) error {
	if departure := r.out.memory.departure; departure != nil {
		switch ended, ago, err := departure.Result(); {
		case !ended:
			departure.RecordProbe(p.responds)
			return r.wait(ctx, busy, "%s is leaving etcd.", target.Label())
		case err == nil && ago < listLag:
			return r.wait(ctx, soonest, "%s reports that it has left etcd, but it is still in the member list.", target.Label())
		case ago < leaveRetry || p.fault != nil:
			return r.removeThroughSurvivor(ctx, target, cmp.Or(err, errStillListed))
		}
		r.out.memory.departure = nil
	}
	// If the recorded member is unhealthy, the machine is down, and another host may have its address.
	down := r.state.self().MemberID == target.ID && !target.Healthy
	switch {
	case p.fault == nil:
		return r.startLeave(ctx, target, p)
	case p.foreign && !down:
		return r.out.fail(ctx, v1alpha1.Problem{
			Cause:  "The host at " + p.address + " cannot be identified as this machine, so Quorate does not ask it to leave etcd",
			Detail: conditions.OneLine(p.fault), Steps: conditions.Do("Correct spec.endpoint, or the secrets bundle"),
		})
	}
	return r.removeThroughSurvivor(ctx, target, p.fault)
}

func (r *memberRemover) startLeave(ctx context.Context, target guard.Member, p *probe) error {
	departure, err := r.actor.StartLeave(ctx, r.out.memory.hold, p.node, target)
	switch {
	case removal.IsRefusal(err):
		return err
	case errors.Is(err, removal.ErrNotListed):
		return r.wait(ctx, soonest, "%s has left etcd, according to its own member list.", target.Label())
	case err != nil:
		return r.removeThroughSurvivor(ctx, target, err)
	}
	r.out.memory.departure, p.node = departure, nil // The departure closes the client.
	return r.wait(ctx, soonest, "%s is leaving etcd.", target.Label())
}

// removeThroughSurvivor removes a member that did not leave by itself because of cause.
func (r *memberRemover) removeThroughSurvivor(ctx context.Context, target guard.Member, cause error) error {
	s, memory, why := r.state, r.out.memory, conditions.OneLine(cause)
	through, skipped, err := r.actor.RemoveThroughSurvivor(ctx, memory.hold, removal.Survivors{
		Machines: s.machines, Members: s.view.Members, ReadTimeout: cycleTimeout, // Each read has its own deadline.
		Dial: func(m *v1alpha1.TalosMachine) (removal.Node, error) { return r.dial(s.bundle, m, talos.Admin) },
	}, target.ID)
	switch {
	case removal.IsRefusal(err):
		return err
	case through == "":
		return r.out.fail(ctx, v1alpha1.Problem{
			Cause: "No control plane node can remove the etcd member",
			Detail: fmt.Sprintf("%s cannot leave by itself (%s), and no remaining approved control plane node can remove it (%s)",
				target.Label(), why, cmp.Or(strings.Join(skipped, "; "), "there is none")),
			Steps: conditions.Do("Bring one of the other control plane nodes back online"),
		})
	case errors.Is(err, removal.ErrNotListed):
		return r.wait(ctx, soonest, "%s is no longer in the member list of %s.", target.Label(), through)
	case err == nil:
		memory.failures = 0
		r.out.log.Info("removed the member through another control plane node", "member", target.Label(), "id", etcd.FormatID(target.ID), "through", through, "since", cause.Error())
		return r.wait(ctx, soonest, "%s was removed through %s because it did not leave by itself: %s.", target.Label(), through, why)
	}
	text := fmt.Sprintf("%s failed to remove %s, which did not leave by itself (%s): %s.", through, target.Label(), why, conditions.OneLine(err))
	if memory.failures++; memory.failures > maxFailures {
		return r.out.fail(ctx, v1alpha1.Problem{Cause: "The removal of the etcd member keeps failing", Detail: text})
	}
	r.out.log.Info("retrying the member removal", "why", text)
	return r.wait(ctx, 2*busy, "%s", text)
}

// confirmRemoval confirms in the ledger what the member list shows, and releases the lock.
func (r *memberRemover) confirmRemoval(ctx context.Context) error {
	ledger, confirmed := removal.Confirm(r.state.cluster, r.state.view.Members, r.clock.Now())
	for _, entry := range confirmed {
		r.out.Inform(v1alpha1.EventMemberRemoved, fmt.Sprintf("Removed etcd member %s.", entry.Name))
	}
	if err := r.writeLedger(ctx, ledger); err != nil {
		return err
	}
	r.out.releaseLock(ctx)
	return r.awaitDeparture(ctx)
}

// awaitDeparture waits until a leaving machine has stopped etcd and deleted its data. An interrupted
// call would leave the data behind, and etcd would crash on it for ever.
func (r *memberRemover) awaitDeparture(ctx context.Context) error {
	departure := r.out.memory.departure
	if departure == nil {
		return nil
	}
	if ended, _, err := departure.Result(); ended {
		if err != nil {
			r.out.log.Info("the machine left etcd, but the request returned an error", "why", err.Error())
		}
		return nil
	}
	p := r.probe(ctx)
	defer p.close()
	departure.RecordProbe(p.responds)
	return r.wait(ctx, soonest, "The member has left the cluster. The machine is stopping etcd and deleting its data.")
}

// writeLedger fails with a conflict if the TalosCluster has changed since it was read.
func (r *memberRemover) writeLedger(ctx context.Context, ledger guard.Ledger) error {
	if slices.EqualFunc(ledger, r.state.cluster.Status.RemovedMembers, sameEntry) {
		return nil
	}
	if err := cycle.PatchStatus(ctx, r.client, r.state.cluster, func(o *v1alpha1.TalosCluster) { o.Status.RemovedMembers = ledger }); err != nil {
		return fmt.Errorf("update status.removedMembers: %w", err)
	}
	return nil
}

func sameEntry(a, b v1alpha1.RemovedMember) bool {
	return a.ID == b.ID && a.ClusterID == b.ClusterID && a.State == b.State && slices.Equal(a.PeerURLs, b.PeerURLs)
}

func (r *memberRemover) wait(ctx context.Context, again time.Duration, format string, args ...any) error {
	return r.out.wait(ctx, again, v1alpha1.ReasonRemovingEtcdMember, fmt.Sprintf(format, args...))
}
