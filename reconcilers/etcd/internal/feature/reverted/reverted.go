// Package reverted protects an Etcd whose objects are older than its volumes, because the Kubernetes API was
// restored to an earlier time. Only a Talos restore leaves a marker, so this package looks for other evidence.
package reverted

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Reconciler has the steps for one reconcile.
type Reconciler struct {
	State       *state.Observed
	Out         *state.Outcome
	Observe     *observe.Observer
	Remote      *remote.Client
	Cache, Live client.Reader
	// CanReadOperations is false if the manager cannot read EtcdOperations.
	CanReadOperations bool

	// awaitsAdoption is set once AdoptLaterCluster has reported its problem.
	awaitsAdoption bool
}

// HoldUnfinishedChange holds an Etcd that a restore has brought back while it was removing or replacing its members.
func (r *Reconciler) HoldUnfinishedChange(ctx context.Context) error {
	s := r.State
	if change := guard.Detect(s.Recorded()); change != nil && change.Type != v1alpha1.ScaleOut || s.IsReplacingCluster() {
		return r.holdIfRestored(ctx, s.Etcd)
	}
	return nil
}

// HoldPendingOperations holds an Etcd whose unfinished operation a restore has brought back, which pauses that operation.
func (r *Reconciler) HoldPendingOperations(ctx context.Context) error {
	s := r.State
	if !r.CanReadOperations || s.Etcd.Status.Recovery != nil {
		return nil
	}
	var operations v1alpha1.EtcdOperationList
	_ = r.Cache.List(ctx, &operations, client.InNamespace(s.Etcd.Namespace)) // The recovery needs the same list, and reports the error.
	var pending []client.Object
	for _, op := range operations.Items {
		if op.Spec.EtcdRef.Name == s.Etcd.Name && op.Spec.Kind != v1alpha1.OperationRestoreKeys && !op.Ended() && op.DeletionTimestamp.IsZero() {
			pending = append(pending, &op)
		}
	}
	return r.holdIfRestored(ctx, pending...)
}

// holdIfRestored holds the Etcd if an object was last written before a restore raised the API server's revision.
// No volume can show that unfinished work was canceled later.
func (r *Reconciler) holdIfRestored(ctx context.Context, unfinished ...client.Object) error {
	s := r.State
	if len(unfinished) == 0 || s.Replicas() == 0 {
		return nil
	}
	var list v1alpha1.EtcdList
	if err := r.Live.List(ctx, &list, client.InNamespace(s.Etcd.Namespace), client.Limit(1)); err != nil {
		return fmt.Errorf("read the API server's revision: %w", err)
	}
	if slices.ContainsFunc(unfinished, func(o client.Object) bool { return gate.HasLeapt(o.GetResourceVersion(), list.ResourceVersion) }) {
		return r.hold(ctx)
	}
	return nil
}

// hold ends the reconcile quietly after a failure, because a write of the status would erase the evidence.
func (r *Reconciler) hold(ctx context.Context) error {
	if _, isHeld := gate.Held(r.State.Etcd); isHeld {
		return nil
	}
	if err := r.Out.Patch(ctx, func(e *v1alpha1.Etcd) { gate.Hold(e, state.UnknownEpoch) }); err != nil {
		r.Out.Log.Error(err, "cannot hold the Etcd after a restore of Kubernetes")
		r.Out.AgainWithin(state.RequeueWaiting)
		return cycle.ErrOver
	}
	r.Out.Warn(v1alpha1.ReasonHeldByRestore, "Kubernetes seems to have been restored to an earlier time, so this Etcd is on hold. Check its Stalled condition.")
	return nil
}

// ReportHold says why the Etcd is held. Ready then never has the reason LeftoverMembers, which would start a scale-in.
func (r *Reconciler) ReportHold(context.Context) error {
	s := r.State
	_, isHeld := gate.Held(s.Etcd)
	switch lost := lostVoters(s); {
	case r.awaitsAdoption:
	case len(lost) > 0 && (isHeld || s.View == nil && s.Etcd.Status.ScaleOperation == nil && slices.Max(lost) >= s.Replicas()):
		r.report(lostVotersProblem(s, lost))
	case s.IsHeldWithoutMarker() && !s.HasFormed() && s.IsReplacingCluster():
		r.report(v1alpha1.Problem{
			Cause: "Kubernetes was restored to a time at which this Etcd was being created from a snapshot.",
			Steps: []v1alpha1.ProblemStep{
				{Text: "If it has run since, remove spec.etcd.restoreFrom, and the status will show how to adopt its volumes"},
				{Text: "Release the Etcd", Command: releaseCommand(s)},
			},
		})
	case s.IsHeldWithoutMarker():
		r.report(v1alpha1.Problem{
			Cause: "Kubernetes was restored to an earlier time, so Quorate removes, replaces and restarts no member.",
			Steps: []v1alpha1.ProblemStep{
				{Text: "Check spec.replicas, and delete any unfinished EtcdOperation, because it may have run already"},
				{Text: "Release the Etcd", Command: releaseCommand(s)},
			},
		})
	}
	return nil
}

// report drops the failures that would put the missing member list down to the network. It returns the message.
func (r *Reconciler) report(p v1alpha1.Problem) string {
	r.Out.DropFailures(v1alpha1.ErrListMembers, v1alpha1.ErrOtherCluster)
	r.Out.HoldChanges(v1alpha1.ReasonHeldByRestore, p)
	return r.Out.Wait.Message
}

func releaseCommand(s *state.Observed) string {
	return shell.Command("quorate", "operation", "release", "etcd/"+s.Etcd.Name, "-n", s.Etcd.Namespace)
}
