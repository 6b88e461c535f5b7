package restoring

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// wiping takes the own node out of the old etcd and erases all others. The step is over
// when none has data in two looks, one at once after the other: all wipes are through
// then, so that no node that was seen empty has come to the old cluster since.
func (t *turn) wiping() {
	if t.empty() {
		t.confirm = true
		t.enter(v1alpha1.StepRecovering)
	}
}

// empty asks for all that is needed until no etcd but a dead own one is left, and tells
// whether that is so.
func (t *turn) empty() bool {
	if !t.ownLeft() {
		return false
	}
	clean := true
	for i := range t.Nodes {
		n := &t.Nodes[i]
		if n.ControlPlane() && n.Machine != t.Own {
			clean = t.wipe(n) && clean
		}
	}
	return clean
}

// wipe asks for a node's wipe where that is due, and tells whether it has no data.
func (t *turn) wipe(n *Node) bool {
	seen := t.seen.Nodes[n.Machine]
	asked := n.ResetAt != nil
	same := asked && n.BootID == seen.BootID
	switch {
	case seen.Mute != "":
		t.awaitBoot(n, seen)
	case seen.Unread != "" && asked:
		t.wait(n.Machine + " cannot be checked for etcd data: " + seen.Unread)
	case !seen.Data && seen.Unread == "":
		if same && t.now.Sub(*n.ResetAt) < t.l.Repeat {
			t.wait(n.Machine + " is being wiped and has not rebooted yet")
			return false
		}
		if !asked && n.LeftAt != nil && n.BootID == seen.BootID {
			t.reset(n, "it has left etcd and must reboot before it can rejoin")
			return false
		}
		return true
	case t.guarded(n) && seen.serves():
		t.unasked(seen)
	case t.guarded(n) && seen.unwitnessed():
		t.unwitnessed(seen)
	case !asked:
		t.reset(n, "")
	case !same:
		t.resetAgain(n, "it has rebooted and has etcd data again")
	case t.due(*n):
		t.reset(n, "it has not rebooted since "+clock(*n.ResetAt))
	default:
		t.wait(fmt.Sprintf("%s still has etcd data after the wipe requested at %s", n.Machine, clock(*n.ResetAt)))
	}
	return false
}

// rebootTime is how long a wiped node may be unreachable before its error is reported.
const rebootTime = 5 * time.Minute

func (t *turn) awaitBoot(n *Node, seen Seen) {
	if n.ResetAt != nil && t.now.Sub(*n.ResetAt) < rebootTime {
		t.wait(n.Machine + " is rebooting after its wipe")
		return
	}
	t.wait(n.Machine + " is unreachable, possibly rebooting: " + seen.Mute)
}

// guarded tells whether a node's data may be that of the recovered etcd: the target's,
// once all were seen without any.
func (t *turn) guarded(n *Node) bool {
	return t.Step == v1alpha1.StepRecovering && n.Machine == t.Target
}

// due tells whether a wipe that was asked for in the running boot is asked for again. A
// node that wipes already does not take it for another one.
func (t *turn) due(n Node) bool {
	since := t.now.Sub(*n.ResetAt)
	return since >= t.l.Repeat || !n.Answered && since >= t.l.Doubt
}

// reset asks for a node's wipe. It is the one way to one, and leads to none for what runs the
// recovered etcd.
func (t *turn) reset(n *Node, why string) {
	if t.spared(*n) {
		t.wait(n.Machine + " is running the recovered etcd and will not be wiped")
		return
	}
	n.BootID, n.ResetAt, n.Answered = t.seen.Nodes[n.Machine].BootID, &t.now, false
	n.Resets++
	t.ask(ActReset, n.Machine, why)
}

// ownLeft tells whether the own node is no member of a living old etcd, and has it
// leave if it is. Once others were wiped, a node that came back to the old etcd and has
// no quorum there cannot leave: it is stale, and wiped last.
func (t *turn) ownLeft() bool {
	own := t.node(t.Own)
	if own == nil {
		return true
	}
	seen := t.seen.Nodes[own.Machine]
	if t.begun() {
		if seen.Etcd == nil || !seen.Etcd.listsItself() {
			return true
		}
		t.leave(own, "it is still serving the old etcd")
		return false
	}
	switch {
	case seen.Mute != "":
		t.wait(own.Machine + ", where the controller runs, is unreachable: " + seen.Mute)
	case seen.Unread == "" && !seen.Data, t.seen.Old != nil && len(t.membersOf(t.seen.Old, *own)) == 0:
		if own.LeftAt == nil {
			own.LeftAt, own.BootID = &t.now, seen.BootID
		}
		return true
	default:
		t.leave(own, "the controller runs on this node")
	}
	if t.now.Sub(t.Since) > t.l.Leave {
		t.Failure = fmt.Sprintf("%s, where the controller runs, could not leave etcd within %s. No node was wiped.", own.Machine, t.l.Leave)
	}
	return false
}

