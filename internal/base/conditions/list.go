package conditions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// summaries are the conditions that sum up an object, the most telling first. Several of them may report one problem, which their
// reason identifies. Any other condition is about one problem, which its type identifies.
var summaries = []string{
	v1alpha1.ConditionQuorate, v1alpha1.ConditionReady, v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling,
	v1alpha1.ConditionRemoval, v1alpha1.ConditionRecording, v1alpha1.ConditionRestoreReady, v1alpha1.ConditionProtected,
}

// workReasons are the reasons of the conditions that are False because of requested work.
var workReasons = []string{
	v1alpha1.ReasonPreparing, v1alpha1.ReasonTakingSnapshot, v1alpha1.ReasonRollingOut, v1alpha1.ReasonJoining, v1alpha1.ReasonNoSnapshot,
	v1alpha1.ReasonScalingIn, v1alpha1.ReasonScalingOut, v1alpha1.ReasonBootstrapMembersRemoval,
}

// SeverityOf is empty for a condition that reports no problem. It lists those, so that a new condition is a warning.
func SeverityOf(c metav1.Condition) v1alpha1.ProblemSeverity {
	switch {
	case c.Type == v1alpha1.ConditionStalled, c.Type == v1alpha1.ConditionReconciling:
		if c.Status == metav1.ConditionFalse {
			return ""
		} else if c.Type == v1alpha1.ConditionReconciling {
			return v1alpha1.SeverityInfo
		}
	case c.Type == v1alpha1.ConditionScaleOperationInProgress, strings.HasPrefix(c.Type, v1alpha1.ConditionStaleWipeSentPrefix),
		c.Type == v1alpha1.ConditionClusterShared && c.Reason != v1alpha1.ReasonMembersAbandoned,
		c.Type == v1alpha1.ConditionRequestsOmitted && c.Reason == v1alpha1.ReasonSetByAdmission:
		return ""
	case !slices.Contains(summaries, c.Type) && c.Type != v1alpha1.ConditionBootstrappedWithExistingCluster:
	case c.Status == metav1.ConditionTrue,
		c.Reason == v1alpha1.ReasonHibernated, c.Reason == v1alpha1.ReasonDecommissioned, c.Reason == v1alpha1.ReasonNotApproved:
		return ""
	case slices.Contains(workReasons, c.Reason), c.Type == v1alpha1.ConditionRecording && c.Reason == v1alpha1.ReasonRestoreInProgress:
		return v1alpha1.SeverityInfo
	case c.Type == v1alpha1.ConditionQuorate && c.Status == metav1.ConditionFalse:
		return v1alpha1.SeverityCritical
	}
	return v1alpha1.SeverityWarning
}

// CompareSeverities orders severities, the worst first.
func CompareSeverities(a, b v1alpha1.ProblemSeverity) int {
	order := []v1alpha1.ProblemSeverity{v1alpha1.SeverityCritical, v1alpha1.SeverityWarning, v1alpha1.SeverityInfo}
	return cmp.Compare(slices.Index(order, a), slices.Index(order, b))
}

// entryOf returns a copy of the known entry that a part of the status reports, or else that part's message without parts. An entry
// with another message is out of date. A stored entry may not say what reports it.
func entryOf(known []v1alpha1.Problem, message string, isReported func(v1alpha1.Problem) bool) v1alpha1.Problem {
	for _, p := range known {
		isAnonymous := len(p.Conditions) == 0 && p.Code == "" && !p.LastOperation
		if (isAnonymous || isReported(p)) && p.Message == message {
			p.Steps, p.Conditions, p.Code, p.LastOperation = slices.Clone(p.Steps), nil, "", false
			return p
		}
	}
	return v1alpha1.Problem{Message: message, Cause: message}
}

// ProblemOf returns the problem of a condition. known is usually status.problems.
func ProblemOf(known []v1alpha1.Problem, c metav1.Condition) v1alpha1.Problem {
	p := entryOf(known, c.Message, func(p v1alpha1.Problem) bool { return slices.Contains(p.Conditions, c.Type) })
	if slices.Contains(summaries, c.Type) {
		p.ID = cmp.Or(p.ID, c.Reason)
	}
	p.ID, p.Severity, p.Conditions = cmp.Or(p.ID, c.Type), cmp.Or(p.Severity, SeverityOf(c)), []string{c.Type}
	return p
}

