package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/internal/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// status says how the cluster is, from the live list alone. What decides removals is
// never read from here.
func (c *etcdCycle) status(ctx context.Context) error {
	s := &c.etcd.Status
	s.ObservedGeneration = c.etcd.Generation
	s.Replicas = int32(c.recorded().StatefulSet) //nolint:gosec // at most 9
	s.Selector = metav1.FormatLabelSelector(&metav1.LabelSelector{MatchLabels: c.names.labels()})
	if c.view != nil {
		s.Members = etcdclient.Continued(etcdclient.StatusOf(c.view.Members, maxMembers), s.Members, c.now())
	} else if c.replicas() > 0 {
		s.Members = etcdclient.Unheard(s.Members, c.now())
	}
	c.versioned()
	c.measure()
	c.trusted()
	c.mounted(ctx)
	c.certified(ctx)
	c.quorate()
	c.ready()
	c.Metrics.observe(c.etcd, c.view)
	return nil
}

// maxMembers is what the API allows.
const maxMembers = 20

// quorate sets the condition Quorate, and tells of its change.
func (c *etcdCycle) quorate() {
	before := c.Condition(v1alpha1.ConditionQuorate)
	was := before != nil && before.Status != metav1.ConditionFalse // what is not known is not lost
	after := c.quorum(was)
	after.Type, after.Message = v1alpha1.ConditionQuorate, sentence(after.Message)
	after.ObservedGeneration, after.LastTransitionTime = c.etcd.Generation, c.now()
	conditions.Set(&c.etcd.Status.Conditions, after)
	switch {
	case after.Status == metav1.ConditionTrue && !was:
		c.Inform(v1alpha1.EventQuorate, after.Message)
	case after.Status == metav1.ConditionFalse && was && after.Reason == v1alpha1.ReasonNoQuorum:
		c.Warn(v1alpha1.EventQuorumLost, after.Message)
	}
}

// quorum says whether etcd has one: status, reason and message of the condition. was tells
// whether it had one when that was last known.
func (c *etcdCycle) quorum(was bool) metav1.Condition {
	no := func(message string) metav1.Condition {
		return metav1.Condition{Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonNoQuorum, Message: message}
	}
	switch {
	case c.view != nil && guard.CountOf(c.view.Members).Quorate():
		return metav1.Condition{Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonQuorate, Message: guard.CountOf(c.view.Members).String()}
	case c.view != nil && c.view.Unasked, errors.Is(c.viewErr, dial.ErrNames) && c.etcd.Status.ClusterID != "":
		return c.unheard(was)
	case c.view != nil:
		return no(guard.CountOf(c.view.Members).String())
	case c.recorded().StatefulSet == 0 && c.replicas() == 0:
		return metav1.Condition{Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonHibernated, Message: "spec.replicas is 0: nothing runs"}
	case c.etcd.Status.Recovery != nil:
		return metav1.Condition{Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonRestoreInProgress, Message: "The members are stopped for a new cluster, or start it"}
	case c.viewErr != nil:
		if troubles, _ := c.troubles(); len(troubles) > 0 {
			return no(strings.Join(troubles, "; "))
		}
		return no(oneLine(c.viewErr))
	}
	return no("no member has started yet")
}

// namesSilent is said instead of a lost quorum.
const namesSilent = "the members' names cannot be looked up (DNS gives no answer); whether etcd has a quorum is not known"

// unheard is the condition while DNS is silent. A pod that is ready has served a
// linearizable read a moment ago, which takes a quorum. Without one a quorum that was there
// is unknown, and one that was not is still missing.
func (c *etcdCycle) unheard(was bool) metav1.Condition {
	i := slices.IndexFunc(c.pods, func(p corev1.Pod) bool { return ready(&p) })
	switch {
	case i >= 0:
		return metav1.Condition{Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonQuorate, Message: fmt.Sprintf(
			"%s serves reads that take a quorum; more is not known, since the members' names cannot be looked up (DNS gives no answer)", c.pods[i].Name)}
	case was:
		return metav1.Condition{Status: metav1.ConditionUnknown, Reason: v1alpha1.ReasonNamesUnanswered, Message: namesSilent}
	}
	return metav1.Condition{Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonNoQuorum, Message: namesSilent}
}

// ready sets the condition Ready: True only if everything is as spec asks.
func (c *etcdCycle) ready() {
	reason, message := c.notReady()
	if reason == "" {
		text := strings.TrimSpace(fmt.Sprintf("%d members are healthy voters. %s", c.replicas(), c.keptVolumes()))
		c.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonAsAsked, text)
		return
	}
	c.SetCondition(v1alpha1.ConditionReady, false, reason, message)
}

