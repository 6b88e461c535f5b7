package machine

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/internal/drain"
)

// traits are what is known of a machine by which its Node can be told. A name alone
// proves nothing: another cluster, or the machine's successor, may have the same one.
type traits struct {
	// machine is the TalosMachine's name.
	machine string
	// reported is what the machine itself calls its Node, and systemUUID and addresses
	// are what it says of itself; empty while it does not answer.
	reported   string
	systemUUID string
	addresses  []string
	// recorded is the name of the machine's Node as it was known before, and
	// recordedUUID what that Node said; the latter is empty where nothing was proved.
	recorded, recordedUUID string
	// places are where the machine is by its endpoint, its last address and its etcd
	// member: IP addresses or host names.
	places []string
	// declared is spec.hostname.
	declared string
}

// proves tells whether the Node is the machine.
func (t traits) proves(n *corev1.Node) bool {
	uuid := strings.ToLower(n.Status.NodeInfo.SystemUUID)
	switch {
	case t.reported != "":
		return n.Name == t.reported && (uuid != "" && uuid == t.systemUUID || hasAddress(n, t.addresses) || hasAddress(n, t.places))
	case t.recordedUUID != "":
		return n.Name == t.recorded && uuid == t.recordedUUID
	}
	return hasAddress(n, t.places)
}

// holds tells whether the Node is to be left alone for the sake of this machine, which
// stays: it was proved to be its Node, or lives where the machine is said to be.
func (t traits) holds(n *corev1.Node) bool {
	if t.recordedUUID != "" {
		return n.Name == t.recorded && strings.ToLower(n.Status.NodeInfo.SystemUUID) == t.recordedUUID
	}
	return drain.NodeReady(n) && hasAddress(n, t.places)
}

// hasAddress compares IP addresses alone: the other addresses of a Node are names.
func hasAddress(n *corev1.Node, places []string) bool {
	return slices.ContainsFunc(n.Status.Addresses, func(a corev1.NodeAddress) bool {
		ip, err := netip.ParseAddr(a.Address)
		return err == nil && slices.ContainsFunc(places, func(place string) bool {
			other, err := netip.ParseAddr(place)
			return err == nil && other.Unmap() == ip.Unmap()
		})
	})
}

// whose is what came of the search for a machine's Node.
type whose struct {
	// node is the machine's; nil if it is gone, is another machine's too, or cannot be
	// told.
	node *corev1.Node
	// holder is the TalosMachine that stays and has the Node too; "" for none.
	holder string
	// doubt is why it cannot be told, and what to do; "" if it can.
	doubt string
}

// nodeOf finds the machine's Node among those of its cluster. The others are the
// machines of the cluster that stay.
func nodeOf(nodes []corev1.Node, t traits, others []traits) whose {
	var proved []*corev1.Node
	for i := range nodes {
		if t.proves(&nodes[i]) {
			proved = append(proved, &nodes[i])
		}
	}
	switch len(proved) {
	case 0:
		return whose{doubt: t.doubt(nodes, others)}
	case 1:
		if holder := holderOf(proved[0], others); holder != "" {
			return whose{holder: holder}
		}
		return whose{node: proved[0]}
	}
	return whose{doubt: fmt.Sprintf("Nodes %s and %s are both at %s. Set spec.endpoint to an IP address that only this machine has.", proved[0].Name, proved[1].Name, t.whereabouts())}
}

func holderOf(n *corev1.Node, others []traits) string {
	if i := slices.IndexFunc(others, func(o traits) bool { return o.holds(n) }); i >= 0 {
		return others[i].machine
	}
	return ""
}

// doubt is why the machine may have a Node although none was proved to be it; "" if its
// Node is gone.
func (t traits) doubt(nodes []corev1.Node, others []traits) string {
	if t.reported == "" && t.recordedUUID != "" {
		return "" // the Node that was proved is gone, or is another machine by now
	}
	name := t.name()
	if name == "" {
		return fmt.Sprintf("the machine does not report its Node name, and no Node has the address %s. Set spec.endpoint to an IP address of its Node. "+
			"If the Node no longer exists, set spec.hostname to its former name.", t.whereabouts())
	}
	i := slices.IndexFunc(nodes, func(n corev1.Node) bool { return sameName(n.Name, name) })
	if i < 0 || holderOf(&nodes[i], others) != "" {
		return ""
	}
	return fmt.Sprintf("Node %s has the machine's name, but may be a different machine: the Node has %s, and the machine is at %s. "+
		"If it is this machine, set spec.endpoint to the Node's IP address. Otherwise, set spec.hostname to the former name of this machine's Node.",
		nodes[i].Name, addressesOf(&nodes[i]), t.whereabouts())
}

// sameName tells whether both may be one machine's: a short name is one with any domain.
func sameName(a, b string) bool {
	shortA, domainA, _ := strings.Cut(strings.ToLower(a), ".")
	shortB, domainB, _ := strings.Cut(strings.ToLower(b), ".")
	return shortA == shortB && (domainA == domainB || domainA == "" || domainB == "")
}

// name is what the machine's Node is called, as far as anybody knows.
func (t traits) name() string { return cmp.Or(t.reported, t.declared, t.recorded) }

// whereabouts are all places where the machine is known to be.
func (t traits) whereabouts() string {
	var out []string
	for _, place := range slices.Concat(t.addresses, t.places) {
		if !slices.Contains(out, place) {
			out = append(out, place)
		}
	}
	return strings.Join(out, ", ")
}

func addressesOf(n *corev1.Node) string {
	var ips []string
	for _, a := range n.Status.Addresses {
		if _, err := netip.ParseAddr(a.Address); err == nil {
			ips = append(ips, a.Address)
		}
	}
	if len(ips) == 0 {
		return "no IP address"
	}
	return "the address " + strings.Join(ips, ", ")
}