// ErrorProblems returns the problem of each entry of an Etcd's status.lastErrors.
func ErrorProblems(known []v1alpha1.Problem, all []v1alpha1.LastError) (out []v1alpha1.Problem) {
	count := map[v1alpha1.ErrorCode]int{}
	for _, e := range all {
		p := entryOf(known, e.Description, func(p v1alpha1.Problem) bool { return p.Code == e.Code })
		if count[e.Code]++; p.ID == "" {
			if p.ID = string(e.Code); count[e.Code] > 1 { // Three certificates may have expired.
				p.ID += fmt.Sprint("/", count[e.Code])
			}
		}
		p.Code, p.Severity = e.Code, cmp.Or(p.Severity, v1alpha1.SeverityWarning)
		out = append(out, p)
	}
	return out
}

// Problems lists all that a status reports. The parts come from the known problems. etcd is nil for the status of any other kind.
// A controller stores this list as status.problems, and a reader calls Problems again, because a stored list may be incomplete.
func Problems(known []v1alpha1.Problem, all []metav1.Condition, etcd *v1alpha1.EtcdStatus) (listed []v1alpha1.Problem) {
	add := func(p v1alpha1.Problem) {
		i := slices.IndexFunc(listed, func(earlier v1alpha1.Problem) bool {
			return earlier.ID == p.ID && earlier.Message == p.Message && (earlier.Code == "" || p.Code == "")
		})
		if i < 0 {
			listed = append(listed, p)
			return
		}
		same := &listed[i]
		same.Conditions, same.Code = append(same.Conditions, p.Conditions...), cmp.Or(same.Code, p.Code)
		same.LastOperation = same.LastOperation || p.LastOperation
		same.Severity = slices.MinFunc([]v1alpha1.ProblemSeverity{same.Severity, p.Severity}, CompareSeverities)
	}
	var failures []v1alpha1.Problem
	if etcd != nil {
		failures = ErrorProblems(known, etcd.LastErrors)
	}
	// A stored status may have no IDs. Its first error is then that of the reason Blocked, and usually that of an outage.
	isGuessed := len(failures) > 0 && !slices.ContainsFunc(known, func(p v1alpha1.Problem) bool { return p.ID != "" })
	if isGuessed && failures[0].Code == v1alpha1.ErrListMembers && meta.IsStatusConditionFalse(all, v1alpha1.ConditionQuorate) {
		failures[0].ID = v1alpha1.ReasonNoQuorum
	}
	rank := func(c metav1.Condition) uint { return uint(slices.Index(summaries, c.Type)) } // The others wrap around to the end.
	for _, c := range slices.SortedStableFunc(slices.Values(all), func(a, b metav1.Condition) int { return cmp.Compare(rank(a), rank(b)) }) {
		p := ProblemOf(known, c)
		if isGuessed && c.Type == v1alpha1.ConditionReady && c.Reason == v1alpha1.ReasonBlocked {
			p.ID = failures[0].ID
		}
		if SeverityOf(c) != "" {
			add(p)
		}
	}
	for _, p := range failures {
		add(p)
	}
	if message := activityOf(etcd); message != "" {
		p := entryOf(known, message, func(p v1alpha1.Problem) bool { return p.LastOperation })
		p.ID, p.Severity, p.LastOperation = cmp.Or(p.ID, v1alpha1.ReasonInProgress), cmp.Or(p.Severity, v1alpha1.SeverityInfo), true
		add(p)
	}
	return listed
}

// activityOf returns the message about the work in progress. After an error, the description is that of the error.
func activityOf(etcd *v1alpha1.EtcdStatus) string {
	switch {
	case etcd == nil || etcd.LastOperation == nil || etcd.LastOperation.State == v1alpha1.StateSucceeded:
		return ""
	case etcd.LastOperation.State == v1alpha1.StateError:
		return etcd.LastOperation.Activity
	}
	return etcd.LastOperation.Description
}
