package controlplane

import (
	"maps"
	"slices"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/talos"
)

func TestMemberOptions(t *testing.T) {
	advertising := func(address string) func(*v1alpha1.TalosMachine) {
		return func(m *v1alpha1.TalosMachine) { m.Status.EtcdAddress = address }
	}
	got := MemberOptions(&talos.Bundle{},
		machine("not-inspected", "192.0.2.11", nil),
		machine("one-address", "192.0.2.12:50001", advertising("192.0.2.12")),
		machine("behind-an-alias", "cp-3.example.com:50001", advertising("2001:db8::13")),
	)
	endpoints := []string{"https://192.0.2.11:2379", "https://192.0.2.12:2379", "https://[2001:db8::13]:2379"}
	aliases := map[string]string{"2001:db8::13": "cp-3.example.com"}
	if !slices.Equal(got.Endpoints, endpoints) || !maps.Equal(got.Aliases, aliases) {
		t.Errorf("got %q with the aliases %v, want %q with %v", got.Endpoints, got.Aliases, endpoints, aliases)
	}
}
