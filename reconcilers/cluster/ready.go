package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
)

// facts are what the condition Ready is made of.
type facts struct {
	namespace string
	// err is why there is no member list; nil where there is one.
	err        error
	members    []guard.Member
	complaints map[uint64]string
	alarms     []string
	// onlyFrozen is set if the only CORRUPT alarm is the one with which a restore stops the writes.
	onlyFrozen bool
	// invalidSchedule is what is wrong with spec.defragmentation.schedule.
	invalidSchedule error
	// restoring tells of a restore that is on its way, or may be.
	restoring string
	// wrongVoters are the control planes whose condition WrongVoters is True.
	wrongVoters []string
	// uncheckedVoters are those whose condition WrongVoters is Unknown.
	uncheckedVoters []string
	// hosts has the addresses of the reachable control planes, by the member ID that each has reported.
	hosts map[uint64]string
	// without are the approved control planes that stay and have no member.
	without []string
	unknown []stranger
	// approved are the control planes that stay, count those that were asked for.
	approved, count int
	// twins are pairs of TalosMachines that stand for one machine, which counts once.
	twins [][2]string
}

// stranger is a member that no machine explains.
type stranger struct {
	guard.Member
	// rejoined is set if the ledger has it, and hindered says what stands in the way of
	// its removal.
	rejoined bool
	hindered string
}

// trouble is one thing that is not as spec asks.
type trouble struct {
	reason string
	v1alpha1.Problem
}

// troubleOf returns a trouble that has only a cause, and steps without commands.
func troubleOf(reason, cause string, steps ...string) trouble {
	return trouble{reason, v1alpha1.Problem{Cause: cause, Steps: conditions.Do(steps...)}}
}

// verdict returns the reason and the problem of Ready, and whether it is True. The reason and the cause are those of
// the first trouble. The detail and the steps cover all of them.
func verdict(f facts) (ready bool, reason string, p v1alpha1.Problem) {
	all := wrongVoters(f) // It can be the cause of the others, and changes their remedy.
	if f.err != nil {
		all = append(all, unseen(f.err, f.restoring)...)
	} else {
		all = append(all, quorumless(f)...)
		all = append(all, alarms(f)...)
		all = append(all, unhealthy(f)...)
		all = append(all, learners(f)...)
		all = append(all, strangers(f)...)
	}
	all = append(all, doubled(f)...)
	all = append(all, miscounted(f)...)
	if f.invalidSchedule != nil {
		all = append(all, troubleOf(v1alpha1.ReasonScheduleUnusable, f.invalidSchedule.Error()+"."))
	}
	if len(all) == 0 {
		p.Cause = fmt.Sprintf("Approved control plane nodes: %d. All etcd members are healthy voters.", f.approved)
		return true, v1alpha1.ReasonAsAsked, v1alpha1.Problem{Cause: conditions.Sentences(p.Cause, uncheckedVoters(f))}
	}
	p = all[0].Problem
	for _, t := range all[1:] {
		p.Steps, t.Steps = append(p.Steps, t.Steps...), nil
		p.Detail = conditions.Sentences(p.Detail, conditions.Describe(t.Problem))
	}
	p.Detail = conditions.Sentences(p.Detail, uncheckedVoters(f))
	if slices.ContainsFunc(all, func(t trouble) bool { return t.reason == v1alpha1.ReasonAlarmRaised }) { // Any alarm stops all writes.
		p.Severity = v1alpha1.SeverityCritical
	}
	return false, all[0].reason, p
}

// unseen is why there is no member list. That nobody is approved is said by the count.
func unseen(err error, restore string) []trouble {
	text := conditions.OneLine(err)
	switch {
	case errors.Is(err, controlplane.ErrNoControlPlane):
		return nil
	case errors.Is(err, talos.ErrBundle):
		return []trouble{{v1alpha1.ReasonBundleUnusable, v1alpha1.Problem{Cause: "Cannot connect to the control plane nodes", Detail: text}}}
	case errors.Is(err, etcd.ErrOtherCluster) && restore != "":
		return []trouble{{v1alpha1.ReasonOtherCluster, v1alpha1.Problem{
			Cause: "The responding etcd cluster does not match status.clusterID, which is expected during a restore. " +
				"Do not change the endpoints or the secrets bundle.",
			Detail: restore,
		}}}
	case errors.Is(err, etcd.ErrOtherCluster):
		return []trouble{{v1alpha1.ReasonOtherCluster, v1alpha1.Problem{
			Cause: "The responding etcd cluster does not match status.clusterID, so Quorate makes no changes", Detail: text,
			Steps: conditions.Do("Correct spec.endpoint of the TalosMachines, or the secrets bundle"),
		}}}
	}
	return []trouble{{v1alpha1.ReasonNoQuorum, controlplane.DiagnoseView(err)}}
}

func quorumless(f facts) []trouble {
	if n := guard.CountOf(f.members); !n.Quorate() {
		return []trouble{troubleOf(v1alpha1.ReasonNoQuorum, "The etcd cluster has no quorum: "+n.String()+".")}
	}
	return nil
}

