// Package status turns the observed state and the outcome of a reconcile into the Etcd's members,
// conditions, lastErrors and lastOperation.
package status

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// maxErrors is the most that status.lastErrors can hold.
	maxErrors = 10
	// observedInterval is how often the time of a lasting error is updated.
	observedInterval = time.Minute
	// confirmInterval is how often status.membersCheckedAt is updated at most. Admission believes it for a minute.
	confirmInterval = 10 * time.Second
)

// Reconciler has the status steps for one reconcile.
type Reconciler struct {
	State *state.Observed
	Out   *state.Outcome
	// RunID identifies this reconcile in status.lastOperation and in the log.
	RunID string
}

// Begin sets the type of status.lastOperation. It is stored with the first thing that a later step writes.
func (r *Reconciler) Begin(context.Context) error {
	status := r.Out.Status
	if status.LastOperation == nil {
		status.LastOperation = &v1alpha1.LastOperation{State: v1alpha1.StateProcessing, RunID: r.RunID, LastUpdateTime: r.State.Now()}
	}
	switch {
	case !r.State.Etcd.DeletionTimestamp.IsZero():
		status.LastOperation.Type = v1alpha1.OperationDelete
	case !r.State.HasFormed():
		status.LastOperation.Type = v1alpha1.OperationCreate
	default:
		status.LastOperation.Type = v1alpha1.OperationReconcile
	}
	return nil
}

// Update sets the status in memory.
func (r *Reconciler) Update(context.Context) error {
	s, status := r.State, r.Out.Status
	status.ObservedGeneration, status.Replicas = s.Etcd.Generation, int32(s.SetReplicas())
	status.Selector = metav1.FormatLabelSelector(s.Names.Selector())
	deleted := membersWithDeletedVolumes(s) // The answer may come from the previous status.members.
	if s.View != nil {
		status.Members = etcdclient.Continued(etcdclient.StatusOf(s.View.Members, state.MaxMembers), status.Members, s.Now())
		status.ForeignMembers = state.ListedForeignMembers(s)
	} else if s.Replicas() > 0 {
		status.Members = etcdclient.Unheard(status.Members, s.Now())
	}
	for i, m := range status.Members {
		status.Members[i].VolumeDeleted = slices.Contains(deleted, m.ID)
	}
	r.setMembersCheckedAt()
	r.setPaused()
	r.setQuorate()
	r.setReady()
	r.setMemberDisrupted()
	r.setVotersAtRisk()
	r.setLastErrors()
	r.setProgress(r.setLastOperation())
	r.Out.ListProblems()
	r.Out.Metrics.ObserveMembers(s.Etcd, s.View)
	r.Out.Metrics.ObserveStatus(s.Etcd)
	return nil
}

// setMembersCheckedAt leaves the field unset while the pods agree with etcd, so that an idle Etcd causes no writes.
func (r *Reconciler) setMembersCheckedAt() {
	s, checkedAt := r.State, &r.Out.Status.MembersCheckedAt
	if !slices.ContainsFunc(s.Pods, func(pod corev1.Pod) bool { return s.IsHealthyButUnready(&pod) }) {
		*checkedAt = metav1.Time{}
		return
	}
	if s.Clock.Since(checkedAt.Time).Abs() >= confirmInterval {
		*checkedAt = s.Now()
	}
	r.Out.AgainWithin(confirmInterval)
}

func membersWithDeletedVolumes(s *state.Observed) (ids []v1alpha1.HexID) {
	for i := range render.MaxOrdinals {
		if s.HasDeletedVolume(i) {
			ids = append(ids, s.MemberID(i))
		}
	}
	return ids
}

// setLastErrors replaces status.lastErrors with the failures of this reconcile, and sends an event for
// each one that is new or resolved.
func (r *Reconciler) setLastErrors() {
	before := r.Out.Status.LastErrors
	var after []v1alpha1.LastError
	for _, f := range r.Out.Failures[:min(len(r.Out.Failures), maxErrors)] {
		next := v1alpha1.LastError{Code: f.Code, Description: f.Message, ObservedAt: r.State.Now()}
		if !slices.ContainsFunc(before, func(e v1alpha1.LastError) bool { return e.Code == f.Code }) {
			r.Out.Warn(v1alpha1.EventBlocked, string(f.Code)+": "+f.Message)
		}
		// Several failures may have one code, such as those of three expired certificates.
		for _, e := range before {
			if e.Code == next.Code && e.Description == next.Description && r.State.Clock.Since(e.ObservedAt.Time) < observedInterval {
				next.ObservedAt = e.ObservedAt
			}
		}
		after = append(after, next)
	}
	for _, e := range before {
		if !slices.ContainsFunc(after, func(a v1alpha1.LastError) bool { return a.Code == e.Code }) {
			r.Out.Inform(v1alpha1.EventUnblocked, string(e.Code)+" is resolved.")
		}
	}
	r.Out.Status.LastErrors, r.Out.Problems = after, slices.Concat(r.Out.Failures, r.Out.Problems)
}

// setLastOperation returns the problem that its description is about.
func (r *Reconciler) setLastOperation() (subject v1alpha1.Problem) {
	s, out := r.State, r.Out
	result := v1alpha1.StateSucceeded
	var text, activity string
	work := out.Activity.Problem
	switch ready := s.Condition(v1alpha1.ConditionReady); {
	case len(out.Failures) > 0:
		subject = firstFailure(out)
		result, text, activity = v1alpha1.StateError, subject.Message, work.Message
		// The activity may be the cause of the failure. Nothing may follow a command, because it would be pasted too.
		if steps := subject.Steps; activity != "" && (len(steps) == 0 || steps[len(steps)-1].Command == "") {
			text = diagnose.WithPeriod(text) + " " + activity
		}
	case out.Activity.InProgress, out.Status.ScaleOperation != nil && s.Replicas() > 0,
		ready.Status != metav1.ConditionTrue && ready.Reason != v1alpha1.ReasonHibernated && ready.Reason != v1alpha1.ReasonDecommissioned:
		if work.Message == "" {
			work = conditions.ProblemOf(out.Problems, *ready)
		}
		result, text, subject = v1alpha1.StateRequeue, work.Message, work
		out.AgainWithin(state.RequeueWaiting)
	case ready.Status != metav1.ConditionTrue:
		text = ready.Message
	case s.IsPaused():
		text = pausedMessage
	default:
		text = cmp.Or(diagnose.MismatchedVolumes(s, out.ExpansionErrors), "The cluster matches the spec.")
	}
	text = conditions.Cut(conditions.WithoutRPC(text), conditions.MaxMessage)
	if last := out.Status.LastOperation; last.State != result || last.Description != text {
		last.State, last.Description, last.RunID, last.LastUpdateTime = result, text, r.RunID, s.Now()
	}
	out.Status.LastOperation.Activity = activity
	work.Conditions, work.LastOperation = nil, true
	out.Problems = slices.Insert(out.Problems, 0, work)
	return subject
}

// firstFailure returns the failure that the others follow from, with the ID that it has in status.problems.
func firstFailure(out *state.Outcome) v1alpha1.Problem {
	p := out.Failures[0]
	p.ID, p.Code = cmp.Or(p.ID, string(p.Code)), ""
	return p
}
