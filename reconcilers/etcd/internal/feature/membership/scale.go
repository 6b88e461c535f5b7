// Package membership decides who belongs to the cluster. It records scale operations, removes members
// one at a time, replaces members that cannot come back, and joins and leaves shared clusters. New
// members add themselves through their agents.
package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Reconciler has the membership steps for one reconcile.
type Reconciler struct {
	State   *state.Observed
	Out     *state.Outcome
	Observe *observe.Observer
	Remote  *remote.Client
	Apply   *apply.Applier
	Act     *act.Actor
	Live    client.Reader
	// LearnerGrace is how long a learner whose pod cannot run may keep other members from joining.
	LearnerGrace time.Duration
	// CompareSource describes why the data of a source must not be copied, or is empty.
	CompareSource func(context.Context, *etcdclient.View) string
}

// RecordScaleOperation compares spec, StatefulSet and status, and writes the membership change that
// they ask for. From then on admission can refuse a conflicting change. It does not need etcd.
func (r *Reconciler) RecordScaleOperation(ctx context.Context) error {
	e, before := r.State.Etcd, r.Out.Status.ScaleOperation
	switch op := guard.Detect(r.State.Recorded()); {
	case op == nil && before != nil:
		r.Out.Inform(v1alpha1.EventScaleOperationEnded, fmt.Sprintf("%s from %d to %d members was canceled before it started.", before.Type, before.From, before.To))
		fallthrough
	case op == nil:
		r.clearScaleOperation()
	case op.Type == v1alpha1.ScaleIn && r.State.IsHeldWithoutMarker() && op.To < r.State.SetReplicas():
		r.clearScaleOperation() // Admission would refuse to take it back. It is detected again after the release.
	case op.Type == v1alpha1.ScaleIn && before == nil && e.Status.Repair.DataDisputed:
		// It might delete the only good copy. Once it is recorded, admission would refuse to take it back.
	default:
		r.setScaleOperation(op.Type, int32(op.From), int32(op.To))
	}
	if r.State.Replicas() > 0 { // Detect needed the old value: a cluster wakes at the size that it had.
		r.Out.Status.HibernatedReplicas = e.Spec.Replicas
	}
	return r.Out.WriteStatus(ctx)
}

func (r *Reconciler) setScaleOperation(kind v1alpha1.ScaleOperationType, from, to int32) {
	generation := r.State.Etcd.Generation
	if before := r.Out.Status.ScaleOperation; before == nil || before.Type != kind || before.From != from {
		r.Out.Status.ScaleOperation = &v1alpha1.ScaleOperation{Type: kind, Generation: generation, From: from, To: to, StartedAt: r.State.Now()}
		r.Out.RemoveConditions(v1alpha1.ConditionStalled)
		r.Out.Inform(v1alpha1.EventScaleOperationStarted, diagnose.ScaleOperation(r.State))
	} else if before.To != to {
		before.To, before.Generation = to, generation
	}
	r.Out.SetCondition(v1alpha1.ConditionScaleOperationInProgress, true, string(kind), diagnose.ScaleOperation(r.State))
}

func (r *Reconciler) clearScaleOperation() {
	r.Out.Status.ScaleOperation = nil
	r.Out.SetCondition(v1alpha1.ConditionScaleOperationInProgress, false, v1alpha1.ReasonNoScaleOperation, "No membership change is in progress.")
}

// ScaleIn takes one step towards removing the next member that the scale operation does not want.
func (r *Reconciler) ScaleIn(ctx context.Context) error {
	op := r.Out.Status.ScaleOperation
	if r.State.Replicas() == 0 || r.State.View == nil || op == nil || op.Type == v1alpha1.ScaleOut {
		return nil
	}
	candidates, err := r.liveCandidates(ctx)
	if err != nil {
		return err
	}
	// While a member that stays is losing its volume, the healthy candidates may have the only lasting volumes.
	if slices.ContainsFunc(r.State.VotersLosingVolumes(), func(i int) bool { return i < r.State.Replicas() }) {
		candidates = slices.DeleteFunc(candidates, func(m guard.Member) bool { return m.Healthy && !m.Learner })
	}
	return r.RemoveNext(ctx, candidates)
}

