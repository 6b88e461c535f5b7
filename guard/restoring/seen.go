package restoring

import (
	"cmp"
	"fmt"
	"net"
	"strings"

	"github.com/quorate/quorate/guard"
)

// Seen is what one look at a node told.
type Seen struct {
	// Mute says why the node did not answer; empty if it did.
	Mute string
	// BootID is that of the node's running kernel.
	BootID string
	// Data tells whether there is etcd data; Unread says why that is not known.
	Data   bool
	Unread string
	// Etcd is the linearizable answer of the node's member; nil, and Ill says why, if
	// there was none.
	Etcd *Etcd
	Ill  string
	// Service is what the machine API says of etcd where that gave no answer, where it
	// is being recovered, or where it has yet to join; nil, and
	// Unheard says why, where it was not asked or did not say.
	Service *Service
	Unheard string
}

// Etcd is the answer of a member that has a quorum behind it.
type Etcd struct {
	MemberID uint64
	Revision int64
	Members  []guard.Member
}

// listsItself tells whether the member is a started voter of what it lists.
func (e *Etcd) listsItself() bool {
	for _, m := range e.Members {
		if m.ID == e.MemberID {
			return m.Started && !m.Learner
		}
	}
	return false
}

// Observation is one look at all nodes. Members were asked after the data was read, so
// that who joins in between is not taken for stale.
type Observation struct {
	// Nodes are by machine.
	Nodes map[string]Seen
	// Old is the linearizable list of the old cluster, as another node than the own one
	// gave it; nil if none did.
	Old []guard.Member
}

// recovered is the answer of the recovered etcd, and the node that gave it: of a member
// that lists itself, at a revision that no other etcd has. Data proves nothing.
func (s State) recovered(seen Observation) (*Etcd, Node) {
	for _, n := range s.targetFirst() {
		if e := seen.Nodes[n.Machine].Etcd; s.proves(e) {
			return e, n
		}
	}
	return nil, Node{}
}

func (s State) proves(e *Etcd) bool {
	return e != nil && s.Floor > 0 && e.Revision >= s.Floor && e.listsItself()
}

func (s State) targetFirst() []Node {
	var first, rest []Node
	for _, n := range s.Nodes {
		switch {
		case !n.ControlPlane():
		case n.Machine == s.Target:
			first = append(first, n)
		default:
			rest = append(rest, n)
		}
	}
	return append(first, rest...)
}

// membersOf are the members of a list that are the node's.
func (s State) membersOf(listed []guard.Member, n Node) []guard.Member {
	var others []guard.Machine
	for _, o := range s.Nodes {
		if o.ControlPlane() && o.Machine != n.Machine {
			others = append(others, o.machine())
		}
	}
	return guard.MembersOf(listed, n.machine(), others)
}

// Unclaimed are the members of a list that none of the nodes stands for.
func Unclaimed(nodes []Node, listed []guard.Member) (out []guard.Member) {
	claimed := map[string]bool{}
	key := func(m guard.Member) string { return fmt.Sprint(m.ID, m.Name, m.PeerURLs) }
	s := State{Nodes: nodes}
	for _, n := range nodes {
		for _, m := range s.membersOf(listed, n) {
			claimed[key(m)] = true
		}
	}
	for _, m := range listed {
		if !claimed[key(m)] {
			out = append(out, m)
		}
	}
	return out
}

// machine leaves the member ID out: it is of before the restore, and a node gets
// another one each time it joins.
func (n Node) machine() guard.Machine {
	m := guard.Machine{Name: n.Machine, PeerURLs: n.PeerURLs, Hosts: []string{n.Host()}}
	if n.NodeName != "" {
		m.Hostnames = []string{n.NodeName}
	}
	return m
}

// Host is the node's address without the port, if it has one.
func (n Node) Host() string { return hostOf(n.Address) }

// hostOf is an address without the port, if it has one.
func hostOf(address string) string {
	if h, _, err := net.SplitHostPort(address); err == nil {
		return h
	}
	return address
}

// Service is a node's etcd as the node's machine API has it: a second witness where etcd
// itself cannot be asked. It tells no revision, so that it proves no recovery.
type Service struct {
	// State is Talos' word, as Running or Failed; Says what the service told last.
	State, Says string
	Healthy     bool
	// MemberID and Members are those of a healthy one: its own, and the linearizable list.
	MemberID uint64
	Members  []guard.Member
}

// preparing tells whether Talos has yet to start etcd: nothing has failed, and nothing runs.
func (s *Service) preparing() bool {
	return s != nil && (s.State == "Preparing" || s.State == "Waiting")
}

// hasGivenUp reports whether the service stays down until the node reboots. Talos tries to join for 30 minutes.
func (s *Service) hasGivenUp() bool {
	return s != nil && (s.State == "Failed" || s.State == "Finished")
}

// serves tells whether the node runs a healthy etcd, as a voter of what it lists.
func (s Seen) serves() bool {
	return s.Etcd == nil && s.Service != nil && s.Service.Healthy && (&Etcd{MemberID: s.Service.MemberID, Members: s.Service.Members}).listsItself()
}

// unwitnessed tells whether neither etcd nor the machine API said how etcd is.
func (s Seen) unwitnessed() bool { return s.Etcd == nil && s.Service == nil }

func (s Service) String() string {
	if !s.Healthy {
		return strings.TrimSuffix(fmt.Sprintf("the Talos API reports etcd as %s: %s", s.State, s.Says), ": ")
	}
	var names []string
	for _, m := range s.Members {
		names = append(names, cmp.Or(m.Name, "an unnamed member"))
	}
	return fmt.Sprintf("the Talos API reports etcd as %s and healthy, with members %s", s.State, strings.Join(names, ", "))
}

// unasked gives up where the target runs a healthy etcd that nobody can ask whether it is
// the recovered one. Whatever it is, it is not wiped.
func (t *turn) unasked(seen Seen) {
	t.Failure = fmt.Sprintf("Cannot verify that %s is running the recovered etcd%s. The node will not be wiped for this reason. "+
		"Make sure that port 2379 on %s is reachable from where the restore runs, or run the command from a machine that can reach it.",
		t.Target, ill(seen), t.Target)
}

// unwitnessed waits for a word on the target's etcd.
func (t *turn) unwitnessed(seen Seen) {
	t.wait(t.Target + " has etcd data, but neither etcd nor the Talos API reports the state of etcd" + ill(seen))
}
