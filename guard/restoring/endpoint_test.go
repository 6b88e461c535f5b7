package restoring

import (
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestOutsideEndpoints(t *testing.T) {
	for _, tt := range []struct {
		name          string
		joinsAt       []string
		controlPlanes int
		want          [][]string
	}{
		{"discovery", nil, 3, nil},
		{"a control plane node", []string{"192.0.2.2"}, 3, nil},
		{"another address of a control plane node", []string{"198.51.100.1"}, 3, nil},
		{"several addresses, of which one is a node", []string{"192.0.2.50", "192.0.2.3"}, 3, nil},
		{"a worker", []string{"192.0.2.9"}, 3, [][]string{{"192.0.2.9:443"}}},
		{"no node", []string{"192.0.2.50", "2001:db8::1"}, 3, [][]string{{"192.0.2.50:443", "[2001:db8::1]:443"}}},
		{"nobody has to join", []string{"192.0.2.50"}, 1, nil},
	} {
		nodes := started(v1alpha1.StepWiping).Nodes[3-tt.controlPlanes:]
		nodes[0].PeerURLs = []string{"https://198.51.100.1:2380"}
		for i := range nodes {
			nodes[i].JoinsAt, nodes[i].EndpointPort = tt.joinsAt, 443
		}
		if got := OutsideEndpoints(nodes); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestWaitingForANodeToJoin(t *testing.T) {
	const gaveUp = "it has stopped trying to join etcd, and the Talos API reports etcd as Failed"
	for _, tt := range []struct {
		name   string
		node   Node
		seen   Seen
		want   string
		extras int
	}{
		{"still trying", Node{}, Seen{Service: &Service{State: "Preparing"}}, "cp-b has not joined etcd yet", 0},
		{"given up", Node{}, Seen{Service: &Service{State: "Failed"}}, "wiping cp-b (" + gaveUp + ")", 0},
		{"given up after its wipe", Node{ResetAt: before(time.Hour)}, Seen{Service: &Service{State: "Failed"}}, "wiping cp-b (" + gaveUp + ")", 1},
		{"given up again", Node{StaleWipeAt: before(time.Minute), Answered: true}, Seen{Service: &Service{State: "Failed"}}, "cp-b was wiped again at 11:59:00: " + gaveUp, 0},
		{"behind a load balancer", Node{JoinsAt: []string{"192.0.2.50"}}, Seen{}, "cp-b has not joined etcd yet, and needs the cluster endpoint 192.0.2.50 to find it", 0},
		{"rebooting", Node{ResetAt: before(time.Minute)}, Seen{Mute: "refused"}, "cp-b is rebooting after its wipe", 0},
		{"off for long", Node{ResetAt: before(rebootTime)}, Seen{Mute: "refused"}, "cp-b is unreachable, possibly rebooting: refused", 0},
	} {
		s := started(v1alpha1.StepRejoining)
		tt.node.Machine, tt.node.Address = "cp-b", "192.0.2.2"
		s.Nodes[1] = tt.node
		d := Next(s, Observation{Nodes: map[string]Seen{"cp-a": {Data: true, Etcd: etcdOf(1000, "cp-a", "cp-c")}, "cp-b": tt.seen}}, noon, Limits{})
		if d.Note != tt.want || d.State.ExtraWipes != tt.extras {
			t.Errorf("%s: got %q with %d extra wipes, want %q with %d", tt.name, d.Note, d.State.ExtraWipes, tt.want, tt.extras)
		}
	}
}
