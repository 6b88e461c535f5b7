package external

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd/login"
)

// failure says why there is no member list.
type failure struct {
	// credentials is why the Secret cannot be used.
	credentials error
	answers     []answer
	// view is set if a pod has given a member list, but the rest of the check has failed.
	view error
}

// finding is the content of a condition.
type finding struct {
	status metav1.ConditionStatus
	reason string
	v1alpha1.Problem
}

func yes(reason, text string) finding {
	return finding{metav1.ConditionTrue, reason, conditions.Plain(text)}
}

// no gives the problem an ID, so that it is listed once, however many conditions have it.
func no(reason string, p v1alpha1.Problem) finding {
	p.ID = cmp.Or(p.ID, reason)
	return finding{metav1.ConditionFalse, reason, p}
}

func (c *check) report(outcome external.Outcome, isRouted bool) {
	c.object.Status.ObservedGeneration = c.object.Generation
	set := func(kind string, f finding) { c.Report(kind, f.status, f.reason, f.Problem) }
	quorate := c.quorum()
	// A short silence changes nothing for admission, and should wake nobody.
	if was := c.Condition(v1alpha1.ConditionQuorate); c.view != nil || was == nil || c.object.Status.MembersCheckedAt.IsZero() {
		c.announce(was, quorate)
		set(v1alpha1.ConditionQuorate, quorate)
	}
	c.reportReplacement()
	protected := c.protection(outcome, isRouted, quorate)
	set(v1alpha1.ConditionProtected, protected)
	set(v1alpha1.ConditionReady, c.readiness(quorate, protected))
	if c.expiry.Cause != "" {
		c.expiry.Risk = "After that time, the gate can only count the ready pods."
	}
	for kind, p := range map[string]v1alpha1.Problem{
		v1alpha1.ConditionMembersUnmatched: c.unmatched(), v1alpha1.ConditionCertificateExpiring: c.expiry,
	} {
		if p.Cause == "" {
			c.RemoveConditions(kind)
		} else {
			c.Report(kind, metav1.ConditionTrue, kind, p)
		}
	}
}

// replacedFor lets whoever has slept through a replacement still find it.
const replacedFor = 24 * time.Hour

func (c *check) reportReplacement() {
	was := c.Condition(v1alpha1.ConditionClusterReplaced)
	if was != nil && (c.replaced != nil || c.reconciler.Clock.Since(was.LastTransitionTime.Time).Abs() > replacedFor) {
		c.RemoveConditions(v1alpha1.ConditionClusterReplaced)
	}
	if c.replaced == nil {
		return
	}
	status := &c.object.Status
	message := c.Report(v1alpha1.ConditionClusterReplaced, metav1.ConditionTrue, v1alpha1.ConditionClusterReplaced, v1alpha1.Problem{
		Cause: fmt.Sprintf("Every pod now answers for cluster %s at revision %d, so Quorate protects that one. Before, it was cluster %s at "+
			"revision %d.", status.ClusterID, status.Revision, c.replaced.id, c.replaced.revision),
		Risk: "Unless the cluster was restored or recreated on purpose, its data was lost. This warning ends after a day.",
	})
	c.Warn(v1alpha1.ConditionClusterReplaced, message)
}

func (c *check) announce(was *metav1.Condition, now finding) {
	switch {
	case was == nil || was.Status == now.status:
	case now.status == metav1.ConditionTrue:
		c.Inform(v1alpha1.EventQuorate, now.Cause)
	case now.reason == v1alpha1.ReasonNoQuorum:
		c.Warn(v1alpha1.EventQuorumLost, now.Cause)
	}
}

// What the gate does without a member list.
const (
	whileBlind    = "The gate counts the ready pods instead of the members, and lets one go at a time. The volumes stay protected."
	withoutQuorum = "Any pod can be restarted, unless it has the last copy of its data. The volumes stay protected."
)

