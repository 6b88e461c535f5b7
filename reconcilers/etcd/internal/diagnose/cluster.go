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
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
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
			out = append(out, name+" was removed outside of this Etcd, and is not replaced because the cluster is shared with other members")
		case !listed:
			out = append(out, name+" is not a member"+ProblemSuffix(s, i))
		case !m.Started:
			out = append(out, name+" has not started"+ProblemSuffix(s, i)+unreachableFromSource(s, i))
		case s.IsCorrupt(m):
			out = append(out, name+" is unhealthy: its data differs from that of the other members")
		case FailsReads(s, i):
			out = append(out, name+" is unhealthy: "+describeFailingReads(s, i))
		case !m.Healthy:
			out = append(out, name+" is unhealthy"+cmp.Or(ProblemSuffix(s, i), afterColon(CallFailure(s.View.Complaints[m.ID])))+unreachableFromSource(s, i))
		case m.Learner:
			out = append(out, name+" is still a learner"+unreachableFromSource(s, i)+promotionWait(s, i))
		}
	}
	return out
}

// Unhealthy returns UnhealthyMembers as a problem, with the remedies for their pods. It is zero if all members are healthy voters.
func Unhealthy(s *state.Observed) v1alpha1.Problem {
	unhealthy := UnhealthyMembers(s)
	if len(unhealthy) == 0 {
		return v1alpha1.Problem{}
	}
	_, remedies := Problems(s)
	// The pod of a member that was migrated away crashes, and that needs no remedy.
	if s.IsMigrationSource() && len(s.OwnMembers(0)) < s.SetReplicas() {
		remedies = nil
	}
	for i := range s.Replicas() {
		if FailsReads(s, i) && s.Agents[s.Names.Pod(i)].WrongVoters {
			remedies = appendNew(remedies, votersRemedy(s, i))
			break // Only one member at a time may be restarted.
		}
	}
	return v1alpha1.Problem{
		Cause: "Not all members are healthy voters.", Detail: strings.Join(unhealthy, "; "), Risk: quorumRisk(s), Steps: remedies,
	}
}

// quorumRisk says how close the cluster is to losing its quorum. It is empty without a quorum.
func quorumRisk(s *state.Observed) string {
	if s.View == nil || !guard.CountOf(s.View.Members).Quorate() {
		return ""
	}
	return "Writes stop after the failure of " + Count(guard.CountOf(s.View.Members).Margin()+1, "more voter") + "."
}

// OtherCluster describes a ViewErr that is etcdclient.ErrOtherCluster.
func OtherCluster(s *state.Observed) v1alpha1.Problem {
	p := v1alpha1.Problem{
		ID: v1alpha1.ReasonNoQuorum,
		Cause: "A different etcd cluster responds at this Etcd's endpoints (" + CallFailure(s.ViewErr.Error()) +
			"), so Quorate does not change the membership.",
		Steps: do("Make sure that Service " + s.Names.ClientService() + " routes to this Etcd's pods"),
	}
	if state.Source(s) != nil {
		p.Steps[0].Text += ", and spec.etcd.bootstrapWithExistingCluster.clientEndpoints to the cluster that it joined"
		p.Steps = append(p.Steps, do("If that cluster was recreated without its data, stop it, so that this Etcd can be recovered. "+
			"If it was recovered or restored, it has continued without this Etcd")...)
	}
	return p
}

// unreachableFromSource is a hint for a joining member that receives no data. The leader connects to
// the member by name, and a source outside Kubernetes may be unable to resolve that name.
func unreachableFromSource(s *state.Observed, ordinal int) string {
	pod := s.Pod(ordinal)
	if s.JoiningSource() == nil || pod == nil || !IsEtcdRunning(s, pod) || s.Clock.Since(unreadySince(pod)) < StartTimeout {
		return ""
	}
	if s.Names.HasAdditionalPeerURLs() { // Its agent names the missing connection.
		return ""
	}
	return " and has received no data: the leader of the existing cluster must be able to resolve and reach " + s.Names.PeerURL(pod.Name)
}

// IsDecommissioned reports whether all members of the Etcd have left a cluster that continues elsewhere.
// Without a member list, the agent of each last listed member must say that it was removed.
func IsDecommissioned(s *state.Observed) bool {
	if s.View != nil {
		return s.IsMigrationSource() && len(s.OwnMembers(0)) == 0
	}
	ordinals, isSource := s.LastListed()
	return WasDecommissioned(s) || isSource && !slices.ContainsFunc(ordinals, func(i int) bool { return !isRemoved(s, i) })
}

// isRemoved reports whether the agent of an ordinal says that its member was removed.
func isRemoved(s *state.Observed, ordinal int) bool {
	pod := s.Pod(ordinal)
	return pod != nil && AgentResult(pod).Cause == agent.CausePermanentlyRemoved || slices.Contains(s.Removed, ordinal)
}

// WasDecommissioned reports whether the status already says that the Etcd is decommissioned.
func WasDecommissioned(s *state.Observed) bool {
	ready := s.Condition(v1alpha1.ConditionReady)
	return ready != nil && ready.Reason == v1alpha1.ReasonDecommissioned
}

// DNSFailure is reported instead of a lost quorum.
const DNSFailure = "Cannot confirm the quorum: DNS lookups of the members' names time out. Check the Kubernetes cluster's DNS service."

// QuorumState has the Quorate condition, and the parts of its message.
type QuorumState struct {
	metav1.Condition
	Problem v1alpha1.Problem
}

