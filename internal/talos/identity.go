package talos

import (
	"context"
	"errors"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/resources/hardware"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
)

// Identity is what a machine and its Node in Kubernetes both say of themselves, and no
// other machine says. Either part may be missing.
type Identity struct {
	// SystemUUID is the one of the hardware, in lower case. Some boards are sold with
	// the same one.
	SystemUUID string
	// Addresses are the IP addresses that the kubelet reports.
	Addresses []string
}

// Identity is what the node says of itself. What the node does not know yet is left out.
func (n *Node) Identity(ctx context.Context) (Identity, error) {
	var out Identity
	system, err := get(ctx, n.client, "read the machine UUID", hardware.NewSystemInformation(hardware.SystemInformationID))
	switch {
	case err == nil:
		out.SystemUUID = strings.ToLower(system.TypedSpec().UUID)
	case !errors.Is(err, ErrNotFound):
		return Identity{}, err
	}
	ips, err := get(ctx, n.client, "read the Node addresses", k8s.NewNodeIP(k8s.NamespaceName, k8s.KubeletID))
	switch {
	case err == nil:
		for _, address := range ips.TypedSpec().Addresses {
			out.Addresses = append(out.Addresses, address.String())
		}
	case !errors.Is(err, ErrNotFound):
		return Identity{}, err
	}
	return out, nil
}
