package workload

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// minReview is how long a pod has to be in trouble before the defaults are suspected. A quota still counts a pod
	// for a moment after it is gone. The reviews then become rarer, because one may list all Nodes.
	minReview, maxReview = 10 * time.Second, 2 * time.Minute
	maxCause             = 600
)

// reviews spaces out the reviews of the defaults.
type reviews struct {
	// generation is the last one of the Etcd whose defaults were checked.
	generation int64
	// troubleSince is zero unless the pods are in trouble. next is when they are checked.
	troubleSince, next time.Time
	// mustAskAdmission is set until a dry run has shown whether admission sets the requests.
	mustAskAdmission bool
}

// isDue is true once before pods get the defaults, and at intervals while pods are in trouble.
func (m *reviews) isDue(s *state.Observed, isInTrouble bool) bool {
	now := s.Clock.Now()
	switch {
	case !isInTrouble:
		m.troubleSince = time.Time{}
	case m.troubleSince.IsZero():
		m.troubleSince, m.next = now, now.Add(minReview)
	case !now.Before(m.next):
		m.next = now.Add(min(now.Sub(m.troubleSince), maxReview))
		return true
	}
	isGrowing := s.Replicas() > s.SetReplicas() && s.Etcd.Status.Recovery == nil
	hasNew := slices.ContainsFunc(desired.Defaults(s), func(d render.Default) bool { return isNew(s, d) })
	return m.generation != s.Etcd.Generation && (isGrowing || hasNew)
}

// isNew is also true after a hibernation, during which the template may have got the default without a review.
func isNew(s *state.Observed, d render.Default) bool {
	return s.SetReplicas() == 0 || !d.IsIn(s.Set.Spec.Template.Annotations)
}

// lacksPods is also true without a quorum, because a recovery then creates its pods without a check.
func lacksPods(s *state.Observed) bool {
	for i := range s.SetReplicas() {
		if s.Pod(i) == nil || diagnose.Unschedulable(s.Pod(i)) != nil && !mayAwaitNode(s, s.Pod(i)) {
			return true
		}
	}
	return !s.HasReadyPod()
}

// mayAwaitNode gives an autoscaler the time to add a node, for a pod that the quorum can spare and whose volume can move.
func mayAwaitNode(s *state.Observed, pod *corev1.Pod) bool {
	return s.View != nil && s.VolumeNodes[pod.Name].Name == "" && s.Clock.Since(pod.CreationTimestamp.Time) < s.ProgressDeadline()/2
}

// ReviewDefaults omits a default that keeps pods from starting. Only the spec brings it back, because each change
// restarts all members. For the same reason, members that run keep their defaults until a new pod is needed.
func (r *Reconciler) ReviewDefaults(ctx context.Context) error {
	s := r.State
	for _, d := range render.AllDefaults {
		if !slices.Contains(render.ApplicableDefaults(s.Names), d) {
			r.Out.RemoveConditions(d.Condition())
		}
	}
	// A restore has checked its pods, and slow dry runs would prolong its outage.
	isIdle := len(desired.Defaults(s)) == 0 || s.Replicas() == 0 || s.IsReplacingCluster() && s.HasFormed()
	isInTrouble := lacksPods(s) || r.Act.HasObstacle() || r.Memory.reviews.mustAskAdmission
	if !r.Memory.reviews.isDue(s, isInTrouble && !isIdle) || isIdle {
		return nil
	}
	if s.Set == nil && s.Names.HasOwnServiceAccount() { // No pod is admitted without it. Sync reports a failure.
		_, _ = r.Apply.Apply(ctx, render.ServiceAccount(s.Names))
	}
	if r.omitHarmfulDefaults(ctx) {
		if err := r.Out.WriteStatus(ctx); err != nil { // The next reconcile must render the same template.
			return err
		}
	}
	r.Memory.reviews.generation = s.Etcd.Generation
	return nil
}

// omitHarmfulDefaults sets their conditions, and reports whether there were any.
func (r *Reconciler) omitHarmfulDefaults(ctx context.Context) bool {
	s := r.State
	p := desired.Params(s, &state.Outcome{ReleaseHeld: true})
	before := len(p.Defaults)
	if r.admissionSetsRequests(ctx, p) {
		const message = "etcd gets its requests from a LimitRange or an admission policy, instead of Quorate's default requests."
		r.Out.SetCondition(v1alpha1.ConditionRequestsOmitted, true, v1alpha1.ReasonSetByAdmission, message)
		r.Out.Inform(v1alpha1.EventDefaultOmitted, message)
		if p.Defaults = desired.Defaults(s); len(p.Defaults) == 0 {
			return true
		}
	}
	harmful, err := r.Successors.HarmfulDefaults(ctx, p)
	if err != nil { // A default that does harm gets the pods into trouble, and so leads to another review.
		r.Out.Log.Info("cannot check the pods' default priority and requests", "why", err.Error())
	}
	for _, d := range p.Defaults {
		if cause := harmful[d]; cause != nil {
			message := omissionMessage(d, cause)
			r.Out.SetCondition(d.Condition(), true, v1alpha1.ReasonPodCannotStart, message)
			r.Out.Warn(v1alpha1.EventDefaultOmitted, message)
		}
	}
	return len(desired.Defaults(s)) < before
}

// admissionSetsRequests asks when the pods are about to get the default requests, and in later reviews until it has an answer.
func (r *Reconciler) admissionSetsRequests(ctx context.Context, p render.Params) bool {
	m := &r.Memory.reviews
	m.mustAskAdmission = slices.Contains(p.Defaults, render.DefaultRequests) && (m.mustAskAdmission || isNew(r.State, render.DefaultRequests))
	if !m.mustAskAdmission {
		return false
	}
	sets, err := r.Successors.SetsRequests(ctx, p)
	m.mustAskAdmission = err != nil
	return sets
}

func omissionMessage(d render.Default, cause error) string {
	what, remedy := "requests", "set the requests for CPU and memory in spec.pod.resources"
	if d == render.DefaultPriority {
		what, remedy = "priority", "set spec.pod.priorityClassName to "+render.PriorityClass+" or to another class"
	}
	return fmt.Sprintf("The members do not get the default %s, so other pods can displace them more easily. "+
		"The cause was: %s Once that is fixed, %s.",
		what, diagnose.WithPeriod(conditions.Cut(conditions.OneLine(cause), maxCause)), remedy)
}
