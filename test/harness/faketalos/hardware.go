package faketalos

import (
	"net/netip"

	"github.com/google/uuid"
	"github.com/siderolabs/talos/pkg/machinery/resources/hardware"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
)

// SystemUUID is the one of the machine's hardware, which its kubelet reports too.
func (n *Node) SystemUUID() string {
	return uuid.NewSHA1(uuid.NameSpaceURL, []byte(n.dir)).String()
}

func (n *Node) system() *hardware.SystemInformation {
	r := hardware.NewSystemInformation(hardware.SystemInformationID)
	r.TypedSpec().UUID = n.SystemUUID()
	return r
}

// nodeIP is what the kubelet is told to report as its address.
func (n *Node) nodeIP() *k8s.NodeIP {
	r := k8s.NewNodeIP(k8s.NamespaceName, k8s.KubeletID)
	r.TypedSpec().Addresses = []netip.Addr{netip.MustParseAddr(n.IP)}
	return r
}
