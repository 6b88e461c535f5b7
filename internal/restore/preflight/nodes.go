package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/talos"
)

// Node is a machine, and what it reported.
type Node struct {
	restore.Node
	// Etcd is the response of a control plane node's etcd member.
	Etcd restore.Probe
	// Err is the error of the Talos API, and EtcdErr the error of etcd.
	Err, EtcdErr error

	machine *v1alpha1.TalosMachine
	api     restore.Describer
	disk    disk
	// lacksKey is set if the node's configuration does not have the bundle's encryption key.
	lacksKey bool
	// keyErr is why the configuration could not be searched for that key.
	keyErr error
}

// nodesOf returns the nodes as their TalosMachines describe them. Only the marker needs the workers.
func nodesOf(r Request) (nodes []Node) {
	for i := range r.Machines {
		m := &r.Machines[i]
		if controlplane.Approved(m) || m.Spec.Approved && r.Operation != nil {
			nodes = append(nodes, Node{machine: m, Node: restore.Node{
				Machine: m.Name, NodeName: m.Status.NodeName, Address: controlplane.APIAddress(m), Role: m.Spec.Role, PeerURLs: controlplane.Describe(m).PeerURLs,
			}})
		}
	}
	return nodes
}

// RestoreNodes returns the nodes as a marker lists them.
func (f *Facts) RestoreNodes() (nodes []restore.Node) {
	for _, n := range f.Nodes {
		nodes = append(nodes, n.Node)
	}
	return nodes
}

// Latest returns the response of the etcd member with the highest revision, or nil if no member responded.
func (f *Facts) Latest() (latest *restore.Probe) {
	for _, n := range f.Nodes {
		if n.Etcd.MemberID != 0 && (latest == nil || n.Etcd.Revision > latest.Revision) {
			latest = &n.Etcd
		}
	}
	return latest
}

// surveyNodes queries the Talos API and etcd of all nodes at once.
func (f *Facts) surveyNodes(ctx context.Context, s Sources) error {
	if s.BundleErr != nil {
		return s.BundleErr
	}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		api, address, err := s.Dial(n.machine)
		n.api, n.Address, n.Err = api, cmp.Or(address, n.Address), err
	}
	limited, cancel := context.WithTimeout(ctx, s.NodeTimeout)
	defer cancel()
	parallel.For(len(f.Nodes), func(i int) { f.Nodes[i].query(limited, s, f.isOffline()) })
	if f.isOffline() {
		return nil // The command first leaves nodes out, and then warns about the other ones.
	}
	if !slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.ControlPlane() && n.Err != nil }) { // Such a node may be the endpoint.
		f.prospect.DeadEndpoint = DeadEndpoint(ctx, f.RestoreNodes())
	}
	for _, n := range f.Nodes {
		if err := cmp.Or(n.Err, n.etcdError()); err != nil && n.ControlPlane() && f.blockingError(n) == nil {
			return err
		}
	}
	return nil
}

func (n Node) etcdError() error {
	if n.EtcdErr == nil {
		return nil
	}
	return fmt.Errorf("query etcd on the node: %w", n.EtcdErr)
}

func (n *Node) query(ctx context.Context, s Sources, offline bool) {
	switch {
	case n.Err != nil:
		return
	case !n.ControlPlane():
		name, _ := n.api.NodeName(ctx) // A worker that does not respond keeps its recorded name.
		n.NodeName = cmp.Or(name, n.NodeName)
		return
	}
	probed := make(chan struct{})
	go func(address string) {
		defer close(probed)
		if etcd, err := s.Probe(ctx, address); err != nil {
			n.EtcdErr = err
		} else {
			n.Etcd = etcd
		}
	}(n.Address)
	// A broken node may not report its cluster. Offline, the Talos CA has to be proof enough.
	if !offline {
		n.Err = n.api.VerifyCluster(ctx)
	}
	if n.Err == nil {
		n.Err = restore.Describe(ctx, n.api, &n.Node)
	}
	if n.Err == nil {
		has, err := n.api.HasEncryptionKey(ctx) // Only an administrator may read the configuration.
		n.lacksKey, n.keyErr = err == nil && !has, err
	}
	if <-probed; n.EtcdErr == nil {
		n.MemberID, n.PeerURLs = n.Etcd.MemberID, n.Etcd.PeerURLs()
	}
	if offline {
		n.Machine = cmp.Or(n.NodeName, n.Address)
	}
}

