package status

import (
	"cmp"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const pausedMessage = "spec.paused is true, so Quorate applies no changes and repairs no members."

func (r *Reconciler) setPaused() {
	if r.State.IsPaused() {
		r.Out.SetCondition(v1alpha1.ConditionPaused, true, v1alpha1.ReasonPaused, pausedMessage)
	} else {
		r.Out.RemoveConditions(v1alpha1.ConditionPaused)
	}
}

// setQuorate sets the Quorate condition, and sends an event when the quorum is gained or lost.
func (r *Reconciler) setQuorate() {
	before := r.State.Condition(v1alpha1.ConditionQuorate)
	hadQuorum := before != nil && before.Status != metav1.ConditionFalse // Unknown is not a loss.
	var remedy diagnose.QuorumRemedy
	if diagnose.Quorum(r.State, hadQuorum).Status != metav1.ConditionTrue {
		remedy = diagnose.FindQuorumRemedy(r.State)
	}
	r.Out.Status.RecoveryCommand = remedy.Command() // The diagnosis omits its general advice if there is a command.
	c := diagnose.Quorum(r.State, hadQuorum)
	p := c.Problem
	if lost := diagnose.LostVolumes(r.State).Cause; lost != "" && c.Status != metav1.ConditionTrue {
		p.Cause, p.Detail = lost, diagnose.Sentences(p.Cause, p.Detail)
	}
	c.Message = r.Out.Explain(remedy.AddTo(p))
	for i, f := range r.Out.Failures {
		// An earlier step has described the same outage before the volumes were read, and so without the remedy.
		if conditions.FindProblem(r.Out.Problems, f.Text).Cause == c.Problem.Cause {
			r.Out.Failures[i].Text = c.Message
		}
	}
	r.Out.SetConditionStatus(c.Type, c.Status, c.Reason, c.Message)
	switch {
	case c.Status == metav1.ConditionTrue && !hadQuorum:
		r.Out.Inform(v1alpha1.EventQuorate, c.Message)
	case c.Status == metav1.ConditionFalse && hadQuorum && c.Reason == v1alpha1.ReasonNoQuorum:
		r.Out.Warn(v1alpha1.EventQuorumLost, c.Message)
	}
}

func (r *Reconciler) setReady() {
	if reason, message := whyNotReady(r.State, r.Out); reason != "" {
		r.Out.SetCondition(v1alpha1.ConditionReady, false, reason, message)
		return
	}
	text := fmt.Sprintf("The cluster has %s. %s", diagnose.Count(r.State.Replicas(), "healthy voter"), diagnose.MismatchedVolumes(r.State, r.Out.ExpansionErrors))
	r.Out.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonAsAsked, strings.TrimSpace(text))
}

// whyNotReady returns the most important difference from the spec, or an empty reason if there is none.
func whyNotReady(s *state.Observed, out *state.Outcome) (reason, message string) {
	n, lost := s.Replicas(), diagnose.LostVolumes(s)
	switch {
	case out.ChangesHeld && out.Wait.Reason != "" && (len(out.Failures) == 0 || n == 0):
		return out.Wait.Reason, out.Wait.Text
	case lost.Cause != "":
		return v1alpha1.ReasonVolumesLost, out.Explain(lost)
	case s.IsPaused() && n != s.SetReplicas():
		return v1alpha1.ReasonPaused, fmt.Sprintf("The Etcd has %d of %d replicas. %s", s.SetReplicas(), n, pausedMessage)
	case n == 0:
		return v1alpha1.ReasonHibernated, "The Etcd is hibernated: spec.replicas is 0. Its PVCs and its membership are kept."
	case diagnose.IsDecommissioned(s):
		return v1alpha1.ReasonDecommissioned, "All members of this Etcd have been removed from the cluster, " +
			"which continues with other members. Delete this Etcd when you no longer need its volumes."
	case len(out.Failures) > 0:
		p := diagnose.WithStuckPods(s, conditions.FindProblem(out.Problems, out.Failures[0].Text))
		if !s.IsTrue(v1alpha1.ConditionQuorate) {
			p = diagnose.FindQuorumRemedy(s).AddTo(p)
		}
		return v1alpha1.ReasonBlocked, out.Explain(p)
	case s.View == nil:
		return v1alpha1.ReasonNoQuorum, s.Condition(v1alpha1.ConditionQuorate).Message
	}
	switch unhealthy, alarms, leftover := diagnose.Unhealthy(s), diagnose.Alarms(s), s.OwnMembers(n); {
	case unhealthy.Cause != "":
		return v1alpha1.ReasonMemberUnhealthy, out.Explain(unhealthy)
	case alarms != "":
		return v1alpha1.ReasonAlarmRaised, alarms
	case len(leftover) > 0:
		return v1alpha1.ReasonLeftoverMembers, fmt.Sprintf("The cluster still has %s beyond spec.replicas (%d), starting with %s.",
			diagnose.Count(len(leftover), "member"), n, leftover[0].Label())
	case out.RestartBlocked:
		return out.Wait.Reason, out.Wait.Text
	case out.Rolling:
		return v1alpha1.ReasonRollingOut, cmp.Or(out.Activity.Text, "A rolling update is in progress.")
	case out.Status.ScaleOperation != nil:
		return string(out.Status.ScaleOperation.Type), diagnose.ScaleOperation(s)
	case len(s.Pods) > 0 && !s.HasReadyPod():
		// The controller reaches the members by their own names, before any client can.
		return v1alpha1.ReasonNoReadyPod, diagnose.Sentences("No pod is ready, so Service "+s.Names.ClientService()+" has no endpoints", diagnose.ProbeFailure(s))
	}
	return "", ""
}

