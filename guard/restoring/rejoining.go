package restoring

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
)

// rejoining waits until the recovered etcd lists every control plane, and then sees to
// kubelets that were not wiped, to the own node, and to alarms.
func (t *turn) rejoining() {
	if t.RejoinSince == nil {
		t.RejoinSince = &t.now
	}
	etcd, on := t.recovered(t.seen)
	if etcd == nil {
		t.unproven()
		return
	}
	t.LeftOutAt = nil
	t.leftMembers(etcd)
	t.removeUnstarted(on, etcd.Members)
	joined := true
	for i := range t.Nodes {
		n := &t.Nodes[i]
		if n.ControlPlane() && n.Machine != t.Own {
			joined = t.join(n, etcd.Members) && joined
		}
	}
	if !joined || !t.agentsAsked() || !t.ownJoined(etcd.Members) || !t.agentsDone() {
		return
	}
	if t.AlarmsAt == nil {
		t.ask(ActAlarms, t.Target, "")
		return
	}
	t.Done = true
	t.wait("etcd is recovered and all control plane nodes have joined")
}

// unproven waits for the recovered etcd. If no control plane has data, there is none; if a
// person has left out what it needed, it is given up.
func (t *turn) unproven() {
	if t.forsaken() {
		t.again()
		return
	}
	for _, n := range t.targetFirst() {
		seen := t.seen.Nodes[n.Machine]
		if seen.Mute != "" || seen.Unread != "" || seen.Data {
			t.wait("the recovered etcd on " + t.Target + " is not responding" + ill(t.seen.Nodes[t.Target]) + t.unreached())
			return
		}
	}
	t.confirm = true
	t.enter(v1alpha1.StepRecovering)
}

// join tells whether a node is a voter, and wipes it at a limited rate if it cannot
// come by itself: with data of the old cluster, or when Talos has given up.
func (t *turn) join(n *Node, listed []guard.Member) bool {
	members, seen := t.membersOf(listed, *n), t.seen.Nodes[n.Machine]
	switch {
	case voter(members), t.spared(*n):
		return true
	case seen.Mute != "":
		t.awaitBoot(n, seen)
	case seen.Unread != "":
		t.wait(n.Machine + " cannot be checked for etcd data: " + seen.Unread)
	case len(members) > 0:
		t.learns(n, seen, members[0].ID)
	case seen.Data:
		t.stale(n, seen, t.l.Stale, "it has stale etcd data and is not a member")
	default:
		t.late(n, seen)
	}
	return false
}

func voter(members []guard.Member) bool {
	for _, m := range members {
		if m.Started && !m.Learner {
			return true
		}
	}
	return false
}

// learns wipes a learner that nobody promotes any more, as after a reboot; it counts for
// no quorum, and no other learner can come meanwhile.
func (t *turn) learns(n *Node, seen Seen, as uint64) {
	if n.ListedAt == nil || n.ListedID != as {
		n.ListedAt, n.ListedID = &t.now, as
	}
	if t.now.Sub(*n.ListedAt) < t.l.Learner {
		t.wait(n.Machine + " is joining etcd and is not a voter yet")
		return
	}
	t.stale(n, seen, t.l.Learner, "it is still not a voter after "+t.l.Learner.String())
}

// late waits for a node without data, and reboots it once it has given up, or must have.
func (t *turn) late(n *Node, seen Seen) {
	switch {
	case seen.Service.hasGivenUp():
		t.stale(n, seen, t.l.Stale, "it has stopped trying to join etcd, and "+seen.Service.String())
	case t.now.Sub(*t.RejoinSince) >= t.l.Join:
		t.stale(n, seen, t.l.Join, "it did not join within "+t.l.Join.String())
	case len(n.JoinsAt) > 0 && !slices.ContainsFunc(n.JoinsAt, t.node(t.Target).IsAt):
		t.wait(n.Machine + " has not joined etcd yet, and needs the cluster endpoint " + strings.Join(n.JoinsAt, ", ") + " to find it")
	default:
		t.wait(n.Machine + " has not joined etcd yet")
	}
}