// keyDoubts warns after a rotation of the key that encrypts Secrets. It blocks nothing, because a snapshot from after
// the rotation is fine, and its metadata does not say which keys it needs.
func (f *Facts) keyDoubts() (doubts []string) {
	var names []string
	for _, n := range f.Nodes {
		if n.lacksKey {
			names = append(names, n.Machine)
		}
		if n.keyErr != nil {
			doubts = append(doubts, fmt.Sprintf("Could not check whether the machine configuration of %s can decrypt the restored Secrets: %v.", n.Machine, n.keyErr))
		}
	}
	if len(names) == 0 {
		return doubts
	}
	return append(doubts, fmt.Sprintf("The machine configuration of %s does not contain the secrets bundle's encryption key, so the API servers may be unable to decrypt "+
		"the restored Secrets. Before you continue, make sure that the configuration has every key or KMS provider that was in use when the snapshot was taken.", strings.Join(names, ", ")))
}

// uncertainErrors may be due to the network or the clock of the user's computer, or may pass by themselves.
var uncertainErrors = []error{
	talos.ErrUnreachable, talos.ErrWrongCA, talos.ErrWrongCertificate, talos.ErrExpired, talos.ErrNotReady, talos.ErrLate, talos.ErrFailed,
	context.DeadlineExceeded, context.Canceled,
}

// blockingError returns the error with which a node blocks the restore, or nil. For the controller that is any error.
// A plan is made on another network, so an uncertain error blocks only if the controller has reported it too.
func (f *Facts) blockingError(n Node) error {
	if !n.ControlPlane() || f.isOffline() && !talos.CannotBeWiped(n.Err) { // The offline command asks again after the confirmation.
		return nil
	}
	reported := func(reason string) bool {
		ready := meta.FindStatusCondition(n.machine.Status.Conditions, v1alpha1.ConditionReady)
		return f.Operation != nil || ready != nil && ready.Reason == reason
	}
	uncertain := slices.ContainsFunc(uncertainErrors, func(e error) bool { return errors.Is(n.Err, e) })
	switch {
	case n.Err != nil && (!uncertain || reported(v1alpha1.ReasonMachineUnreachable)):
		return n.Err
	case reported(v1alpha1.ReasonMemberUnhealthy):
		return n.etcdError()
	}
	return nil
}

// findOwn finds the machine that the controller runs on.
func (f *Facts) findOwn(ctx context.Context, s Sources) error {
	if f.ControllerNode == "" || s.Hosting == gate.Elsewhere {
		return nil
	}
	var node corev1.Node
	_ = s.Kube.Get(ctx, client.ObjectKey{Name: f.ControllerNode}, &node) // Without its addresses, only the names count.
	reported := map[string]string{}
	for _, n := range f.Nodes {
		reported[n.Machine] = n.NodeName
	}
	f.Own = machineOf(f.Machines, f.ControllerNode, node.Status.Addresses, reported)
	for i := range f.Nodes {
		// The job finds out from this name where it runs.
		if n := &f.Nodes[i]; n.machine == f.Own && n.ControlPlane() {
			n.NodeName = cmp.Or(n.NodeName, f.ControllerNode)
		}
	}
	return nil
}

// machineOf returns the TalosMachine of a Node, or nil. reported has the Node name that each machine's Talos API reports.
// Names count before addresses, and an observed address before spec.endpoint, which may be out of date.
func machineOf(machines []v1alpha1.TalosMachine, name string, addresses []corev1.NodeAddress, reported map[string]string) *v1alpha1.TalosMachine {
	isAt := func(m *v1alpha1.TalosMachine) bool {
		return slices.ContainsFunc(addresses, func(a corev1.NodeAddress) bool { return a.Address == controlplane.Address(m) })
	}
	for _, matches := range []func(m v1alpha1.TalosMachine) bool{
		func(m v1alpha1.TalosMachine) bool { return strings.EqualFold(m.Status.NodeName, name) },
		func(m v1alpha1.TalosMachine) bool { return strings.EqualFold(m.Spec.Hostname, name) },
		func(m v1alpha1.TalosMachine) bool { return strings.EqualFold(reported[m.Name], name) },
		func(m v1alpha1.TalosMachine) bool { return m.Status.Address != "" && isAt(&m) },
		func(m v1alpha1.TalosMachine) bool { return isAt(&v1alpha1.TalosMachine{Spec: m.Spec}) },
	} {
		if i := slices.IndexFunc(machines, matches); i >= 0 {
			return &machines[i]
		}
	}
	return nil
}
