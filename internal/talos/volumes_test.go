package talos

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	"github.com/siderolabs/talos/pkg/machinery/resources/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
)

func volumesOf(r *Restorer) func(context.Context) (any, error) { return any1(r.Volumes) }

// havingVolumes is a machine with EPHEMERAL and these.
func havingVolumes(volumes ...*block.VolumeStatus) func(*server) {
	return func(s *server) { s.played.volumes = append(s.played.volumes[:1:1], volumes...) }
}

// covers: C-12
func TestVolumes(t *testing.T) {
	partition := func(id string) *block.VolumeStatus { return volumeOf(id, block.VolumeTypePartition, "/dev/vdb1") }
	b := loadBundle(t)
	for _, c := range []struct {
		name    string
		volumes []*block.VolumeStatus
		want    []string
	}{
		{"one disk", nil, []string{}},
		{"all promoted", []*block.VolumeStatus{partition("LOG"), partition("KUBELET"), partition("ETCD"), partition("CRI")}, []string{"CRI", "ETCD", "KUBELET", "LOG"}},
		{"etcd's alone", []*block.VolumeStatus{partition("ETCD"), volumeOf("CRI", block.VolumeTypeDirectory, "")}, []string{"ETCD"}},
		{"what a restore has no business with", []*block.VolumeStatus{partition("STATE"), partition("META"), partition("u-data"), partition("IMAGECACHE")}, []string{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRestorer(t, b, Options{Address: newServer(t, b, havingVolumes(c.volumes...)).address})
			got, err := r.Volumes(t.Context())
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("got %q, %v, want %q", got, err, c.want)
			}
		})
	}
}

// The order of the node's list is its own, and two looks at one node are the same.
func TestVolumesAreSorted(t *testing.T) {
	all := []*block.VolumeStatus{volumeOf("LOG", block.VolumeTypePartition, "/dev/vdb2"), volumeOf("CRI", block.VolumeTypePartition, "/dev/vdb1")}
	if got, err := apart(all); err != nil || !slices.Equal(got, []string{"CRI", "LOG"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

// A control plane that bootstraps etcd by itself is not to be wiped.
func TestVolumesOfAFounder(t *testing.T) {
	b := loadBundle(t)
	for kind, want := range map[machine.Type]error{machine.TypeInit: ErrFounds, machine.TypeControlPlane: nil} {
		s := newServer(t, b, havingVolumes())
		is := config.NewMachineType()
		is.SetMachineType(kind)
		s.create(t, is)
		if _, err := newRestorer(t, b, Options{Address: s.address}).Volumes(t.Context()); !errors.Is(err, want) {
			t.Errorf("type %s: got %v, want %v", kind, err, want)
		}
	}
}

// Only a node that knows no control plane by discovery looks for etcd at the endpoint alone.
func TestJoinsAt(t *testing.T) {
	b := loadBundle(t)
	for discovered, want := range map[string][]string{"192.0.2.11": nil, "": {"192.0.2.12"}, "192.0.2.13": {"192.0.2.12"}} {
		s := newServer(t, b, havingVolumes())
		found, endpoint := k8s.NewEndpoint(k8s.ControlPlaneNamespaceName, k8s.ControlPlaneDiscoveredEndpointsID), k8s.NewEndpoint(k8s.ControlPlaneNamespaceName, k8s.ControlPlaneKubernetesEndpointsID)
		if discovered != "" {
			found.TypedSpec().Addresses = []netip.Addr{netip.MustParseAddr(discovered)}
		}
		endpoint.TypedSpec().Addresses = []netip.Addr{netip.MustParseAddr("192.0.2.12")}
		own := network.NewNodeAddress(network.NamespaceName, network.NodeAddressCurrentID)
		own.TypedSpec().Addresses = []netip.Prefix{netip.MustParsePrefix("192.0.2.13/24")}
		s.create(t, found, endpoint, own)
		if got, err := newRestorer(t, b, Options{Address: s.address}).JoinsAt(t.Context()); err != nil || !slices.Equal(got, want) {
			t.Errorf("discovered %q: got %q, %v, want %q", discovered, got, err, want)
		}
	}
}

func TestVolumesThatAreNotThereYet(t *testing.T) {
	waiting := volumeOf("ETCD", block.VolumeTypePartition, "")
	for _, c := range []failure{
		{name: "partition without a place", server: havingVolumes(waiting), restore: volumesOf, kind: ErrNotReady,
			message: "list the volumes at NODE: the node is not ready yet: ETCD is waiting; wait for the node to boot, and check its console if it does not"},
		{name: "EPHEMERAL without a place", server: func(s *server) { s.played.volumes[0].TypedSpec().Location = "" }, restore: volumesOf, kind: ErrNotReady,
			message: "list the volumes at NODE: the node is not ready yet: EPHEMERAL is waiting; wait for the node to boot, and check its console if it does not"},
		{name: "a container", restore: volumesOf, kind: ErrNoPartition,
			server: func(s *server) {
				*s.played.volumes[0].TypedSpec() = block.VolumeStatusSpec{Type: block.VolumeTypeDirectory, Phase: block.VolumePhaseReady}
			},
			message: "list the volumes at NODE: the node has no EPHEMERAL partition to wipe: EPHEMERAL is a directory; " + remedies[ErrNoPartition]},
		{name: "no volumes", server: func(s *server) { s.played.volumes = nil }, restore: volumesOf, kind: ErrFailed,
			message: "list the volumes at NODE: the node returned an error: the response is empty" + logs},
		{name: "no EPHEMERAL", server: func(s *server) { s.played.volumes = s.played.volumes[1:] }, restore: volumesOf, kind: ErrFailed,
			message: "list the volumes at NODE: the node returned an error: the response is empty" + logs},
	} {
		t.Run(c.name, c.run)
	}
}
