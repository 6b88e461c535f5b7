package status

import (
	"cmp"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// setQuorate sets the Quorate condition, and sends an event when the quorum is gained or lost.
func (r *Reconciler) setQuorate() {
	before := r.State.Condition(v1alpha1.ConditionQuorate)
	hadQuorum := before != nil && before.Status != metav1.ConditionFalse // Unknown is not a loss.
	c := diagnose.Quorum(r.State, hadQuorum)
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
	text := fmt.Sprintf("%d members are healthy voters. %s", r.State.Replicas(), diagnose.MismatchedVolumes(r.State, r.Out.ExpansionErrors))
	r.Out.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonAsAsked, strings.TrimSpace(text))
}

// whyNotReady returns the most important difference from the spec, or an empty reason if there is none.
func whyNotReady(s *state.Observed, out *state.Outcome) (reason, message string) {
	n, lost := s.Replicas(), diagnose.LostVolumes(s)
	switch {
	case out.ChangesHeld && out.Wait.Text != "" && (len(out.Failures) == 0 || n == 0):
		return out.Wait.Reason, out.Wait.Text
	case lost != "":
		return v1alpha1.ReasonVolumesLost, lost
	case n == 0:
		return v1alpha1.ReasonHibernated, "spec.replicas is 0: nothing runs, volumes and membership are kept."
	case diagnose.IsDecommissioned(s):
		return v1alpha1.ReasonDecommissioned, "Every member of this Etcd was removed from its cluster, which lives on in other members. This Etcd rests; delete it when its volumes are not needed any more."
	case len(out.Failures) > 0:
		return v1alpha1.ReasonBlocked, withStuckPods(s, out.Failures[0].Text)
	case s.View == nil:
		return v1alpha1.ReasonNoQuorum, s.Condition(v1alpha1.ConditionQuorate).Message
	}
	switch unhealthy, alarms, leftover := diagnose.UnhealthyMembers(s), diagnose.Alarms(s), s.OwnMembers(n); {
	case len(unhealthy) > 0:
		return v1alpha1.ReasonMemberUnhealthy, strings.Join(unhealthy, "; ") + "."
	case alarms != "":
		return v1alpha1.ReasonAlarmRaised, alarms
	case len(leftover) > 0:
		return v1alpha1.ReasonLeftoverMembers, fmt.Sprintf("%d own members beyond %d are still listed, %s the first.", len(leftover), n, leftover[0].Label())
	case out.Rolling:
		return v1alpha1.ReasonRollingOut, cmp.Or(out.Activity, "A changed template is rolled out.")
	case out.Status.ScaleOperation != nil:
		return string(out.Status.ScaleOperation.Type), diagnose.ScaleOperation(s)
	}
	return "", ""
}

// withStuckPods adds the pods that need a person's help to a failure that does not mention them. The
// failure may be waiting for their members.
func withStuckPods(s *state.Observed, failure string) string {
	problems, remedies := diagnose.Problems(s)
	if len(remedies) == 0 || strings.Contains(failure, problems[0]) {
		return failure
	}
	return failure + "; " + diagnose.WithRemedies(strings.Join(problems, "; "), remedies) + "."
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
	case out.Wait.Text != "":
		only(v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled, out.Wait.Reason, out.Wait.Text)
	case lost != "":
		only(v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling, v1alpha1.ReasonVolumesLost, lost)
	case out.Status.ScaleOperation == nil || s.Replicas() == 0:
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
		out.SetCondition(v1alpha1.ConditionStalled, true, v1alpha1.ReasonDeadlineExceeded,
			fmt.Sprintf("No progress for %s: %s", s.ProgressDeadline(), cmp.Or(out.Status.LastOperation.Description, diagnose.ScaleOperation(s))))
	case unschedulable != "":
		out.SetCondition(v1alpha1.ConditionStalled, true, v1alpha1.ReasonUnschedulable, unschedulable)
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
	return fmt.Sprintf("%s %d voters, %d learners, %d replicas.", diagnose.ScaleOperation(s), voters, learners, s.Etcd.Status.Replicas)
}
