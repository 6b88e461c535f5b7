// Package rollout brings a changed pod template to the members. Within one Etcd that is a rolling
// update. Across Etcds, a new image goes to a canary first.
package rollout

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Reconciler has the rolling update for one reconcile.
type Reconciler struct {
	State   *state.Observed
	Out     *state.Outcome
	Observe *observe.Observer
	Act     *act.Actor
	Live    client.Reader
}

// RestartOutdatedPod restarts one pod that has an older template. Pods that serve nothing go first,
// because the template may heal them. The others follow while the quorum can spare them, the leader
// last. A pod that does not become ready with the new template stops the rolling update.
func (r *Reconciler) RestartOutdatedPod(ctx context.Context) error {
	s := r.State
	if r.Act.HasActed() || s.SetReplicas() == 0 {
		return nil
	}
	if s.Set.Status.ObservedGeneration != s.Set.Generation {
		if s.Etcd.Status.ScaleOperation == nil {
			r.Out.SetRolling("Waiting for the StatefulSet controller to observe the updated StatefulSet.")
		}
		return nil
	}
	if len(diagnose.Outdated(diagnose.PodStates(s))) > 0 {
		if err := r.Observe.RefreshPods(ctx); err != nil { // The cache may not show yet that somebody has deleted a pod.
			return err
		}
		r.Observe.ReadCertificates(ctx)
	}
	states := diagnose.PodStates(s)
	outdated := diagnose.Outdated(states)
	next, awaited := nextToHeal(states, clusterState{formed: s.HasFormed(), quorate: s.View != nil && guard.CountOf(s.View.Members).Quorate()})
	if next < 0 {
		next = nextToTrust(states, s.ProgressDeadline())
	}
	if len(outdated) == 0 {
		r.awaitLastPod(awaited)
		return nil
	}
	r.Out.Rolling = true
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return err
	}
	if blocking := nextToUnblock(s, states); blocking >= 0 {
		next = blocking
	}
	r.Out.AgainWithin(state.RequeueWaiting)
	switch {
	case next >= 0:
		return r.announceRestart(s.Pod(next), action.DeletePod(ctx, s.Pod(next)))
	case awaited != "":
		r.Out.ReportActivity(awaitedProblem(s, awaited))
		return nil
	case nextWithOldTokenKey(s, states) >= 0:
		return r.restartPod(ctx, action, s.Pod(nextWithOldTokenKey(s, states)))
	case s.View == nil: // Which member the quorum can spare is unknown.
		return nil
	}
	return r.restartServingPod(ctx, action, outdated)
}

// clusterState is what a rolling update needs to know about the cluster as a whole.
type clusterState struct{ formed, quorate bool }

// nextToHeal returns the ordinal of the next outdated pod to restart among those that serve nothing,
// or -1. The first pod with a template verifies it, and no second pod gets it before that. awaited
// names the pod that has yet to become ready.
//
// No pod can become ready without a quorum. In that case it is enough that etcd runs in the new pod,
// but only to restart pods that are down, or any pod if no cluster has formed. A member that runs and
// merely waits for the others is left alone, because it may be one of the last good ones.
//
// An updated pod may itself wait for a pod that is down, since etcd lets no member join while a voter
// is away. The pod that is down is then restarted with the unverified template.
func nextToHeal(states []diagnose.PodState, cluster clusterState) (next int, awaited string) {
	verified, running, awaitsPeers := false, false, true
	for _, p := range states {
		if !p.UpToDate {
			continue
		}
		verified, running = verified || p.Ready, running || p.Running
		if !p.Ready && (awaitsPeers || !p.AwaitsPeers) { // Prefer to name a pod that waits for nobody.
			awaited, awaitsPeers = p.Name, awaitsPeers && p.AwaitsPeers
		}
	}
	canRestart := func(p diagnose.PodState) bool {
		switch {
		case p.UpToDate || p.Serving:
			return false
		case awaited == "" || verified:
			return p.Down || cluster.quorate || !cluster.formed || p.UnreadyFor >= diagnose.StartTimeout
		}
		return p.Down && awaitsPeers || running && !cluster.quorate && (p.Down || !cluster.formed)
	}
	if next = slices.IndexFunc(states, func(p diagnose.PodState) bool { return p.Down && canRestart(p) }); next < 0 {
		next = slices.IndexFunc(states, canRestart)
	}
	return next, awaited
}

