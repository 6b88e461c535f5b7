package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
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
	if lost := diagnose.LostVolumes(r.State); lost.Cause != "" && c.Status != metav1.ConditionTrue {
		p.ID, p.Cause, p.Detail = lost.ID, lost.Cause, diagnose.Sentences(p.Cause, p.Detail)
	}
	if p = conditions.WithMessage(remedy.AddTo(p)); c.Reason == v1alpha1.ReasonNoQuorum &&
		(isStarting(r.State, p) || diagnose.IsDecommissioned(r.State)) {
		p.Severity = v1alpha1.SeverityInfo
	}
	p.ID = cmp.Or(p.ID, c.Reason)
	isOutage := r.State.View == nil && (c.Reason == v1alpha1.ReasonNoQuorum || c.Reason == v1alpha1.ReasonNamesUnanswered)
	for i, f := range r.Out.Failures {
		// An earlier step has described the same outage before the volumes were read, and so without the remedy.
		if isOutage && (f.ID == v1alpha1.ReasonNoQuorum || f.ID == v1alpha1.ReasonMembersAbandoned) {
			r.Out.Failures[i] = p
			r.Out.Failures[i].Code = f.Code
		}
	}
	c.Message = r.Out.Report(c.Type, c.Status, c.Reason, p)
	switch {
	case c.Status == metav1.ConditionTrue && !hadQuorum:
		r.Out.Inform(v1alpha1.EventQuorate, c.Message)
	case c.Status == metav1.ConditionFalse && hadQuorum && c.Reason == v1alpha1.ReasonNoQuorum:
		r.Out.Warn(v1alpha1.EventQuorumLost, c.Message)
	}
}

// isStarting reports whether the members lack a quorum only because they are new, or have just left hibernation.
func isStarting(s *state.Observed, outage v1alpha1.Problem) bool {
	before := s.Condition(v1alpha1.ConditionQuorate)
	switch {
	case len(outage.Steps) > 0, outage.ID != "" && outage.ID != v1alpha1.ReasonNoQuorum, s.PodCreationFailure != "":
		return false
	case !s.HasFormed():
		return true
	case before == nil:
		return false
	}
	wasStarting := conditions.ProblemOf(s.Etcd.Status.Problems, *before).Severity == v1alpha1.SeverityInfo
	return before.Reason == v1alpha1.ReasonHibernated || wasStarting && s.Clock.Since(before.LastTransitionTime.Time) < diagnose.StartTimeout
}

func (r *Reconciler) setReady() {
	if reason, p := whyNotReady(r.State, r.Out); reason != "" {
		// Any alarm stops all writes, also if another cause is reported. The one that a restore raises is not among Alarms.
		if view := r.State.View; view != nil && len(view.Alarms) > 0 {
			p.Severity = v1alpha1.SeverityCritical
		}
		r.Out.Report(v1alpha1.ConditionReady, metav1.ConditionFalse, reason, p)
		return
	}
	text := fmt.Sprintf("The cluster has %s. %s", diagnose.Count(r.State.Replicas(), "healthy voter"), diagnose.MismatchedVolumes(r.State, r.Out.ExpansionErrors))
	r.Out.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonAsAsked, strings.TrimSpace(text))
}

// whyNotReady returns the most important difference from the spec, or an empty reason if there is none.
func whyNotReady(s *state.Observed, out *state.Outcome) (reason string, _ v1alpha1.Problem) {
	n, lost, plain := s.Replicas(), diagnose.LostVolumes(s), conditions.Plain
	switch {
	case out.ChangesHeld && out.Wait.Reason != "" && (len(out.Failures) == 0 || n == 0):
		return out.Wait.Reason, out.Wait.Problem
	case lost.Cause != "":
		return v1alpha1.ReasonVolumesLost, lost
	case s.IsPaused() && n != s.SetReplicas():
		return v1alpha1.ReasonPaused, plain(fmt.Sprintf("The Etcd has %d of %d replicas. %s", s.SetReplicas(), n, pausedMessage))
	case n == 0:
		return v1alpha1.ReasonHibernated, plain("The Etcd is hibernated: spec.replicas is 0. Its PVCs and its membership are kept.")
	case diagnose.IsDecommissioned(s):
		return v1alpha1.ReasonDecommissioned, plain("All members of this Etcd have been removed from the cluster, " +
			"which continues with other members. Delete this Etcd when you no longer need its volumes.")
	case len(out.Failures) > 0:
		p := diagnose.WithStuckPods(s, firstFailure(out))
		if !s.IsTrue(v1alpha1.ConditionQuorate) {
			p = diagnose.FindQuorumRemedy(s).AddTo(p)
		}
		return v1alpha1.ReasonBlocked, conditions.WithMessage(p)
	case s.View == nil:
		return v1alpha1.ReasonNoQuorum, conditions.ProblemOf(out.Problems, *s.Condition(v1alpha1.ConditionQuorate))
	}
	switch unhealthy, alarms, leftover := diagnose.Unhealthy(s), diagnose.Alarms(s), s.OwnMembers(n); {
	case unhealthy.Cause != "":
		if len(unhealthy.Steps) == 0 && s.IsScalingOut() && !slices.ContainsFunc(s.View.Members, isUnhealthyVoter) {
			unhealthy.Severity = v1alpha1.SeverityInfo // The progress deadline limits the wait for the new members.
		}
		return v1alpha1.ReasonMemberUnhealthy, unhealthy
	case alarms != "":
		return v1alpha1.ReasonAlarmRaised, plain(alarms)
	case len(leftover) > 0:
		p := plain(fmt.Sprintf("The cluster still has %s beyond spec.replicas (%d), starting with %s.",
			diagnose.Count(len(leftover), "member"), n, leftover[0].Label()))
		if out.Status.ScaleOperation != nil {
			p.Severity = v1alpha1.SeverityInfo
		}
		return v1alpha1.ReasonLeftoverMembers, p
	case out.RestartBlocked:
		return out.Wait.Reason, out.Wait.Problem
	case out.Rolling && out.Activity.Message != "":
		return v1alpha1.ReasonRollingOut, out.Activity.Problem
	case out.Rolling:
		return v1alpha1.ReasonRollingOut, plain("A rolling update is in progress.")
	case out.Status.ScaleOperation != nil:
		return string(out.Status.ScaleOperation.Type), plain(diagnose.ScaleOperation(s))
	case len(s.Pods) > 0 && !s.HasReadyPod():
		// The controller reaches the members by their own names, before any client can.
		return v1alpha1.ReasonNoReadyPod,
			plain(diagnose.Sentences("No pod is ready, so Service "+s.Names.ClientService()+" has no endpoints", diagnose.ProbeFailure(s)))
	case s.View.VersionUndecided, out.Status.ClusterVersion == "":
		// Clients such as Patroni choose their API once, by the cluster version.
		return v1alpha1.ReasonVersionUndecided, diagnose.UndecidedVersion(s)
	}
	return "", v1alpha1.Problem{}
}

