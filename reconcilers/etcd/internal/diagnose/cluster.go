package diagnose

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/internal/dial"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// UnhealthyMembers describes each member below spec.replicas that is not a healthy voter.
func UnhealthyMembers(s *state.Observed) (out []string) {
	for i := range s.Replicas() {
		m, listed := s.Member(i)
		name := s.Names.Pod(i)
		switch {
		case !listed && s.IsMigrationSource():
			out = append(out, name+" was removed by somebody else, and the cluster has members that are not this Etcd's: it is left alone")
		case !listed:
			out = append(out, name+" is not a member"+ProblemSuffix(s, i))
		case !m.Started:
			out = append(out, name+" has not started"+ProblemSuffix(s, i)+unreachableFromSource(s, i))
		case !m.Healthy:
			out = append(out, name+" is ill: "+cmp.Or(s.View.Complaints[m.ID], "it does not answer")+ProblemSuffix(s, i)+unreachableFromSource(s, i))
		case m.Learner:
			out = append(out, name+" is still a learner"+unreachableFromSource(s, i))
		}
	}
	return out
}

// unreachableFromSource is a hint for a joining member that receives no data. The leader connects to
// the member by name, and a source outside Kubernetes may be unable to resolve that name.
func unreachableFromSource(s *state.Observed, ordinal int) string {
	pod := s.Pod(ordinal)
	if s.JoiningSource() == nil || pod == nil || !isEtcdRunning(s, pod) || s.Clock.Since(unreadySince(pod)) < StartTimeout {
		return ""
	}
	return "; its etcd runs and waits for the source's data: the source's leader must be able to look up and reach " + s.Names.PeerURL(pod.Name)
}

// IsDecommissioned reports whether all members of the Etcd have left a cluster that continues elsewhere.
// Without a member list, the agent of each last listed member must say that it was removed.
func IsDecommissioned(s *state.Observed) bool {
	if s.View != nil {
		return s.IsMigrationSource() && len(s.OwnMembers(0)) == 0
	}
	ordinals, isSource := s.LastListed()
	return WasDecommissioned(s) || isSource && !slices.ContainsFunc(ordinals, func(i int) bool {
		return s.Pod(i) == nil || AgentResult(s.Pod(i)).Cause != agent.CausePermanentlyRemoved
	})
}

// WasDecommissioned reports whether the status already says that the Etcd is decommissioned.
func WasDecommissioned(s *state.Observed) bool {
	ready := s.Condition(v1alpha1.ConditionReady)
	return ready != nil && ready.Reason == v1alpha1.ReasonDecommissioned
}

// DNSFailure is reported instead of a lost quorum.
const DNSFailure = "the members' names cannot be looked up (DNS gives no answer); whether etcd has a quorum is not known"

// Quorum returns the status, reason and message of the Quorate condition. hadQuorum is the last known state.
func Quorum(s *state.Observed, hadQuorum bool) metav1.Condition {
	switch {
	case s.View != nil && guard.CountOf(s.View.Members).Quorate():
		return quorate(metav1.ConditionTrue, v1alpha1.ReasonQuorate, guard.CountOf(s.View.Members).String())
	case s.View != nil && s.View.Unasked, errors.Is(s.ViewErr, dial.ErrNames) && s.HasFormed():
		return quorumWithoutDNS(s, hadQuorum)
	case s.View != nil:
		return noQuorum(guard.CountOf(s.View.Members).String())
	case s.SetReplicas() == 0 && s.Replicas() == 0:
		return quorate(metav1.ConditionFalse, v1alpha1.ReasonHibernated, "spec.replicas is 0: nothing runs")
	case s.Etcd.Status.Recovery != nil:
		return quorate(metav1.ConditionFalse, v1alpha1.ReasonRestoreInProgress, "The members are stopped for a new cluster, or start it")
	case s.ViewErr != nil:
		problems, _ := Problems(s)
		return noQuorum(cmp.Or(strings.Join(problems, "; "), conditions.OneLine(s.ViewErr)))
	}
	return noQuorum("no member has started yet")
}

// quorumWithoutDNS relies on readiness: a ready pod has just served a linearizable read, which takes a quorum.
func quorumWithoutDNS(s *state.Observed, hadQuorum bool) metav1.Condition {
	switch i := slices.IndexFunc(s.Pods, func(p corev1.Pod) bool { return conditions.IsPodReady(&p) }); {
	case i >= 0:
		return quorate(metav1.ConditionTrue, v1alpha1.ReasonQuorate,
			s.Pods[i].Name+" serves reads that take a quorum; more is not known, since the members' names cannot be looked up (DNS gives no answer)")
	case hadQuorum:
		return quorate(metav1.ConditionUnknown, v1alpha1.ReasonNamesUnanswered, DNSFailure)
	}
	return noQuorum(DNSFailure)
}

func noQuorum(message string) metav1.Condition {
	return quorate(metav1.ConditionFalse, v1alpha1.ReasonNoQuorum, message)
}

func quorate(status metav1.ConditionStatus, reason, message string) metav1.Condition {
	return metav1.Condition{Type: v1alpha1.ConditionQuorate, Status: status, Reason: reason, Message: WithPeriod(message)}
}

// Alarms describes etcd's alarms with their remedies, or is empty. It needs a View. One member's alarm
// stops the whole cluster until it is disarmed, even after that member is gone.
func Alarms(s *state.Observed) string {
	var out []string
	raised := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(s.View.Alarms)) {
		who := "a member that is gone"
		if i := slices.IndexFunc(s.View.Members, func(m guard.Member) bool { return m.ID == id }); i >= 0 {
			who = s.View.Members[i].Label()
		}
		for _, kind := range s.View.Alarms[id] {
			raised[kind] = append(raised[kind], who)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(raised)) {
		verb := " has raised "
		if len(raised[kind]) > 1 {
			verb = " have raised "
		}
		out = append(out, strings.Join(raised[kind], " and ")+verb+kind+": "+alarmRemedy(s, kind))
	}
	return strings.Join(out, " ")
}

func alarmRemedy(s *state.Observed, alarm string) string {
	switch alarm {
	case etcdserverpb.AlarmType_NOSPACE.String():
		return "the cluster takes no writes. " + noSpaceRemedy(s)
	case etcdserverpb.AlarmType_CORRUPT.String():
		return "the cluster answers no requests for keys. Once that member is replaced or removed, disarm the alarm."
	}
	return "see etcd's documentation, and disarm it."
}

func noSpaceRemedy(s *state.Observed) string {
	const raiseQuota = "raise spec.etcd.quota (or quotaBackendBytes) together with spec.storage.size. Quorate then restarts the members and disarms the alarm."
	switch m := s.Memory; {
	case len(s.ForeignMembers()) > 0:
		return "It is shared with others, so compact and defragment it yourself, then disarm the alarm."
	case m.Failure != "":
		return m.Failure
	case m.Contents == "":
		return "The controller makes room where that helps, once all pods have the present template."
	case render.Compaction(s.Names).Mode == v1alpha1.CompactionNever:
		return m.Contents + " Its history is kept, as spec.etcd.autoCompaction asks. Compact it, or " + raiseQuota
	default:
		return m.Contents + " Delete keys, or " + raiseQuota
	}
}