// nextToUnblock returns an outdated pod that keeps every updated pod from becoming ready, or -1.
func nextToUnblock(s *state.Observed, states []diagnose.PodState) int {
	// The first member of a restored cluster may admit nobody until it has client TLS. A pod that is ready
	// alone is the only voter, so there is no quorum to protect.
	ready := slices.DeleteFunc(slices.Clone(states), func(p diagnose.PodState) bool { return !p.Ready })
	if diagnose.IsAccessDenied(s) && len(ready) == 1 && !ready[0].UpToDate {
		if ordinal, _ := s.Names.Ordinal(ready[0].Name); !s.HoldsNeededData(ordinal) {
			return ordinal
		}
	}
	if !s.HasFormed() && s.IsRelaxingAffinity() {
		// No pod with the new template could be scheduled beside these, and there is no data yet.
		for _, i := range diagnose.Outdated(states) {
			if render.RequiresOwnNode(s.Pod(i)) {
				return i
			}
		}
	}
	return -1
}

// nextToTrust returns the next pod to restart after the peer CA was replaced in one step, or -1. A
// restarted member cannot join those that still distrust it, so no pod becomes ready before a quorum has
// restarted. Members that still serve on old connections therefore stop too, which costs a short outage.
// That waits for the deadline: a CA that was renewed with its old key works, and the first pod may just be slow.
func nextToTrust(states []diagnose.PodState, deadline time.Duration) int {
	waited := false
	for _, p := range states {
		if p.UpToDate && (p.Ready || !p.Running) {
			return -1
		}
		waited = waited || p.UpToDate && p.UnreadyFor >= deadline
	}
	if next := slices.IndexFunc(states, func(p diagnose.PodState) bool { return !p.UpToDate && p.DistrustsPeers && !p.Serving }); next >= 0 || !waited {
		return next
	}
	return slices.IndexFunc(states, func(p diagnose.PodState) bool { return !p.UpToDate && p.DistrustsPeers })
}

// awaitLastPod keeps the Etcd from being Ready before the last restarted pod is. That pod's member may answer earlier.
func (r *Reconciler) awaitLastPod(name string) {
	s := r.State
	if name == "" || s.Etcd.Status.ScaleOperation != nil || diagnose.IsDecommissioned(s) {
		return
	}
	restarting := false
	for i := range s.SetReplicas() {
		pod := s.Pod(i)
		restarting = restarting || pod != nil && !pod.DeletionTimestamp.IsZero() && !state.IsUpToDate(pod, s.Set)
	}
	// Pods that became unready by themselves, for example because of a sidecar, are not a rolling update.
	ready := s.Condition(v1alpha1.ConditionReady)
	settled := s.IsTrue(v1alpha1.ConditionReady) || ready != nil && ready.Reason == v1alpha1.ReasonNoReadyPod
	if restarting || !settled {
		r.Out.AwaitRolling(cmp.Or(r.Out.Activity.Message, "Waiting for pod "+name+" to become ready.")) // A repair says more.
	}
}

func awaitedProblem(s *state.Observed, name string) v1alpha1.Problem {
	ordinal, _ := s.Names.Ordinal(name)
	p := v1alpha1.Problem{
		Cause:  "The rolling update is waiting for pod " + name,
		Detail: cmp.Or(diagnose.ProblemText(s, ordinal), s.Agents[name].Waiting),
		Risk:   "No other pod is updated until this pod is ready.",
		Steps:  conditions.Do("If the change is faulty, correct it"),
	}
	pod := s.Pod(ordinal)
	mayBeDamaged := pod != nil && diagnose.EtcdCrash(s, pod) != "" && diagnose.MayBeDamaged(pod)
	if mayBeDamaged && s.CanSpare(ordinal) && diagnose.ReplaceHold(s, ordinal) == "" {
		replace := diagnose.ReplaceCommand(s.Names, ordinal)
		p.Steps = append(p.Steps, conditions.Run("If the member's disk is damaged, replace the member", replace)...)
	}
	return p
}

// RecordTrustedCAs sets status.trusted once every member serves with the current CAs.
func (r *Reconciler) RecordTrustedCAs(context.Context) error {
	s := r.State
	behind := func(p corev1.Pod) bool {
		return !conditions.IsPodReady(&p) || p.Annotations[render.TrustAnnotation] != s.TrustedCAs
	}
	if s.Replicas() > 0 && len(s.Pods) >= s.Replicas() && !slices.ContainsFunc(s.Pods, behind) {
		r.Out.Status.Trusted = s.TrustedCAs
	}
	return nil
}
