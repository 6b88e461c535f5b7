package restoring

import (
	"net"
	"net/url"
	"slices"
	"strconv"
)

// Without cluster discovery, a wiped node knows only its cluster endpoint. It finds etcd if that is the
// address of a member, or leads to an API server, which lists the others.

// IsAt reports whether a host is the node's Talos API address, or that of its etcd member.
func (n Node) IsAt(host string) bool {
	return n.Host() == host || slices.ContainsFunc(n.PeerURLs, func(peer string) bool {
		at, err := url.Parse(peer)
		return err == nil && at.Hostname() == host
	})
}

// OutsideEndpoints returns the cluster endpoints, as host:port, of each control plane node that depends on
// one and finds no node of the restore there. Such an endpoint is a load balancer, a virtual IP, or a node that is gone.
func OutsideEndpoints(nodes []Node) (out [][]string) {
	planes := slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return !n.ControlPlane() })
	if len(planes) < 2 {
		return nil
	}
	for _, n := range planes {
		if len(n.JoinsAt) == 0 || slices.ContainsFunc(planes, func(o Node) bool { return slices.ContainsFunc(n.JoinsAt, o.IsAt) }) {
			continue
		}
		var addresses []string
		for _, host := range n.JoinsAt {
			addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(n.EndpointPort)))
		}
		if !slices.ContainsFunc(out, func(known []string) bool { return slices.Equal(known, addresses) }) {
			out = append(out, addresses)
		}
	}
	return out
}

// ChangeEndpoint tells the user how to fix an unreachable cluster endpoint.
const ChangeEndpoint = "Point cluster.controlPlane.endpoint to a control plane node in the Talos configuration of every node, or enable cluster discovery."

func (p Prospect) deadEndpoint() []Block {
	return blockIf(p.DeadEndpoint != "", BlockedDeadEndpoint,
		"The cluster endpoint %s is not a control plane node and does not accept connections, and cluster discovery is not available. "+
			"After being wiped, the nodes could not find etcd. %s If the nodes can reach the endpoint, use the offline restore, which only warns: %s",
		p.DeadEndpoint, ChangeEndpoint, p.Recovery.Command())
}
