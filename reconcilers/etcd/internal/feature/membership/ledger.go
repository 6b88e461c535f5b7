package membership

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// The ledger is status.removedMembers. A removal is entered as intended before etcd is called, and is
// confirmed once a member list lacks the member. Agents read it, so a removed member never starts again.

// recordIntent writes a removal into the ledger, and the ledger into the agents' ConfigMap. It
// returns true only if an earlier reconcile has already done both.
func (r *Reconciler) recordIntent(ctx context.Context, action *act.Action, m guard.Member) (bool, error) {
	status := r.Out.Status
	ledger, ok := guard.Ledger(status.RemovedMembers).Intend(etcdclient.FormatID(m.ID), status.ClusterID, m.Label(), r.State.Clock.Now())
	if !ok {
		r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrLedgerFull,
			fmt.Sprintf("Cannot remove member %s: status.removedMembers is full with 64 unconfirmed removals. "+
				"Fix the unhealthy members so that the removals can complete.", m.Label()))
		return false, nil
	}
	stored := len(ledger) == len(status.RemovedMembers) && ledgerEntry(r.Out.Stored.Status.RemovedMembers, status.ClusterID, m) != nil
	status.RemovedMembers = ledger
	if err := r.Out.WriteStatus(ctx); err != nil {
		return false, err
	}
	changed, err := r.Apply.ApplyConfigMap(ctx)
	if err != nil && r.State.DeletedAt() != nil { // The ConfigMap may be gone for good, and no pod will start again.
		r.Out.Log.Info("cannot write the ledger into the ConfigMap", "why", err.Error())
		err = nil
	}
	if err != nil || stored && !changed {
		return err == nil, err
	}
	r.Out.AgainWithin(state.RequeueImmediate)
	return false, action.Reserve()
}

func ledgerEntry(ledger []v1alpha1.RemovedMember, cluster v1alpha1.HexID, m guard.Member) *v1alpha1.RemovedMember {
	if i := slices.IndexFunc(ledger, func(e v1alpha1.RemovedMember) bool {
		return e.ID == etcdclient.FormatID(m.ID) && e.ClusterID == cluster
	}); i >= 0 {
		return &ledger[i]
	}
	return nil
}

// settlingTime is longer than the 5 s for which etcd wants its members connected before it accepts a
// removal (mayRemoveMember in etcdserver/server.go).
const settlingTime = 15 * time.Second

// isRecentlyIntended reports whether a removal is so recent that a refusal by etcd means nothing yet.
func isRecentlyIntended(s *state.Observed, m guard.Member) bool {
	entry := ledgerEntry(s.Etcd.Status.RemovedMembers, s.Etcd.Status.ClusterID, m)
	return entry != nil && s.Clock.Since(entry.At.Time) < settlingTime
}

// ConfirmRemovals confirms the intended removals of members that the member list lacks. Hibernation puts that off.
func (r *Reconciler) ConfirmRemovals(ctx context.Context) error {
	if s := r.State; s.View == nil || s.Replicas() == 0 && s.DeletedAt() == nil {
		return nil
	}
	var listed []v1alpha1.HexID
	for _, m := range r.State.View.Members {
		listed = append(listed, etcdclient.FormatID(m.ID))
	}
	before := guard.Ledger(r.Out.Status.RemovedMembers)
	after := before.Confirm(r.Out.Status.ClusterID, listed, r.State.Clock.Now())
	var removed []string
	for i, entry := range after {
		if entry.State != before[i].State {
			removed = append(removed, entry.Name)
			r.Out.Metrics.CountRemoval(r.State.Etcd)
		}
	}
	if len(removed) == 1 {
		r.Out.Inform(v1alpha1.EventMemberRemoved, fmt.Sprintf("Removed member %s.", removed[0]))
	} else if len(removed) > 1 {
		r.Out.Inform(v1alpha1.EventMemberRemoved, fmt.Sprintf("Removed members %s.", strings.Join(removed, ", ")))
	}
	r.Out.Status.RemovedMembers = after
	return r.Out.WriteStatus(ctx)
}

// withdrawRemovals drops the intended removals of the listed members that stay.
func (r *Reconciler) withdrawRemovals(stays func(guard.Member) bool) {
	ledger := guard.Ledger(r.Out.Status.RemovedMembers)
	for _, m := range r.State.View.Members {
		if stays(m) {
			ledger = ledger.Withdraw(etcdclient.FormatID(m.ID), r.Out.Status.ClusterID)
		}
	}
	r.Out.Status.RemovedMembers = ledger
}

// PruneLedger drops the confirmed removals of members whose pod and volume are gone.
func (r *Reconciler) PruneLedger(context.Context) error {
	ledger := guard.Ledger(r.Out.Status.RemovedMembers)
	for _, e := range r.Out.Status.RemovedMembers {
		if i, own := r.State.Names.Ordinal(e.Name); own && len(r.State.AllPVCs(i)) == 0 && r.State.Pod(i) == nil {
			ledger = ledger.Prune(e.ID, e.ClusterID)
		}
	}
	r.Out.Status.RemovedMembers = ledger
	return nil
}