func (c *check) quorum() finding {
	described := c.object.Status.StatefulSet
	unknown := func(reason string, p v1alpha1.Problem) finding {
		p.Risk, p.ID = whileBlind, reason
		return finding{metav1.ConditionUnknown, reason, p}
	}
	switch {
	case c.view != nil:
		count := guard.CountOf(c.view.Members)
		// The member list is linearizable, so it proves a quorum even if the manager reaches fewer voters.
		return yes(v1alpha1.ReasonQuorate, fmt.Sprintf("%d of %d voters are healthy.", count.Healthy, count.Voters))
	case c.set == nil && len(c.pods) == 0:
		f := no(v1alpha1.ReasonStatefulSetUnusable, c.unusable)
		f.status = metav1.ConditionUnknown
		return f
	case described.Replicas == 0 && len(c.pods) == 0:
		return no(v1alpha1.ReasonHibernated, conditions.Plain("The StatefulSet has no replicas."))
	case c.isQuorumLost():
		return no(v1alpha1.ReasonNoQuorum, v1alpha1.Problem{
			Cause: "etcd has no quorum", Detail: c.failure.detail(), Risk: withoutQuorum, Severity: v1alpha1.SeverityCritical,
			Steps: c.checkPods(),
		})
	case c.failure.credentials != nil:
		return unknown(v1alpha1.ReasonCredentialsUnusable,
			v1alpha1.Problem{Cause: "Cannot use the credentials", Detail: conditions.OneLine(c.failure.credentials)})
	case c.failure.count(login.IsDenied) > 0 || login.IsDenied(c.failure.view):
		return unknown(v1alpha1.ReasonCredentialsUnusable, v1alpha1.Problem{
			Cause: "etcd denies access.",
			Steps: conditions.Do("Set spec.credentialsRef to a Secret with the password, or the certificate, of a user with the role root"),
		})
	}
	return unknown(v1alpha1.ReasonMembersUnknown, v1alpha1.Problem{
		Cause: "etcd gives no member list", Detail: c.failure.detail(),
		Steps: conditions.Do("Check that etcd runs, and that no NetworkPolicy keeps the manager from its client port. If etcd uses TLS, " +
			"set spec.caRef to a Secret with ca.crt, and spec.credentialsRef to one with tls.crt and tls.key if etcd requires them"),
	})
}

// isQuorumLost also holds beside voters outside the StatefulSet, if no pod can serve and one reports no leader.
func (c *check) isQuorumLost() bool {
	hasWitness := slices.ContainsFunc(c.object.Status.Pods, func(p v1alpha1.ExternalEtcdPod) bool {
		return p.Answer == v1alpha1.AnswerNoLeader && p.Steady
	})
	mayServe := slices.ContainsFunc(c.cluster.Members, func(m members.Member) bool { return m.MayServe && !m.IsForeign })
	return c.failure.view == nil && (c.cluster.IsQuorumLost || hasWitness && !mayServe)
}

func (f failure) count(is func(error) bool) (n int) {
	for _, a := range f.answers {
		if a.err != nil && is(a.err) {
			n++
		}
	}
	return n
}

// detail quotes only one error, because the pods usually fail alike.
func (f failure) detail() string {
	if f.view != nil {
		return conditions.OneLine(f.view)
	}
	if slices.ContainsFunc(f.answers, answer.hasList) {
		return "only pods with other data answer"
	}
	i := slices.IndexFunc(f.answers, func(a answer) bool { return a.err != nil && !errors.Is(a.err, errNoAddress) })
	if i < 0 {
		return "no pod is running"
	}
	return fmt.Sprintf("%d of %d pods are running, and %s fails with: %s", len(f.answers)-f.count(func(err error) bool {
		return errors.Is(err, errNoAddress)
	}), len(f.answers), f.answers[i].pod.Name, conditions.OneLine(f.answers[i].err))
}

func (c *check) checkPods() []v1alpha1.ProblemStep {
	return conditions.Run("Check the pods and their logs. To list them, run",
		shell.Command("kubectl", "get", "-n", c.object.Namespace, "pods", "-l", c.object.Status.StatefulSet.Selector))
}

var remedies = map[error]string{
	external.ErrOff:      "Install this version with the chart value componentProtection=Deny, which is the default",
	external.ErrExcluded: "Remove it from the chart value componentWebhookExcludedNamespaces",
	external.ErrFull:     "Delete the ExternalEtcds that are no longer needed, or spread them over more namespaces",
}