// Quorum returns the state of the quorum. hadQuorum is the last known state.
func Quorum(s *state.Observed, hadQuorum bool) QuorumState {
	switch {
	case s.View != nil && guard.CountOf(s.View.Members).Quorate():
		return quorate(metav1.ConditionTrue, v1alpha1.ReasonQuorate, guard.CountOf(s.View.Members).String())
	case s.View != nil && len(s.View.Unlocated) > 0: // The member list was linearizable.
		return quorate(metav1.ConditionTrue, v1alpha1.ReasonQuorate, "The cluster has a quorum. The health of "+conditions.List(s.View.Unlocated, 5)+
			" is unknown, because Quorate connects only to hosts that spec.etcd.bootstrapWithExistingCluster names. Changes that need these members for the quorum wait")
	case s.View != nil && s.View.Unasked, errors.Is(s.ViewErr, dial.ErrNames) && s.HasFormed():
		return quorumWithoutDNS(s, hadQuorum)
	case s.View != nil:
		p := Unhealthy(s)
		p.Cause = "No quorum: " + guard.CountOf(s.View.Members).String() + "."
		return noQuorum(p)
	case s.SetReplicas() == 0 && s.Replicas() == 0:
		return quorate(metav1.ConditionFalse, v1alpha1.ReasonHibernated, "The Etcd is hibernated: spec.replicas is 0")
	case s.Etcd.Status.Recovery != nil:
		return quorate(metav1.ConditionFalse, v1alpha1.ReasonRestoreInProgress, "A restore or a quorum recovery is replacing the cluster")
	case errors.Is(s.ViewErr, etcdclient.ErrOtherCluster):
		return noQuorum(OtherCluster(s))
	case IsDecommissioned(s):
		return quorate(metav1.ConditionFalse, v1alpha1.ReasonNoQuorum, "All members of this Etcd have been removed from the cluster")
	case IsAccessDenied(s) && s.HasReadyPod():
		return quorate(metav1.ConditionTrue, v1alpha1.ReasonQuorate, "A pod is ready, which requires a quorum. The members' health is unknown, because etcd denies Quorate access")
	case guard.HasAbandonedMembers(s.Etcd):
		return noQuorum(AbandonedMembers(s))
	case s.ViewErr != nil:
		return noQuorum(NoMemberList(s))
	}
	return quorate(metav1.ConditionFalse, v1alpha1.ReasonNoQuorum, "No member has started yet")
}

// quorumWithoutDNS relies on readiness: a ready pod has just served a linearizable read, which takes a quorum.
func quorumWithoutDNS(s *state.Observed, hadQuorum bool) QuorumState {
	switch i := slices.IndexFunc(s.Pods, func(p corev1.Pod) bool { return conditions.IsPodReady(&p) }); {
	case i >= 0:
		return quorate(metav1.ConditionTrue, v1alpha1.ReasonQuorate,
			"Pod "+s.Pods[i].Name+" is ready, which requires a quorum. The members' health is unknown, because DNS lookups of their names time out")
	case hadQuorum:
		return quorate(metav1.ConditionUnknown, v1alpha1.ReasonNamesUnanswered, DNSFailure)
	}
	return quorate(metav1.ConditionFalse, v1alpha1.ReasonNoQuorum, DNSFailure)
}

func noQuorum(p v1alpha1.Problem) QuorumState {
	q := quorate(metav1.ConditionFalse, v1alpha1.ReasonNoQuorum, "")
	q.Message, q.Problem = conditions.Describe(p), p
	return q
}

func quorate(status metav1.ConditionStatus, reason, message string) QuorumState {
	c := metav1.Condition{Type: v1alpha1.ConditionQuorate, Status: status, Reason: reason, Message: WithPeriod(message)}
	return QuorumState{c, v1alpha1.Problem{Cause: c.Message}}
}

// Alarms describes etcd's alarms with their remedies, or is empty. It needs a View. One member's alarm
// stops the whole cluster until it is disarmed, even after that member is gone.
func Alarms(s *state.Observed) string {
	var out []string
	raised := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(s.View.Alarms)) {
		who := "a removed member"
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
		return "the database has reached its quota, and the cluster rejects writes. " + noSpaceRemedy(s)
	case etcdserverpb.AlarmType_CORRUPT.String():
		if s.IsPaused() || !s.IsAutoRepairOn() || len(s.ForeignMembers()) > 0 {
			return "the cluster rejects writes. Replace or remove the corrupt member, then disarm the alarm."
		}
		return "the cluster rejects writes. Quorate compares the members' data, replaces a member that differs from the majority, and disarms the alarm."
	}
	return "see the etcd documentation for the cause, then disarm the alarm."
}

func noSpaceRemedy(s *state.Observed) string {
	const raiseQuota = "raise spec.etcd.quota (or quotaBackendBytes) together with spec.storage.size. Quorate then restarts the members and disarms the alarm."
	switch m := s.Space; {
	case len(s.ForeignMembers()) > 0:
		return "The cluster is shared with other members, so compact and defragment it yourself, then disarm the alarm."
	case m.Failure != "":
		return m.Failure
	case s.Names.Settings().Defragmentation.Mode == v1alpha1.DefragmentationNever:
		return "spec.etcd.defragmentation disables defragmentation. Defragment the members yourself, or " + raiseQuota
	case m.Contents == "":
		return "Quorate will compact and defragment it, if that frees space, once all pods are up to date."
	case render.Compaction(s.Names).Mode == v1alpha1.CompactionNever:
		return m.Contents + " spec.etcd.autoCompaction disables compaction. Compact the history yourself, or " + raiseQuota
	default:
		return m.Contents + " Delete keys, or " + raiseQuota
	}
}