// notReady is the first thing that is not as spec asks; none if all is.
func (c *etcdCycle) notReady() (reason, message string) {
	n := c.replicas()
	if c.changesHeld && c.waiting.text != "" && (len(c.failures) == 0 || n == 0) {
		return c.waiting.reason, c.waiting.text
	}
	if text := c.lostVolumes(); text != "" {
		return v1alpha1.ReasonVolumesLost, text
	}
	if n == 0 {
		return v1alpha1.ReasonHibernated, "spec.replicas is 0: nothing runs, volumes and membership are kept."
	}
	if c.gone() {
		return v1alpha1.ReasonDecommissioned, "Every member of this Etcd was removed from its cluster, which lives on in other members. This Etcd rests; delete it when its volumes are not needed any more."
	}
	if len(c.failures) > 0 {
		return v1alpha1.ReasonBlocked, c.failures[0].text + c.alsoStuck(c.failures[0].text)
	}
	if c.view == nil {
		return v1alpha1.ReasonNoQuorum, c.Condition(v1alpha1.ConditionQuorate).Message
	}
	if ill := c.ill(); len(ill) > 0 {
		return v1alpha1.ReasonMemberUnhealthy, strings.Join(ill, "; ") + "."
	}
	if text := c.alarms(); text != "" {
		return v1alpha1.ReasonAlarmRaised, text
	}
	if left := c.beyond(n); len(left) > 0 {
		return v1alpha1.ReasonLeftoverMembers, fmt.Sprintf("%d own members beyond %d are still listed, %s the first.", len(left), n, left[0].Label())
	}
	if c.rolling {
		return v1alpha1.ReasonRollingOut, or(c.doing, "A changed template is rolled out.")
	}
	if op := c.etcd.Status.ScaleOperation; op != nil {
		return string(op.Type), c.operationText()
	}
	return "", ""
}

// alsoStuck adds what keeps pods from running until a person acts, if the text does not say
// so: what is blocked may wait for their members.
func (c *etcdCycle) alsoStuck(text string) string {
	troubles, remedies := c.troubles()
	if len(remedies) == 0 || strings.Contains(text, troubles[0]) {
		return ""
	}
	return "; " + strings.Join(append([]string{strings.TrimSuffix(strings.Join(troubles, "; "), ".")}, remedies...), ". ") + "."
}

// ill are the members in range that are no healthy voters, each with why.
func (c *etcdCycle) ill() (out []string) {
	for i := range c.replicas() {
		m, listed := c.own(i)
		name := c.names.pod(i)
		switch {
		case !listed && c.decommissioned():
			out = append(out, name+" was removed by somebody else, and the cluster has members that are not this Etcd's: it is left alone")
		case !listed:
			out = append(out, name+" is not a member"+c.podTrouble(i))
		case !m.Started:
			out = append(out, name+" has not started"+c.podTrouble(i)+c.unsent(i))
		case !m.Healthy:
			out = append(out, name+" is ill: "+or(c.view.Complaints[m.ID], "it does not answer")+c.podTrouble(i)+c.unsent(i))
		case m.Learner:
			out = append(out, name+" is still a learner"+c.unsent(i))
		}
	}
	return out
}

// unsent says what a source may lack whose data does not come: its leader sends that to the new
// member by name, and a source outside of the Kubernetes cluster may not know such names.
func (c *etcdCycle) unsent(ordinal int) string {
	pod := c.podOf(ordinal)
	if c.joining() == nil || pod == nil || !c.runs(pod) || c.Clock.Since(unreadySince(pod)) < healAfter {
		return ""
	}
	return fmt.Sprintf("; its etcd runs and waits for the source's data: the source's leader must be able to look up and reach %s", c.names.peerURL(pod.Name))
}

func or(text, otherwise string) string {
	if text == "" {
		return otherwise
	}
	return text
}

func sentence(text string) string {
	if text == "" || strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}

// alarms say what etcd refuses for an alarm, and the way out; nothing if none is
// raised. One member's alarm stops the whole cluster, until it is disarmed: even
// after that member is gone.
func (c *etcdCycle) alarms() string {
	var out []string
	raised := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(c.view.Alarms)) {
		who := "a member that is gone"
		if i := slices.IndexFunc(c.view.Members, func(m guard.Member) bool { return m.ID == id }); i >= 0 {
			who = c.view.Members[i].Label()
		}
		for _, kind := range c.view.Alarms[id] {
			raised[kind] = append(raised[kind], who)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(raised)) {
		verb := " has raised "
		if len(raised[kind]) > 1 {
			verb = " have raised "
		}
		out = append(out, strings.Join(raised[kind], " and ")+verb+kind+": "+c.remedy(kind))
	}
	return strings.Join(out, " ")
}

func (c *etcdCycle) remedy(alarm string) string {
	switch alarm {
	case noSpace:
		return "the cluster takes no writes. " + c.fullRemedy()
	case etcdserverpb.AlarmType_CORRUPT.String():
		return "the cluster answers no requests for keys. Once that member is replaced or removed, disarm the alarm."
	}
	return "see etcd's documentation, and disarm it."
}
