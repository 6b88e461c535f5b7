package controlplane

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// Describe is a control plane in the words by which its etcd member can be told:
// what was recorded of the member, where the machine is or is said to be, and what it
// is called.
func Describe(m *v1alpha1.TalosMachine) guard.Machine {
	out := guard.Machine{Name: m.Name}
	for _, address := range []string{m.Status.Address, m.Spec.Endpoint, m.Status.EtcdAddress} {
		if host := hostOf(address); host != "" && !slices.Contains(out.Hosts, host) {
			out.Hosts = append(out.Hosts, host)
		}
	}
	for _, name := range []string{m.Spec.Hostname, m.Status.NodeName} {
		if name != "" && !slices.Contains(out.Hostnames, name) {
			out.Hostnames = append(out.Hostnames, name)
		}
	}
	if e := m.Status.EtcdMember; e != nil {
		out.MemberID, _ = strconv.ParseUint(string(e.ID), 16, 64) // the schema lets nothing else through
		for _, u := range e.PeerURLs {
			out.PeerURLs = append(out.PeerURLs, string(u))
		}
	}
	return out
}

// Approved tells whether a machine is a control plane that a person has let in; one
// that is being deleted is so until it is gone.
func Approved(m *v1alpha1.TalosMachine) bool {
	return m.Spec.Role == v1alpha1.MachineControlPlane && m.Spec.Approved
}

// Address is a machine's host name or IP address, without port or brackets: the one
// that answered last, else the one that spec.endpoint has.
func Address(m *v1alpha1.TalosMachine) string {
	if m.Status.Address != "" {
		return hostOf(m.Status.Address)
	}
	return hostOf(m.Spec.Endpoint)
}

// APIAddress is where the machine API is; without a port it is Talos' own.
func APIAddress(m *v1alpha1.TalosMachine) string {
	if _, port, err := net.SplitHostPort(m.Spec.Endpoint); err == nil {
		return net.JoinHostPort(Address(m), port)
	}
	return Address(m)
}

func hostOf(endpoint string) string {
	if host, _, err := net.SplitHostPort(endpoint); err == nil {
		return host
	}
	return strings.Trim(endpoint, "[]")
}

// Twins are pairs of machines that have recorded the same member of etcd: two objects for one
// machine. Of three the first is in two pairs, so that each pair is one machine less.
func Twins(machines []*v1alpha1.TalosMachine) (out [][2]string) {
	first := map[v1alpha1.HexID]string{}
	for _, m := range machines {
		e := m.Status.EtcdMember
		if e == nil {
			continue
		}
		if name, have := first[e.ID]; have {
			out = append(out, [2]string{name, m.Name})
			continue
		}
		first[e.ID] = m.Name
	}
	return out
}

// Among returns the approved control planes among some machines.
func Among(machines []v1alpha1.TalosMachine) (out []*v1alpha1.TalosMachine) {
	for i := range machines {
		if Approved(&machines[i]) {
			out = append(out, &machines[i])
		}
	}
	return out
}
