//go:build linux

package realnode

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/cluster"
)

// WaitAfterPowerCut waits until the API server can call the webhook again, and then for WaitManager.
//
// Ready pods do not show that. Their status is outdated until the kubelet is back, and the API server keeps
// idle connections to the old pods for 90 seconds. A request that gets such a connection times out.
func (c *Cluster) WaitAfterPowerCut(ctx context.Context) error {
	err := cluster.UntilStable(ctx, "the API server to reach the webhook", func(ctx context.Context) error {
		addresses, err := c.webhookAddresses(ctx)
		if err != nil {
			return err
		}
		for _, address := range addresses {
			if err := c.reachableFromAPIServer(ctx, address); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.WaitManager(ctx)
}

// webhookAddresses returns the ready endpoints of the webhook, and the peers of the API server's
// open connections to the same port.
func (c *Cluster) webhookAddresses(ctx context.Context) ([]string, error) {
	var list discoveryv1.EndpointSliceList
	if err := c.Client.List(ctx, &list, client.InNamespace("quorate-system"), client.MatchingLabels{discoveryv1.LabelServiceName: "quorate-webhook"}); err != nil {
		return nil, err
	}
	var addresses []string
	var port string
	for _, slice := range list.Items {
		for _, endpoint := range slice.Endpoints {
			if len(slice.Ports) > 0 && ptr.Deref(endpoint.Conditions.Ready, true) {
				port = strconv.Itoa(int(*slice.Ports[0].Port))
				addresses = append(addresses, net.JoinHostPort(endpoint.Addresses[0], port))
			}
		}
	}
	if len(addresses) == 0 {
		return nil, fmt.Errorf("the webhook has no ready endpoint: %w", errNotYet)
	}
	// Kubelets listen on the same port, so the filter leaves out the nodes' network.
	a := c.options.addresses()
	filter := fmt.Sprintf("dport = :%s and not dst [%s/%d]", port, a.Plane, a.PrefixLength)
	connections, err := c.plane.run(ctx, "ss", "-Htn", "state", "established", filter)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(connections) {
		fields := strings.Fields(line)
		addresses = append(addresses, fields[len(fields)-1])
	}
	return addresses, nil
}

func (c *Cluster) reachableFromAPIServer(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, err := c.plane.dial(ctx, address)
	if err != nil {
		return err
	}
	return conn.Close()
}
