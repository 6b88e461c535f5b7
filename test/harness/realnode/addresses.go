//go:build linux

package realnode

import "fmt"

// addresses are those of every cluster of one IP family. Clusters can share them, because each network ends at its own switch.
// The exported fields are for the templates.
type addresses struct {
	// Plane is the control plane's address, and PlaneHost is its form in a URL.
	Plane, PlaneHost string
	// PrefixLength is that of the network of the control plane and the nodes.
	PrefixLength int
	// Any is the unspecified address.
	Any                    string
	AllPods, Services, DNS string

	apiService             string
	nodeFormat, podsFormat string
}

var (
	ipv4 = addresses{
		Plane: "10.77.0.1", PlaneHost: "10.77.0.1", nodeFormat: "10.77.0.%d", PrefixLength: 24, Any: "0.0.0.0",
		AllPods: "10.78.0.0/16", podsFormat: "10.78.%d.0/24",
		Services: "10.79.0.0/16", apiService: "10.79.0.1", DNS: "10.79.0.10",
	}
	ipv6 = addresses{
		Plane: "fd77::1", PlaneHost: "[fd77::1]", nodeFormat: "fd77::%d", PrefixLength: 64, Any: "::",
		AllPods: "fd78::/48", podsFormat: "fd78:0:0:%d::/64",
		Services: "fd79::/112", apiService: "fd79::1", DNS: "fd79::10",
	}
)

func (o Options) addresses() addresses {
	if o.IPv6 {
		return ipv6
	}
	return ipv4
}

func (a addresses) apiServer() string { return a.PlaneHost + ":6443" }

func (a addresses) node(number int) string { return fmt.Sprintf(a.nodeFormat, 10+number) }

// podNetwork differs between the clusters of a Network, so that a test can tell whose pod an address is.
func (a addresses) podNetwork(site, node int) string { return fmt.Sprintf(a.podsFormat, 32*site+node) }