func (t *turn) leave(own *Node, why string) {
	own.LeftAt, own.BootID = &t.now, t.seen.Nodes[own.Machine].BootID
	t.ask(ActLeave, own.Machine, why)
}

// begun tells whether a wipe was asked for.
func (t *turn) begun() bool {
	for _, n := range t.Nodes {
		if n.ResetAt != nil {
			return true
		}
	}
	return false
}

func clock(at time.Time) string { return at.UTC().Format("15:04:05") }

// ownJoined wipes the own node, last of all: the process that decides this may end with
// it, so the intent is in the state before, and trusted for some time.
func (t *turn) ownJoined(listed []guard.Member) bool {
	own := t.node(t.Own)
	if own == nil || t.OwnDone {
		return true
	}
	seen := t.seen.Nodes[own.Machine]
	asked := t.OwnWipeAt != nil
	same := asked && own.BootID == seen.BootID
	members := t.membersOf(listed, *own)
	switch {
	case voter(members), t.spared(*own):
		t.OwnDone = true
		return true
	case seen.Mute != "":
		t.awaitBoot(own, seen)
	case len(members) > 0:
		t.learns(own, seen, members[0].ID)
	case !asked && !seen.Data && own.BootID != seen.BootID && !seen.Service.hasGivenUp() && t.now.Sub(*t.RejoinSince) < t.l.Join:
		t.wait(own.Machine + " has rebooted since leaving etcd and has not rejoined yet")
	case !asked:
		t.OwnWipeAt = &t.now
		t.reset(own, "all other nodes have joined")
	case t.now.Sub(*t.OwnWipeAt) < t.l.Repeat, !same && !seen.Data && !seen.Service.hasGivenUp() && t.now.Sub(*t.OwnWipeAt) < t.l.Join:
		t.wait(own.Machine + " was wiped at " + clock(*t.OwnWipeAt) + " and has not rejoined etcd yet")
	default:
		why := "it has not joined since " + clock(*t.OwnWipeAt)
		t.OwnWipeAt = &t.now
		if same {
			t.reset(own, why)
		} else {
			t.resetAgain(own, why)
		}
	}
	return false
}

// Target is the control plane to recover on: the first by name that is not the own one, of
// those that the others find; empty if there is none.
func Target(nodes []Node, own string) string {
	for _, among := range [][]Node{lookedAt(nodes), nodes} {
		var names []string
		for _, n := range among {
			if n.ControlPlane() && n.Machine != own {
				names = append(names, n.Machine)
			}
		}
		if len(names) > 0 {
			return slices.Min(names)
		}
	}
	return ""
}

// FirstFound is the first of some nodes at which the others look for etcd once they are
// wiped; the first of all where any will do or none is looked at, and empty without any.
func FirstFound(nodes []Node) Node {
	if at := lookedAt(nodes); len(at) > 0 {
		return at[0]
	}
	return slices.Concat(nodes, []Node{{}})[0]
}

// lookedAt are the control planes at which wiped nodes look for etcd, if they do not know
// them all: without cluster discovery they have the cluster's endpoint alone.
func lookedAt(nodes []Node) (out []Node) {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.JoinsAt...)
	}
	for _, n := range nodes {
		if n.ControlPlane() && slices.ContainsFunc(addresses, n.IsAt) {
			out = append(out, n)
		}
	}
	return out
}

// Unfound tells whether the others would look for etcd at the own node alone, which is not
// recovered on: none of them would join.
func Unfound(nodes []Node, own string) bool {
	at := lookedAt(nodes)
	return len(at) == 1 && at[0].Machine == own
}

// Rehome is the state for a process on another node than the one that began: while all
// are wiped, the node that it runs on is the one that is spared until the end. Later
// nothing depends on where it runs. here is empty outside the control planes.
func (s State) Rehome(here string) State {
	if s.Step != v1alpha1.StepWiping || s.Own == here {
		return s
	}
	target := s.Target
	if target == here {
		target = Target(s.Nodes, here)
	}
	if target == "" {
		return s
	}
	s.Own, s.Target = here, target
	return s
}