// setProgress sets Reconciling for work that continues by itself, and Stalled for work that needs a person.
func (r *Reconciler) setProgress() {
	s, out := r.State, r.Out
	only := func(set, remove, reason, message string) {
		out.RemoveConditions(remove)
		out.SetCondition(set, true, reason, message)
	}
	switch lost := diagnose.LostVolumes(s); {
	case out.Wait.Reason == v1alpha1.ReasonHeldByRestore, out.Wait.Reason == v1alpha1.ReasonDeadlineExceeded:
		only(v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling, out.Wait.Reason, out.Wait.Text)
	case out.Wait.Reason != "":
		only(v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled, out.Wait.Reason, out.Wait.Text)
	case lost.Cause != "":
		only(v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling, v1alpha1.ReasonVolumesLost, out.Explain(lost))
	case out.Status.ScaleOperation == nil || s.Replicas() == 0 || s.IsPaused():
		out.RemoveConditions(v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled)
	default:
		r.setScaleProgress()
	}
}

// setScaleProgress uses the transition time of Reconciling as the time of the last progress. A changed
// message resets that time, and with it the progress deadline.
func (r *Reconciler) setScaleProgress() {
	s, out := r.State, r.Out
	message, unschedulable := progressMessage(s), diagnose.UnschedulableScaleOut(s)
	if before := s.Condition(v1alpha1.ConditionReconciling); before == nil || before.Message != message {
		out.RemoveConditions(v1alpha1.ConditionReconciling)
	}
	out.SetCondition(v1alpha1.ConditionReconciling, true, v1alpha1.ReasonInProgress, message)
	waited := s.Clock.Since(s.Condition(v1alpha1.ConditionReconciling).LastTransitionTime.Time)
	out.Metrics.ObserveWait(s.Etcd, waited)
	switch {
	case waited >= s.ProgressDeadline():
		wait := cmp.Or(out.Status.LastOperation.Description, diagnose.ScaleOperation(s))
		message = out.ExplainWith(fmt.Sprintf("No progress for %s", s.ProgressDeadline()), wait)
		out.SetCondition(v1alpha1.ConditionStalled, true, v1alpha1.ReasonDeadlineExceeded, message)
	case unschedulable.Cause != "":
		out.SetCondition(v1alpha1.ConditionStalled, true, v1alpha1.ReasonUnschedulable, out.Explain(unschedulable))
	default:
		out.RemoveConditions(v1alpha1.ConditionStalled)
	}
}

// progressMessage changes with each step of a scale operation.
func progressMessage(s *state.Observed) string {
	voters, learners := 0, 0
	for _, m := range s.Etcd.Status.Members {
		if m.Role == v1alpha1.RoleLearner {
			learners++
		} else if m.Started {
			voters++
		}
	}
	return fmt.Sprintf("%s Voters: %d, learners: %d, replicas: %d.", diagnose.ScaleOperation(s), voters, learners, s.Etcd.Status.Replicas)
}
