package external

import (
	"cmp"
	"errors"
	"fmt"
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
	"github.com/quorate/quorate/reconcilers/external/diagnose"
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

// report sets the conditions. o is nil without a StatefulSet.
func (c *check) report(o *diagnose.Observed, outcome external.Outcome, isRouted bool) {
	c.object.Status.ObservedGeneration = c.object.Generation
	set := func(kind string, f finding) { c.Report(kind, f.status, f.reason, fit(f.Problem)) }
	quorate := c.quorum(o, outcome)
	// A short silence changes nothing for admission, and should wake nobody.
	if was := c.Condition(v1alpha1.ConditionQuorate); c.view != nil || was == nil || c.object.Status.MembersCheckedAt.IsZero() {
		c.announce(was, quorate)
		set(v1alpha1.ConditionQuorate, quorate)
	}
	c.reportReplacement()
	protected := c.protection(outcome, isRouted, quorate)
	set(v1alpha1.ConditionProtected, protected)
	set(v1alpha1.ConditionReady, c.readiness(o, c.reportProblems(o), quorate, protected))
	if c.expiry.Cause == "" {
		c.RemoveConditions(v1alpha1.ConditionCertificateExpiring)
		return
	}
	c.expiry.Risk = "After that time, the gate can only count the ready pods."
	c.Report(v1alpha1.ConditionCertificateExpiring, metav1.ConditionTrue, v1alpha1.ConditionCertificateExpiring, c.expiry)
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
	whileBlind    = "The gate counts the ready pods instead of the members, and lets one go at a time."
	withoutQuorum = "The gate admits the restart of any pod, unless that has the last copy of its data."
)

// gateRisk adds what holds for the volumes to a sentence on the pods.
func (c *check) gateRisk(onPods string, outcome external.Outcome) string {
	switch {
	case outcome.Err != nil:
		return "The gate checks no request."
	case outcome.IsWarning || outcome.IsDowngraded:
		return "The gate only warns of dangerous requests."
	case len(c.object.Status.Overrides) > 0:
		return onPods + " The volumes stay protected. Neither holds for the objects in status.overrides."
	}
	return onPods + " The volumes stay protected."
}

func (c *check) quorum(o *diagnose.Observed, outcome external.Outcome) finding {
	described := c.object.Status.StatefulSet
	steps := func(of func(*diagnose.Observed) []v1alpha1.ProblemStep) []v1alpha1.ProblemStep {
		if o == nil {
			return c.checkPods()
		}
		return of(o)
	}
	unknown := func(reason string, p v1alpha1.Problem) finding {
		p.Risk, p.ID = c.gateRisk(whileBlind, outcome), reason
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
			Cause: "etcd has no quorum", Detail: c.failure.detail(), Risk: c.gateRisk(withoutQuorum, outcome),
			Severity: v1alpha1.SeverityCritical, Steps: steps((*diagnose.Observed).QuorumSteps),
		})
	case c.failure.credentials != nil:
		return unknown(v1alpha1.ReasonCredentialsUnusable,
			v1alpha1.Problem{Cause: "Cannot use the credentials", Detail: conditions.OneLine(c.failure.credentials)})
	case c.failure.count(login.IsDenied) > 0 || login.IsDenied(c.failure.view):
		return unknown(v1alpha1.ReasonCredentialsUnusable, v1alpha1.Problem{
			Cause: "etcd denies access.", Steps: steps((*diagnose.Observed).CredentialSteps),
		})
	}
	return unknown(v1alpha1.ReasonMembersUnknown, v1alpha1.Problem{
		Cause: "etcd gives no member list", Detail: c.failure.detail(),
		Steps: steps((*diagnose.Observed).ConnectionSteps),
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
		return yes(v1alpha1.ReasonPodsCounted, "The members are unknown. "+c.gateRisk(whileBlind, outcome))
	case len(c.object.Status.Overrides) > 0:
		return yes(v1alpha1.ReasonOverridden,
			"Requests that would lose the quorum or data are refused, except for the objects in status.overrides.")
	}
	return yes(v1alpha1.ReasonProtected, "Requests that would lose the quorum or data are refused.")
}

// readiness repeats the problem that best explains why the cluster is not Ready, which is then listed once for both conditions.
func (c *check) readiness(o *diagnose.Observed, found map[string]v1alpha1.Problem, quorate, protected finding) finding {
	switch {
	case o == nil:
		return no(v1alpha1.ReasonStatefulSetUnusable, c.unusable)
	case c.view == nil && !c.object.Status.MembersCheckedAt.IsZero():
		return no(v1alpha1.ReasonMemberUnhealthy, v1alpha1.Problem{Cause: "No member has responded to the last check.", Steps: c.checkPods()})
	case c.view == nil:
		return no(quorate.reason, quorate.Problem)
	case protected.status != metav1.ConditionTrue:
		return protected
	case c.cluster.IsSplit:
		return no(v1alpha1.ReasonMemberUnhealthy, found[v1alpha1.ConditionClusterSplit])
	case len(c.view.Alarms) > 0:
		return no(v1alpha1.ReasonAlarmRaised, o.Alarm())
	}
	causes := []string{v1alpha1.ConditionMemberNeedsRepair, v1alpha1.ConditionPodCannotStart, v1alpha1.ConditionMemberUnreachable}
	for _, kind := range causes {
		if p, ok := found[kind]; ok {
			return no(v1alpha1.ReasonMemberUnhealthy, p)
		}
	}
	if faults := faultsOf(c.object.Status.Members, members.PodNames(c.set)); len(faults) > 0 {
		return no(v1alpha1.ReasonMemberUnhealthy, v1alpha1.Problem{
			Cause: "Not every pod has a healthy voter", Detail: strings.Join(faults, "; "),
			Risk: "Restarts, evictions and rolling updates wait if they would lose the quorum.",
			Steps: append(conditions.Do("Wait if a pod is starting. This status names the cause once a pod has failed for a minute or two"),
				c.checkPods()...),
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

// faultsOf describes the members that cannot be counted on, and the replicas without a member.
func faultsOf(listed []v1alpha1.ExternalEtcdMember, replicas []string) (faults []string) {
	for _, m := range listed {
		switch name := cmp.Or(m.Pod, "member "+string(m.ID)); {
		case !m.Healthy:
			faults = append(faults, name+" is unhealthy")
		case m.Role != v1alpha1.RoleVoter:
			faults = append(faults, name+" is a learner")
		case m.VolumeDeleted:
			faults = append(faults, "the volume of "+name+" was deleted")
		}
	}
	for _, pod := range replicas {
		if !slices.ContainsFunc(listed, func(m v1alpha1.ExternalEtcdMember) bool { return m.Pod == pod }) {
			faults = append(faults, pod+" is no member")
		}
	}
	return faults
}