func (c *check) protection(outcome external.Outcome, isRouted bool, quorate finding) finding {
	switch {
	case c.object.Status.StatefulSet == nil:
		return no(v1alpha1.ReasonStatefulSetUnusable, c.unusable)
	case outcome.Err != nil:
		return no(v1alpha1.ReasonNotRouted, v1alpha1.Problem{
			Cause: "Requests for the pods and the volumes are not checked", Detail: conditions.OneLine(outcome.Err),
			Steps: conditions.Do(remedies[outcome.Err]),
		})
	case !isRouted:
		return no(v1alpha1.ReasonNotRouted, v1alpha1.Problem{Cause: "The protection is being set up.", Severity: v1alpha1.SeverityInfo})
	case outcome.IsWarning:
		return yes(v1alpha1.ReasonOnlyWarning, "Dangerous requests are admitted with a warning, because spec.action is Warn.")
	case outcome.IsDowngraded:
		return yes(v1alpha1.ReasonOnlyWarning, "Dangerous requests are admitted with a warning, because componentProtection is Warn.")
	case c.cluster.IsBlind && quorate.status == metav1.ConditionUnknown:
		return yes(v1alpha1.ReasonPodsCounted, "The members are unknown. "+whileBlind)
	case len(c.object.Status.Overrides) > 0:
		return yes(v1alpha1.ReasonOverridden, "Requests that would lose the quorum or data are refused, except for the objects in status.overrides.")
	}
	return yes(v1alpha1.ReasonProtected, "Requests that would lose the quorum or data are refused.")
}

func (c *check) readiness(quorate, protected finding) finding {
	switch {
	case c.set == nil:
		return no(v1alpha1.ReasonStatefulSetUnusable, c.unusable)
	case c.view == nil && !c.object.Status.MembersCheckedAt.IsZero():
		return no(v1alpha1.ReasonMemberUnhealthy, v1alpha1.Problem{Cause: "No member has responded to the last check.", Steps: c.checkPods()})
	case c.view == nil:
		return no(quorate.reason, quorate.Problem)
	case protected.status != metav1.ConditionTrue:
		return protected
	case len(c.view.Alarms) > 0:
		alarms := slices.Compact(slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(c.view.Alarms))...))))
		return no(v1alpha1.ReasonAlarmRaised, v1alpha1.Problem{
			Cause: "etcd has raised the alarm " + strings.Join(alarms, " and ") + ".", Risk: "It refuses writes.",
			Severity: v1alpha1.SeverityCritical, Steps: conditions.Do("Remove the cause, and then run etcdctl alarm disarm"),
		})
	}
	if faults := faultsOf(c.object.Status.Members, members.PodNames(c.set)); len(faults) > 0 {
		return no(v1alpha1.ReasonMemberUnhealthy, v1alpha1.Problem{
			Cause: "Not every pod has a healthy voter", Detail: strings.Join(faults, "; "),
			Risk: "Restarts, evictions and rolling updates wait if they would lose the quorum.", Steps: c.checkPods(),
		})
	}
	for _, m := range c.cluster.Members {
		if m.Votes && !m.IsCountedOn {
			return no(v1alpha1.ReasonMemberUnhealthy, v1alpha1.Problem{
				Cause: "Pod " + m.Name + " has just started, or is being replaced, so it is not counted on.", Severity: v1alpha1.SeverityInfo,
			})
		}
	}
	return yes(v1alpha1.ReasonAsAsked, "Every member is healthy.")
}

// unmatched also names the members whose pods a scale-down has stopped for good.
func (c *check) unmatched() v1alpha1.Problem {
	var names []string
	for _, m := range c.object.Status.Members {
		if m.Pod == "" || c.set != nil && *c.set.Spec.Replicas > 0 && !m.Healthy && !slices.Contains(members.PodNames(c.set), m.Pod) {
			names = append(names, fmt.Sprintf("%.64q (ID %s)", m.Name, m.ID))
		}
	}
	if len(names) == 0 {
		return v1alpha1.Problem{}
	}
	return v1alpha1.Problem{
		Cause: "etcd lists members that belong to no pod of the StatefulSet", Detail: conditions.List(names, 5),
		Risk:  "They count towards the quorum, so one that is down can hold up restarts and drains.",
		Steps: conditions.Do("If such a member is gone for good, remove it with etcdctl member remove and its ID"),
	}
}

// faultsOf describes the members that cannot be counted on, and the replicas without a member.
func faultsOf(listed []v1alpha1.ExternalEtcdMember, replicas []string) (faults []string) {
	for _, m := range listed {
		switch name := cmp.Or(m.Pod, "member "+string(m.ID)); {
		case !m.Healthy:
			faults = append(faults, name+" is unhealthy")
		case m.Role != v1alpha1.RoleVoter:
			faults = append(faults, name+" is a learner")
		case m.VolumeDeleted:
			faults = append(faults, "the volume of "+name+" was deleted, so the member is not counted on until its pod is replaced")
		}
	}
	for _, pod := range replicas {
		if !slices.ContainsFunc(listed, func(m v1alpha1.ExternalEtcdMember) bool { return m.Pod == pod }) {
			faults = append(faults, pod+" is no member")
		}
	}
	return faults
}
