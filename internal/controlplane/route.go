package controlplane

import (
	"cmp"
	"net"
	"strconv"

	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
)

// Route has the two addresses at which a node's etcd may be reachable. Behind NAT, only the host of the Talos API
// leads to the node. With a management network, etcd listens only on the advertised address. In both cases, and
// with a DNS alias, etcd's certificate names only the advertised address.
type Route struct {
	// API is the host of the Talos API, without a port.
	API string
	// Advertised is etcd's own address, or empty if that is unknown.
	Advertised string
}

func routeOf(m *v1alpha1.TalosMachine) Route {
	return Route{API: Address(m), Advertised: m.Status.EtcdAddress}
}

func (r Route) url() string {
	return "https://" + net.JoinHostPort(cmp.Or(r.Advertised, r.API), strconv.Itoa(constants.EtcdClientPort))
}

// OptionsAt lead to the members at these routes, and to no other one.
func OptionsAt(b *talos.Bundle, routes ...Route) etcd.Options {
	o := etcd.Options{TLS: b.EtcdTLS(), Aliases: map[string]string{}}
	for _, r := range routes {
		o.Endpoints = append(o.Endpoints, r.url())
		if r.Advertised != "" && r.Advertised != r.API {
			o.Aliases[r.Advertised] = r.API
		}
	}
	return o
}

// MemberOptions lead to the machines' own members of etcd, and to no other one.
func MemberOptions(b *talos.Bundle, machines ...*v1alpha1.TalosMachine) etcd.Options {
	var routes []Route
	for _, m := range machines {
		routes = append(routes, routeOf(m))
	}
	return OptionsAt(b, routes...)
}

// EtcdURL is where the machine's member of etcd serves clients.
func EtcdURL(m *v1alpha1.TalosMachine) string { return routeOf(m).url() }
