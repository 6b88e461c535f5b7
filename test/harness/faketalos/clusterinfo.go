package faketalos

import (
	"net/netip"

	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/cluster"
	"github.com/siderolabs/talos/pkg/machinery/resources/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
)

// info names the Talos cluster: the ID is the secrets bundle's.
func (n *Node) info() *cluster.Info {
	r := cluster.NewInfo()
	r.TypedSpec().ClusterID = n.cluster.authority.bundle.Cluster.ID
	r.TypedSpec().ClusterName = clusterName
	return r
}

// clusterName is what the machine configuration calls every cluster here.
const clusterName = "talos"

func (n *Node) machineType() *config.MachineType {
	r := config.NewMachineType()
	switch {
	case n.worker:
		r.SetMachineType(machine.TypeWorker)
	case n.Name == n.cluster.options.Founder:
		r.SetMachineType(machine.TypeInit)
	default:
		r.SetMachineType(machine.TypeControlPlane)
	}
	return r
}

// discovered are the control planes by cluster discovery: none without it.
func (n *Node) discovered() *k8s.Endpoint {
	r := k8s.NewEndpoint(k8s.ControlPlaneNamespaceName, k8s.ControlPlaneDiscoveredEndpointsID)
	if n.cluster.options.Endpoint == "" {
		r.TypedSpec().Addresses = n.cluster.endpointAddresses()
	}
	return r
}

// clusterEndpoint is what the cluster's endpoint is resolved to.
func (n *Node) clusterEndpoint() *k8s.Endpoint {
	r := k8s.NewEndpoint(k8s.ControlPlaneNamespaceName, k8s.ControlPlaneKubernetesEndpointsID)
	r.TypedSpec().Addresses = n.cluster.endpointAddresses()
	return r
}

func (c *Cluster) endpointAddresses() (out []netip.Addr) {
	for _, n := range c.ControlPlanes() {
		if c.endpointLeadsTo(n) {
			out = append(out, netip.MustParseAddr(n.IP))
		}
	}
	return out
}

// endpointLeadsTo tells whether the cluster's endpoint stands for a control plane: for each,
// unless the options name one.
func (c *Cluster) endpointLeadsTo(n *Node) bool {
	return c.options.Endpoint == "" || c.options.Endpoint == n.Name
}
