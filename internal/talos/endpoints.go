package talos

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
)

// JoinsAt returns the addresses of the cluster endpoint if the node depends on them to find etcd after a
// wipe. It returns none if cluster discovery reports another control plane node.
func (c *client) JoinsAt(ctx context.Context) ([]string, error) {
	found, err := c.endpoints(ctx, k8s.ControlPlaneDiscoveredEndpointsID)
	if err != nil {
		return nil, err
	}
	if len(found) > 0 { // A node that cannot reach the discovery service still discovers itself.
		own, err := get(ctx, c, "read the node's addresses", network.NewNodeAddress(network.NamespaceName, network.NodeAddressCurrentID))
		if err != nil && !errors.Is(err, ErrNotFound) {
			return nil, err
		}
		if own == nil || slices.ContainsFunc(found, func(a string) bool { return !slices.Contains(texts(own.TypedSpec().IPs()), a) }) {
			return nil, nil
		}
	}
	return c.EndpointAddresses(ctx)
}

// EndpointAddresses returns the IP addresses to which the node resolves its cluster endpoint.
func (c *client) EndpointAddresses(ctx context.Context) ([]string, error) {
	return c.endpoints(ctx, k8s.ControlPlaneKubernetesEndpointsID)
}

// EndpointPort returns the port of the node's cluster endpoint. KubePrism's first backend is the only
// resource that has it without secrets, and exists even if KubePrism is off.
func (c *client) EndpointPort(ctx context.Context) (int, error) {
	found, err := get(ctx, c, "read the node's cluster endpoint", k8s.NewKubePrismEndpoints(k8s.NamespaceName, k8s.KubePrismEndpointsID))
	switch {
	case errors.Is(err, ErrNotFound), err == nil && len(found.TypedSpec().Endpoints) == 0:
		return constants.DefaultControlPlanePort, nil
	case err != nil:
		return 0, err
	}
	return int(found.TypedSpec().Endpoints[0].Port), nil
}

func (c *client) endpoints(ctx context.Context, id resource.ID) ([]string, error) {
	found, err := get(ctx, c, "read the node's control plane endpoints", k8s.NewEndpoint(k8s.ControlPlaneNamespaceName, id))
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return texts(found.TypedSpec().Addresses), nil
}

func texts(addresses []netip.Addr) (out []string) {
	for _, a := range addresses {
		out = append(out, a.String())
	}
	return out
}
