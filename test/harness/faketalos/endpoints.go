package faketalos

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
)

// Balancer is the value of Options.Endpoint for a load balancer in front of the API servers. It does not
// forward etcd's port, so a node learns where etcd is only from Kubernetes.
const Balancer = "load balancer"

// balancerHost is an address of the cluster's network that no node and no Service has.
const balancerHost = 99

// startBalancer accepts connections and closes them. The simulated nodes do not connect through it.
func (c *Cluster) startBalancer() (err error) {
	if c.balancer, err = net.Listen("tcp", c.network.Address(balancerHost, kubePort)); err != nil {
		return fmt.Errorf("start the load balancer: %w", err)
	}
	go func() {
		for conn, err := c.balancer.Accept(); err == nil; conn, err = c.balancer.Accept() {
			_ = conn.Close()
		}
	}()
	return nil
}

// SetEndpoint changes Options.Endpoint in the configuration of every node.
func (c *Cluster) SetEndpoint(to string) {
	c.mu.Lock()
	c.endpoint = to
	c.mu.Unlock()
	for _, n := range c.Nodes() {
		if b, err := n.current(); err == nil {
			b.resolveEndpoint()
		}
	}
}

func (c *Cluster) currentEndpoint() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endpoint
}

func addressesOf(nodes []*Node) (out []netip.Addr) {
	for _, n := range nodes {
		out = append(out, netip.MustParseAddr(n.IP))
	}
	return out
}

// resolveEndpoint publishes what a node knows without Kubernetes: the control planes that discovery
// reports, and the address of the cluster endpoint.
func (b *boot) resolveEndpoint() {
	c := b.node.cluster
	var discovered []netip.Addr
	endpoint := netip.MustParseAddrPort(c.balancer.Addr().String()).Addr()
	if to := c.currentEndpoint(); to == "" {
		discovered = addressesOf(c.ControlPlanes())
	} else if n := c.Node(to); n != nil {
		endpoint = netip.MustParseAddr(n.IP)
	}
	b.publishEndpoint(k8s.ControlPlaneDiscoveredEndpointsID, discovered)
	b.publishEndpoint(k8s.ControlPlaneKubernetesEndpointsID, []netip.Addr{endpoint})
	// The state is in memory, and fails only if another goroutine has just written the same.
	_ = safe.StateModify(b.ctx, b.resources, k8s.NewKubePrismEndpoints(k8s.NamespaceName, k8s.KubePrismEndpointsID), func(r *k8s.KubePrismEndpoints) error {
		r.TypedSpec().Endpoints = []k8s.KubePrismEndpoint{{Host: endpoint.String(), Port: constants.DefaultControlPlanePort}}
		return nil
	})
}

// followEndpoints adds the API servers that the EndpointSlices list, while the cluster endpoint leads to
// one of them. The node keeps the last list until it reboots.
func (b *boot) followEndpoints() {
	c := b.node.cluster
	for pause(b.ctx, podsEvery) == nil {
		b.resolveEndpoint()
		serving := slices.DeleteFunc(c.ControlPlanes(), func(n *Node) bool { return !n.hasAPIServer(b.ctx) })
		if behind := c.Node(c.currentEndpoint()); len(serving) > 0 && (behind == nil || slices.Contains(serving, behind)) {
			b.publishEndpoint(k8s.ControlPlaneAPIServerEndpointsID, addressesOf(serving))
		}
	}
}

// hasAPIServer reports whether the node runs an API server or, without Kubernetes, would run one.
func (n *Node) hasAPIServer(ctx context.Context) bool {
	_, err := n.MemberID(ctx)
	return err == nil && (n.kube == nil || n.APIServerPID() != 0)
}

func (b *boot) publishEndpoint(id resource.ID, addresses []netip.Addr) {
	_ = safe.StateModify(b.ctx, b.resources, k8s.NewEndpoint(k8s.ControlPlaneNamespaceName, id), func(r *k8s.Endpoint) error {
		r.TypedSpec().Addresses = addresses
		return nil
	})
}

// etcdEndpoints merges all of the node's Endpoint resources, as Talos does. etcd need not run there.
func (b *boot) etcdEndpoints(ctx context.Context) (out []string) {
	all, _ := safe.StateListAll[*k8s.Endpoint](ctx, b.resources) // The state is in memory.
	for r := range all.All() {
		for _, address := range r.TypedSpec().Addresses {
			out = append(out, net.JoinHostPort(address.String(), etcdClientPort))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