func unhealthy(f facts) []trouble {
	var ill []string
	for _, name := range f.without {
		ill = append(ill, "TalosMachine "+name+" has no etcd member")
	}
	for _, m := range f.members {
		switch {
		case !m.Started:
			ill = append(ill, m.Label()+" has not started")
		case !m.Healthy:
			ill = append(ill, m.Label()+" is unhealthy: "+cmp.Or(f.complaints[m.ID], "it is not responding"))
		case m.Learner:
			ill = append(ill, m.Label()+" is still a learner")
		}
	}
	if len(ill) == 0 {
		return nil
	}
	slices.Sort(ill)
	p := v1alpha1.Problem{Cause: "Not all etcd members are healthy voters", Detail: strings.Join(ill, "; ")}
	return []trouble{{v1alpha1.ReasonMemberUnhealthy, p}}
}

func wrongVoters(f facts) []trouble {
	if len(f.wrongVoters) == 0 {
		return nil
	}
	cause := "etcd has the wrong voters on " + strings.Join(f.wrongVoters, ", ") + ", and may lose acknowledged writes."
	return []trouble{troubleOf(v1alpha1.ReasonWrongVoters, cause,
		"Do not reboot a control plane node. The TalosMachine's condition WrongVoters has the remedy")}
}

// uncheckedVoters does not decide Ready, because a snapshot that cannot be read shows no fault.
func uncheckedVoters(f facts) string {
	if len(f.uncheckedVoters) == 0 {
		return ""
	}
	return "Could not check etcd's voters on " + strings.Join(f.uncheckedVoters, ", ") +
		". The TalosMachine's condition WrongVoters has the cause."
}

// learners gives the remedy for a learner that stays. Talos has no command to promote one, and etcd admits only one.
func learners(f facts) (out []trouble) {
	voter := slices.IndexFunc(f.members, func(m guard.Member) bool { return m.Healthy && !m.Learner })
	for _, m := range f.members {
		if m.Learner && voter >= 0 {
			out = append(out, trouble{v1alpha1.ReasonMemberUnhealthy, v1alpha1.Problem{
				Cause: "No other node can join while " + m.Label() + " is a learner.",
				Steps: learnerRemedy(m, f.hosts[m.ID], peerHost(f.members[voter])),
			}})
		}
	}
	return out
}

// learnerRemedy names a host to wipe only if the learner responds and its machine is known, because another node may
// have taken over the address of a dead one. Removing a learner by its ID is always safe.
func learnerRemedy(m guard.Member, host, voterHost string) []v1alpha1.ProblemStep {
	const givesUp = "Talos stops trying to promote a learner after 10 minutes or a reboot. In that case, "
	remove := restoring.RemoveCommand(voterHost, m.ID)
	switch {
	case !m.Started:
		return conditions.Run("If "+m.Label()+" does not start within a few minutes, remove it", remove)
	case m.Healthy && host != "":
		return append(conditions.Do(givesUp+"and only then, a wipe of its node makes "+m.Label()+" join again"), restoring.WipeSteps(host)...)
	}
	return append(conditions.Run(givesUp+"remove "+m.Label(), remove), conditions.Do(
		"If its node still exists, then wipe that node's EPHEMERAL volume, and its ETCD partition if it has one, so that it joins again")...)
}

// peerHost returns an address of the member's node, which talosctl reaches through any of its endpoints.
func peerHost(m guard.Member) string {
	for _, peer := range m.PeerURLs {
		if u, err := url.Parse(peer); err == nil {
			return u.Hostname()
		}
	}
	return m.Name
}

func strangers(f facts) (out []trouble) {
	for _, s := range f.unknown {
		out = append(out, trouble{v1alpha1.ReasonUnknownMember, s.problem()})
	}
	return out
}

func (s stranger) problem() v1alpha1.Problem {
	if !s.rejoined {
		return v1alpha1.Problem{
			Cause: fmt.Sprintf("etcd member %s does not match any approved TalosMachine.", where(s.Member)),
			Steps: conditions.Do("Approve the TalosMachine of " + s.Label() + ", or reset the node"),
		}
	}
	cause := fmt.Sprintf("etcd member %s rejoined after it was removed, and Quorate will remove it again", where(s.Member))
	if s.hindered != "" {
		cause += " once this is resolved"
	}
	return v1alpha1.Problem{
		Cause: cause, Detail: s.hindered, Steps: conditions.Do("Reset or power off the node of " + s.Label() + " to prevent it from rejoining"),
	}
}

// doubled says which TalosMachine to delete before a count does, which may mean any.
func doubled(f facts) (out []trouble) {
	for _, pair := range f.twins {
		both := pair[0] + " and " + pair[1]
		out = append(out, troubleOf(v1alpha1.ReasonCountDiffers, "TalosMachines "+both+" refer to the same machine.",
			"Delete one of "+both+"; this does not affect the machine"))
	}
	return out
}

func miscounted(f facts) []trouble {
	step := "Delete a TalosMachine that is not needed, or raise the count (to 1, 3 or 5) to grow the cluster"
	switch {
	case f.approved == f.count:
		return nil
	case f.approved < f.count:
		step = "Approve another TalosMachine, or lower the count (to 1, 3 or 5) to shrink the cluster"
	}
	cause := fmt.Sprintf("Approved control plane nodes: %d, but spec.controlPlane.count is %d.", f.approved, f.count)
	return []trouble{troubleOf(v1alpha1.ReasonCountDiffers, cause, step)}
}
