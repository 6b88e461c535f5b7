package restoring

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestTwins(t *testing.T) {
	const plane = v1alpha1.MachineControlPlane
	a := Node{Machine: "cp-a", Address: "192.0.2.1:50000", Role: plane, BootID: "a", MemberID: 0xa}
	for _, tt := range []struct {
		name  string
		nodes []Node
		want  string
	}{
		{"two machines", []Node{a, {Machine: "cp-b", Address: "192.0.2.2", Role: plane, BootID: "b", MemberID: 0xb}}, "[]"},
		{"two of which nothing is known", []Node{{Machine: "cp-a", Role: plane}, {Machine: "cp-b", Role: plane}}, "[]"},
		{"one address", []Node{a, {Machine: "cp-b", Address: "192.0.2.1", Role: plane}}, "[{cp-a cp-b both have the address 192.0.2.1}]"},
		{"one boot", []Node{a, {Machine: "cp-b", Address: "cp-a.example.com", Role: plane, BootID: "a"}}, "[{cp-a cp-b both have the boot ID a}]"},
		{"one member", []Node{a, {Machine: "cp-b", Address: "cp-a.example.com", Role: plane, MemberID: 0xa}}, "[{cp-a cp-b both have etcd member 000000000000000a}]"},
		{"a worker there", []Node{a, {Machine: "worker-0", Address: "192.0.2.1", Role: v1alpha1.MachineWorker}}, "[]"},
		{"a worker there before", []Node{{Machine: "worker-0", Address: "192.0.2.1", Role: v1alpha1.MachineWorker}, a}, "[]"},
		{"three of one", []Node{a, {Machine: "cp-b", Address: "192.0.2.1", Role: plane}, {Machine: "cp-c", Address: "192.0.2.1", Role: plane}},
			"[{cp-a cp-b both have the address 192.0.2.1} {cp-a cp-c both have the address 192.0.2.1}]"},
	} {
		if got := fmt.Sprint(Twins(tt.nodes)); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