// liveCandidates reads the Etcd and the StatefulSet again, and returns the members that they still
// want removed. If the change was reversed meanwhile, it returns none, and the next reconcile records that.
func (r *Reconciler) liveCandidates(ctx context.Context) (candidates []guard.Member, err error) {
	live := *r.State
	live.Etcd = &v1alpha1.Etcd{}
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(r.State.Etcd), live.Etcd); err != nil {
		return nil, fmt.Errorf("read the Etcd again: %w", err)
	}
	if live.Set, err = r.Observe.LiveStatefulSet(ctx); err != nil {
		return nil, err
	}
	if e := live.Etcd; e.UID != r.State.Etcd.UID || live.Set == nil || !e.DeletionTimestamp.IsZero() || e.ResourceVersion != r.Out.Stored.ResourceVersion {
		r.Out.AgainWithin(state.RequeueImmediate)
		return nil, nil
	}
	candidates, outcome := removalCandidates(&live)
	if outcome != guard.Proceed {
		r.Out.Log.Info("no member is removed in this reconcile", "outcome", string(outcome), "spec", live.Replicas(), "statefulSet", live.SetReplicas())
		return nil, nil
	}
	return candidates, nil
}

func removalCandidates(s *state.Observed) ([]guard.Member, guard.Outcome) {
	recorded, slots := s.Recorded(), s.Names.Slots(render.MaxOrdinals)
	sizes := guard.Sizes{Spec: recorded.Spec, StatefulSet: recorded.StatefulSet}
	if s.Etcd.Status.ScaleOperation.Type == v1alpha1.RemoveBootstrapMembers {
		sources := sourcesOf(s.Etcd.Status.BootstrapWithExistingClusterMembers...)
		return guard.BootstrapCandidates(s.View.Members, sources, recorded.Listed, slots), guard.CompareBootstrapRemoval(sizes, recorded.Joined, recorded.Listed)
	}
	candidates := guard.ScaleInCandidates(s.View.Members, slots, recorded.Spec)
	return candidates, guard.CompareScaleIn(sizes, len(candidates) > 0)
}

// FinishScaleOperation ends a scale operation that has nothing left to do. It also drops intended
// removals that will never happen, such as that of a member that came back before it was replaced.
func (r *Reconciler) FinishScaleOperation(ctx context.Context) error {
	s, op := r.State, r.Out.Status.ScaleOperation
	if s.View == nil || r.Act.HasActed() {
		return nil
	}
	if op == nil {
		if len(r.Out.Failures) == 0 && !r.Out.Activity.InProgress && s.Etcd.DeletionTimestamp.IsZero() && !s.IsMigrationSource() {
			r.withdrawRemovals(func(m guard.Member) bool { return m.Started && m.Healthy && !m.Learner && !isRecentlyIntended(s, m) })
		}
		return nil
	}
	if guard.Ended(s.Recorded(), s.Progress()) {
		if err := r.Observe.RefreshPods(ctx); err != nil { // The cache may not have the latest pods and PVCs yet.
			return err
		}
	}
	if !guard.Ended(s.Recorded(), s.Progress()) {
		return nil
	}
	if name := diagnose.StartingPod(s); op.Type == v1alpha1.ScaleOut && name != "" {
		r.Out.Await("Waiting for pod " + name + " to become ready.")
		return nil
	}
	if op.Type == v1alpha1.ScaleOut && s.JoiningSource() != nil {
		r.Out.SetCondition(v1alpha1.ConditionBootstrappedWithExistingCluster, true, v1alpha1.ReasonJoined, "All members have joined the existing cluster as voters.")
	}
	r.Out.Inform(v1alpha1.EventScaleOperationEnded, fmt.Sprintf("%s from %d to %d members is complete.", op.Type, op.From, op.To))
	r.Out.Metrics.ObserveScaleDuration(s.Etcd, s.Clock.Since(op.StartedAt.Time))
	r.clearScaleOperation()
	r.Out.RemoveConditions(v1alpha1.ConditionStalled)
	r.withdrawRemovals(func(guard.Member) bool { return true })
	r.Out.AgainWithin(state.RequeueImmediate)
	return nil
}