func (t *turn) stale(n *Node, seen Seen, rate time.Duration, why string) {
	again := n.StaleWipeAt != nil && n.BootID == seen.BootID && !n.Answered && t.now.Sub(*n.StaleWipeAt) >= t.l.Doubt
	if n.StaleWipeAt != nil && t.now.Sub(*n.StaleWipeAt) < rate && !again {
		t.wait(n.Machine + " was wiped again at " + clock(*n.StaleWipeAt) + ": " + why)
		return
	}
	n.StaleWipeAt = &t.now
	n.ListedAt = nil
	if again || n.ResetAt == nil {
		t.reset(n, why)
		return
	}
	t.resetAgain(n, why)
}

// agentsAsked restarts, once, the kubelets of nodes that are not wiped: what they hold
// is of before the rewind. It comes before the own node's wipe, so that the process
// that goes on after it finds kubelets that know it.
func (t *turn) agentsAsked() bool {
	if t.AgentsSince != nil {
		return true
	}
	t.AgentsSince = &t.now
	return !t.kubelets()
}

// kubelets asks for the restarts that are open, and tells whether there are any.
func (t *turn) kubelets() bool {
	open := false
	for _, n := range t.Nodes {
		if !n.ControlPlane() && n.AgentAt == nil {
			t.ask(ActKubelet, n.Machine, "")
			open = true
		}
	}
	return open
}

// agentsDone asks again until the time is over, and then says what did not come of it.
func (t *turn) agentsDone() bool {
	if t.now.Sub(*t.AgentsSince) < t.l.Agents {
		return !t.kubelets()
	}
	var late []string
	for _, n := range t.Nodes {
		if !n.ControlPlane() && n.AgentAt == nil {
			late = append(late, n.Machine)
		}
	}
	if len(late) > 0 && t.AgentWarning == "" {
		t.AgentWarning = "The kubelet on " + strings.Join(late, ", ") + " could not be restarted within " + t.l.Agents.String() +
			". Restart it manually, because it may have cached state from before the restore."
	}
	return true
}

// removeUnstarted has a learner removed that was added and never started, as when its node
// lost its power in between. Such a one has no name yet, by which Talos 1.13 would take it
// out before it adds the node anew; etcd then refuses that node for its peer URL, and every
// other one since it takes one learner at a time. A learner has no vote, so that its removal
// costs no quorum. on is a node of the recovered etcd.
func (t *turn) removeUnstarted(on Node, listed []guard.Member) {
	m := unstarted(listed)
	if m == nil {
		t.Unstarted, t.UnstartedAt = 0, nil
		return
	}
	if t.Unstarted != m.ID {
		t.Unstarted, t.UnstartedAt = m.ID, &t.now
	}
	if t.now.Sub(*t.UnstartedAt) < t.l.Start || t.starts(*m) {
		return
	}
	t.ask(ActRemove, on.Machine, fmt.Sprintf("member %016x at %s, which prevents other nodes from joining", m.ID, strings.Join(m.PeerURLs, ", ")))
	t.acts[len(t.acts)-1].Member = m.ID
}

// unstarted is a learner that has not started; nil if there is none.
func unstarted(listed []guard.Member) *guard.Member {
	i := slices.IndexFunc(listed, func(m guard.Member) bool { return m.Learner && !m.Started })
	if i < 0 {
		return nil
	}
	return &listed[i]
}

// starts tells whether the learner may yet start: its node has data, or does not say.
func (t *turn) starts(m guard.Member) bool {
	return slices.ContainsFunc(t.targetFirst(), func(n Node) bool {
		seen := t.seen.Nodes[n.Machine]
		return (seen.Data || seen.Unread != "") && len(t.membersOf([]guard.Member{m}, n)) > 0
	})
}

// unreached says what a person can do where the target's etcd is healthy by the machine
// API, and its port for clients is not reached; empty if that is not so.
func (t *turn) unreached() string {
	seen := t.seen.Nodes[t.Target]
	if !seen.serves() {
		return ""
	}
	text := fmt.Sprintf("; make sure that port 2379 on %s is reachable from where the restore runs", t.Target)
	if m := unstarted(seen.Service.Members); m != nil {
		text += fmt.Sprintf(", or, if a control plane node does not join, remove the unstarted learner: %s", RemoveCommand(t.node(t.Target).Host(), m.ID))
	}
	return text
}

// RemoveCommand removes a member of the etcd on a host, by the machine API.
func RemoveCommand(host string, member uint64) string {
	return shell.Command("talosctl", "-n", host, "etcd", "remove-member", fmt.Sprintf("%016x", member))
}
