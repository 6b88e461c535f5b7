package machine

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/talos"
)

// resolve finds the machine's Node, in the cluster that the machine is of. A Node that
// is gone, or that another TalosMachine stands for too, is left alone.
func (c *machineCycle) resolve(ctx context.Context) error {
	if err := c.reach(); err != nil {
		return c.unresolved(ctx, conditions.OneLine(err)+".")
	}
	own := traitsOf(c.machine)
	found, err := c.search(ctx, &own, c.staying())
	switch {
	case err != nil && c.elsewhere:
		return c.unresolved(ctx, fmt.Sprintf("the Kubernetes API of TalosCluster %s cannot be queried: %s. Correct spec.endpoint of the TalosCluster, or its secrets bundle.", c.cluster.Name, conditions.OneLine(err)))
	case err != nil:
		return err
	case found.node == nil && c.unknown != nil:
		return c.unresolved(ctx, fmt.Sprintf("a usable secrets bundle is required to determine its cluster: %s.", conditions.OneLine(c.unknown)))
	case found.doubt != "":
		return c.unresolved(ctx, found.doubt)
	case found.node != nil:
		c.node = found.node.Name
	default:
		c.node, c.nodeless, c.holder = own.name(), true, found.holder
	}
	return nil
}

// search looks at the Node that was recorded, and if that is not the machine's any more,
// asks the machine and looks at all.
func (c *machineCycle) search(ctx context.Context, own *traits, others []traits) (whose, error) {
	if own.recordedUUID != "" {
		node := &corev1.Node{}
		err := c.kubernetes.Reader.Get(ctx, types.NamespacedName{Name: own.recorded}, node)
		if client.IgnoreNotFound(err) != nil {
			return whose{}, fmt.Errorf("get Node %s: %w", own.recorded, err)
		}
		if err == nil && own.proves(node) {
			return nodeOf([]corev1.Node{*node}, *own, others), nil
		}
	}
	if c.unknown != nil {
		return whose{}, nil //nolint:nilerr // resolve says that the cluster is not known
	}
	c.ownWords(ctx, own)
	nodes, err := pick(ctx, c.kubernetes.Reader, &corev1.NodeList{}, func(n *corev1.Node) bool { return own.proves(n) || sameName(n.Name, own.name()) })
	if err != nil {
		return whose{}, fmt.Errorf("list Nodes: %w", err)
	}
	return nodeOf(nodes, *own, others), nil
}

// reach finds the Kubernetes API that has the machine's Node: never the own one for a
// machine of another cluster.
func (c *machineCycle) reach() error {
	c.kubernetes = Kubernetes{Reader: c.Live, Drainer: c.Drainer}
	if c.Elsewhere == nil {
		return nil
	}
	if c.unknown = c.bundleErr; c.unknown != nil {
		return nil
	}
	other, err := c.Elsewhere(c.bundle, c.cluster)
	if err != nil {
		return err
	}
	if other != nil {
		c.kubernetes, c.elsewhere = *other, true
	}
	return nil
}

// staying are the other approved machines of the cluster that nobody deletes.
func (c *machineCycle) staying() (out []traits) {
	for i := range c.machines {
		if m := &c.machines[i]; m.UID != c.machine.UID && m.Spec.Approved && m.DeletionTimestamp.IsZero() {
			out = append(out, traitsOf(m))
		}
	}
	return out
}

// traitsOf are those that spec and status have.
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

// ownWords adds what the machine says of itself, if it answers and is of its cluster.
func (c *machineCycle) ownWords(ctx context.Context, t *traits) {
	if c.bundle == nil {
		return
	}
	node, err := c.Dial(c.bundle, c.machine, talos.Reader)
	if err != nil {
		return
	}
	defer func() { _ = node.Close() }() // nothing is written through it
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err = node.VerifyCluster(ctx); err == nil {
		err = c.introduce(ctx, node, t)
	}
	if err != nil {
		c.log.V(1).Info("failed to read the machine's identity", "why", err.Error())
	}
}

// introduce adds what a machine says of itself that was seen to be of its cluster.
func (c *machineCycle) introduce(ctx context.Context, node Node, t *traits) error {
	name, err := node.NodeName(ctx)
	if err != nil {
		return err
	}
	t.reported = name
	if n, ok := node.(identified); ok {
		who, err := n.Identity(ctx)
		if err != nil {
			c.log.V(1).Info("the machine reported only its Node name", "why", err.Error())
		}
		t.systemUUID, t.addresses = who.SystemUUID, who.Addresses
	}
	return nil
}

func (c *machineCycle) unresolved(ctx context.Context, why string) error {
	return c.stuck(ctx, v1alpha1.ReasonNodeNameUnresolved, "Cannot identify the machine's Node: "+why)
}