func isUnhealthyVoter(m guard.Member) bool { return !m.Learner && !m.Healthy }

// setProgress sets Reconciling for work that continues by itself, and Stalled for work that needs a person. awaited is the problem
// that status.lastOperation describes.
func (r *Reconciler) setProgress(awaited v1alpha1.Problem) {
	s, out := r.State, r.Out
	only := func(set, remove, reason string, p v1alpha1.Problem) {
		out.RemoveConditions(remove)
		out.Report(set, metav1.ConditionTrue, reason, p)
	}
	switch lost := diagnose.LostVolumes(s); {
	case out.Wait.Reason == v1alpha1.ReasonHeldByRestore, out.Wait.Reason == v1alpha1.ReasonDeadlineExceeded:
		only(v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling, out.Wait.Reason, out.Wait.Problem)
	case out.Wait.Reason != "":
		only(v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled, out.Wait.Reason, out.Wait.Problem)
	case lost.Cause != "":
		only(v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling, v1alpha1.ReasonVolumesLost, lost)
	case out.Status.ScaleOperation == nil || s.Replicas() == 0 || s.IsPaused():
		out.RemoveConditions(v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled)
	default:
		r.setScaleProgress(awaited)
	}
}

// setScaleProgress uses the transition time of Reconciling as the time of the last progress. A changed
// message resets that time, and with it the progress deadline.
func (r *Reconciler) setScaleProgress(awaited v1alpha1.Problem) {
	s, out := r.State, r.Out
	progress := v1alpha1.Problem{ID: string(out.Status.ScaleOperation.Type), Cause: progressMessage(s)}
	if before := s.Condition(v1alpha1.ConditionReconciling); before == nil || before.Message != progress.Cause {
		out.RemoveConditions(v1alpha1.ConditionReconciling)
	}
	out.Report(v1alpha1.ConditionReconciling, metav1.ConditionTrue, v1alpha1.ReasonInProgress, progress)
	waited := s.Clock.Since(s.Condition(v1alpha1.ConditionReconciling).LastTransitionTime.Time)
	out.Metrics.ObserveWait(s.Etcd, waited)
	switch unschedulable := diagnose.UnschedulableScaleOut(s); {
	case waited >= s.ProgressDeadline():
		cause := fmt.Sprintf("No progress for %s", s.ProgressDeadline())
		awaited.Message = conditions.Quote(cause, cmp.Or(out.Status.LastOperation.Description, diagnose.ScaleOperation(s))).Message
		awaited.Cause, awaited.Severity = conditions.Quote(cause, awaited.Cause).Message, v1alpha1.SeverityWarning
		out.Report(v1alpha1.ConditionStalled, metav1.ConditionTrue, v1alpha1.ReasonDeadlineExceeded, awaited)
	case unschedulable.Cause != "":
		// These problems are about the same pods.
		if ready := conditions.ProblemOf(out.Problems, *s.Condition(v1alpha1.ConditionReady)); ready.ID == v1alpha1.ReasonMemberUnhealthy ||
			ready.ID == v1alpha1.ReasonNoQuorum {
			unschedulable.ID = ready.ID
		}
		out.Report(v1alpha1.ConditionStalled, metav1.ConditionTrue, v1alpha1.ReasonUnschedulable, unschedulable)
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
