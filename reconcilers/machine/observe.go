package machine

import (
	"context"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// observed is what one reconcile has read.
type observed struct {
	machine *v1alpha1.TalosMachine
	// cluster is nil if it does not exist. machines are all of its machines.
	cluster  *v1alpha1.TalosCluster
	machines []v1alpha1.TalosMachine
	// bundle and view are nil if they could not be read, and the errors say why.
	bundle             *talos.Bundle
	view               *etcd.View
	bundleErr, viewErr error

	// kubernetes is the API that has the machine's Node, and node is the Node's name.
	kubernetes Kubernetes
	node       string
	// nodeless is set if there is no Node to drain: it is gone, or the TalosMachine holder has it too.
	nodeless bool
	holder   string
}

func (s *observed) isControlPlane() bool { return s.machine.Spec.Role == v1alpha1.MachineControlPlane }

func (s *observed) clusterKey() types.NamespacedName {
	return types.NamespacedName{Namespace: s.machine.Namespace, Name: s.machine.Spec.ClusterRef.Name}
}

// self returns what identifies the machine's member.
func (s *observed) self() guard.Machine {
	self := controlplane.Describe(s.machine)
	if s.node != "" {
		self.Hostnames = append(self.Hostnames, s.node)
	}
	return self
}

// others returns the other control plane nodes that may own a member.
func (s *observed) others() (out []guard.Machine) {
	for _, m := range controlplane.Among(s.machines) {
		if m.UID != s.machine.UID {
			other := controlplane.Describe(m)
			other.Leaving = !m.DeletionTimestamp.IsZero()
			out = append(out, other)
		}
	}
	return out
}

// target returns the member of the machine that is to be removed next, if one is listed.
func (s *observed) target() (target guard.Member, verdict guard.Removal, listed bool) {
	target, verdict, listed = guard.Next(s.view.Members, guard.MembersOf(s.view.Members, s.self(), s.others()))
	return target, removal.CheckVoters(verdict, target, s.view.Members, s.machines), listed
}

// observer reads the machine's cluster.
type observer struct {
	state *observed
	out   *outcome
	live  client.Reader
	plane Plane
}

func (o *observer) readCluster(ctx context.Context) error {
	cluster, err := cycle.Get[v1alpha1.TalosCluster](ctx, o.live, o.state.clusterKey())
	if cluster != nil {
		o.state.cluster = cluster
	}
	return err
}

// readControlPlane reads the secrets and the members. A worker whose Node is known needs neither.
func (o *observer) readControlPlane(ctx context.Context) error {
	s := o.state
	if s.bundle, s.bundleErr = o.plane.Bundle(ctx, s.cluster); s.isControlPlane() && s.bundleErr != nil {
		return o.out.fail(ctx, v1alpha1.Problem{
			Cause: "Cannot remove the etcd member without a usable secrets bundle", Detail: conditions.OneLine(s.bundleErr),
		})
	}
	return o.readMembers(ctx)
}

// readMembers reads the machines and, for a control plane node, the etcd members.
func (o *observer) readMembers(ctx context.Context) (err error) {
	s := o.state
	if s.machines, err = o.plane.Machines(ctx, s.machine.Namespace, s.cluster.Name); err != nil || !s.isControlPlane() {
		return err
	}
	if s.view, s.viewErr = o.plane.View(ctx, s.bundle, s.machines, s.cluster.Status.ClusterID); s.viewErr != nil {
		s.view = nil
	}
	return nil
}

// withVerifiedNode calls use with a read-only client of a machine, if that belongs to the bundle's cluster.
func withVerifiedNode(ctx context.Context, dial Dial, bundle *talos.Bundle, m *v1alpha1.TalosMachine, use func(Node) error) error {
	node, err := dial(bundle, m, talos.Reader)
	if err != nil {
		return err
	}
	defer func() { _ = node.Close() }()
	if err := node.VerifyCluster(ctx); err != nil {
		return err
	}
	return use(node)
}
