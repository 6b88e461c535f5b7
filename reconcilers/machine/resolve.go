package machine

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
)

// resolver finds the machine's Node, in the Kubernetes cluster that the machine belongs to.
type resolver struct {
	state     *observed
	out       *outcome
	dial      Dial
	local     Kubernetes
	elsewhere Elsewhere
}

// resolveNode finds the Node to drain. There is none if it is gone, or if another TalosMachine has it too.
func (r *resolver) resolveNode(ctx context.Context) error {
	s := r.state
	remote, err := r.selectAPI()
	if err != nil {
		return r.unresolved(ctx, conditions.OneLine(err)+".")
	}
	own := traitsOf(s.machine)
	found, err := r.search(ctx, &own, otherTraits(s))
	switch {
	case err != nil && remote:
		return r.unresolved(ctx, fmt.Sprintf("the Kubernetes API of TalosCluster %s cannot be queried: %s. Correct spec.endpoint of the TalosCluster, or its secrets bundle.", s.cluster.Name, conditions.OneLine(err)))
	case err != nil:
		return err
	case found.node == nil && r.isClusterUnknown():
		return r.unresolved(ctx, fmt.Sprintf("a usable secrets bundle is required to determine its cluster: %s.", conditions.OneLine(s.bundleErr)))
	case found.doubt != "":
		return r.unresolved(ctx, found.doubt)
	case found.node != nil:
		s.node = found.node.Name
	default:
		s.node, s.nodeless, s.holder = own.name(), true, found.holder
	}
	return nil
}

// search tries the recorded Node first. If that is not the machine's, it asks the machine and lists all Nodes.
func (r *resolver) search(ctx context.Context, own *traits, others []traits) (whose, error) {
	if own.recordedUUID != "" {
		node := &corev1.Node{}
		err := r.state.kubernetes.Reader.Get(ctx, types.NamespacedName{Name: own.recorded}, node)
		if client.IgnoreNotFound(err) != nil {
			return whose{}, fmt.Errorf("get Node %s: %w", own.recorded, err)
		}
		if err == nil && own.proves(node) {
			return nodeOf([]corev1.Node{*node}, *own, others), nil
		}
	}
	if r.isClusterUnknown() {
		return whose{}, nil
	}
	r.tryReadIdentity(ctx, own)
	nodes, err := pick(ctx, r.state.kubernetes.Reader, &corev1.NodeList{}, func(n *corev1.Node) bool { return own.proves(n) || sameName(n.Name, own.name()) })
	if err != nil {
		return whose{}, fmt.Errorf("list Nodes: %w", err)
	}
	return nodeOf(nodes, *own, others), nil
}

// isClusterUnknown reports whether the Node may be in another cluster, which only the bundle can show.
func (r *resolver) isClusterUnknown() bool { return r.elsewhere != nil && r.state.bundleErr != nil }

// selectAPI sets the Kubernetes API that has the machine's Node, and reports whether it is another cluster's.
func (r *resolver) selectAPI() (remote bool, err error) {
	r.state.kubernetes = r.local
	if r.elsewhere == nil || r.isClusterUnknown() {
		return false, nil
	}
	other, err := r.elsewhere(r.state.bundle, r.state.cluster)
	if err != nil || other == nil {
		return false, err
	}
	r.state.kubernetes = *other
	return true, nil
}

// otherTraits returns the traits of the other approved machines that are not being deleted.
func otherTraits(s *observed) (out []traits) {
	for i := range s.machines {
		if m := &s.machines[i]; m.UID != s.machine.UID && m.Spec.Approved && m.DeletionTimestamp.IsZero() {
			out = append(out, traitsOf(m))
		}
	}
	return out
}

// traitsOf returns the traits that a machine's spec and status have.
func traitsOf(m *v1alpha1.TalosMachine) traits {
	known := controlplane.Describe(m)
	t := traits{
		machine: m.Name, recorded: m.Status.NodeName, recordedUUID: m.Status.NodeSystemUUID, declared: m.Spec.Hostname,
		places: known.Hosts,
	}
	for _, peer := range known.PeerURLs {
		if u, err := url.Parse(peer); err == nil && !slices.Contains(t.places, u.Hostname()) {
			t.places = append(t.places, u.Hostname())
		}
	}
	return t
}

// tryReadIdentity adds what the machine reports about itself, if it responds and belongs to its cluster.
func (r *resolver) tryReadIdentity(ctx context.Context, t *traits) {
	if r.state.bundle == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := withVerifiedNode(ctx, r.dial, r.state.bundle, r.state.machine, func(node Node) error { return readIdentity(ctx, r.out.log, node, t) })
	if err != nil {
		r.out.log.V(1).Info("failed to read the machine's identity", "why", err.Error())
	}
}

// readIdentity adds what a verified node reports about itself.
func readIdentity(ctx context.Context, log logr.Logger, node Node, t *traits) error {
	name, err := node.NodeName(ctx)
	if err != nil {
		return err
	}
	t.reported = name
	identity, err := node.Identity(ctx)
	if err != nil {
		log.V(1).Info("the machine reported only its Node name", "why", err.Error())
	}
	t.systemUUID, t.addresses = identity.SystemUUID, identity.Addresses
	return nil
}

func (r *resolver) unresolved(ctx context.Context, why string) error {
	p := v1alpha1.Problem{Cause: "Cannot identify the machine's Node", Detail: why}
	return r.out.stall(ctx, v1alpha1.ReasonNodeNameUnresolved, p)
}
