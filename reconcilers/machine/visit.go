package machine

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
)

// finalizer keeps an approved machine until it has left its cluster. One that nobody
// let in has nothing to leave.
func (c *machineCycle) finalizer(ctx context.Context) error {
	if !c.machine.Spec.Approved {
		return nil
	}
	return c.AddFinalizer(ctx, v1alpha1.FinalizerMachine)
}

// visit asks the machine who it is, and records what it says. A machine that does not
// answer keeps what was recorded.
func (c *machineCycle) visit(ctx context.Context) error {
	c.machine.Status.ClusterEndpoint = "" // An old value of a dead machine would block deletions for ever.
	reason, message := c.firstProblem(ctx)
	if reason == "" {
		c.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonAsAsked, c.wellMessage())
		c.Again = usual
		return nil
	}
	c.SetCondition(v1alpha1.ConditionReady, false, reason, message)
	c.Again = blocked
	return nil
}

func (c *machineCycle) wellMessage() string {
	if c.controlPlane() {
		return "The Talos API is reachable, the Node is Ready, and the etcd member is a healthy voter."
	}
	return "The Talos API is reachable, and the Node is Ready."
}

// firstProblem returns why the machine is not Ready, or empty strings if it is.
func (c *machineCycle) firstProblem(ctx context.Context) (reason, message string) {
	var err error
	switch {
	case !c.machine.Spec.Approved:
		return v1alpha1.ReasonNotApproved, "The machine is not approved. Set spec.approved to true."
	case c.cluster == nil:
		return v1alpha1.ReasonClusterNotFound, fmt.Sprintf("TalosCluster %s does not exist in this namespace. Create it, or delete this TalosMachine.", c.machine.Spec.ClusterRef.Name)
	}
	if c.bundle, err = c.Plane.Bundle(ctx, c.cluster); err != nil {
		return v1alpha1.ReasonBundleUnusable, conditions.Sentence(err)
	}
	if reason, message = c.identify(ctx); reason != "" {
		return reason, message
	}
	if c.nodeTrouble != "" {
		return v1alpha1.ReasonNodeNotReady, c.nodeTrouble
	}
	return "", ""
}

// identify records the machine's address, Node and etcd member. One that does not
// answer where it was last is looked for at its endpoint.
func (c *machineCycle) identify(ctx context.Context) (reason, message string) {
	reason, message = c.identifyAt(ctx, c.machine)
	moved := c.machine.DeepCopy()
	moved.Status.Address = ""
	if reason == v1alpha1.ReasonMachineUnreachable && controlplane.Address(moved) != controlplane.Address(c.machine) {
		return c.identifyAt(ctx, moved)
	}
	return reason, message
}

func (c *machineCycle) identifyAt(ctx context.Context, at *v1alpha1.TalosMachine) (reason, message string) {
	node, err := c.Dial(c.bundle, at, talos.Reader)
	if err != nil {
		return v1alpha1.ReasonMachineUnreachable, conditions.Sentence(err)
	}
	defer func() { _ = node.Close() }() // nothing is written through it
	if err := node.VerifyCluster(ctx); err != nil {
		return visitReason(err), conditions.Sentence(err)
	}
	self := traitsOf(c.machine)
	if err := c.introduce(ctx, node, &self); err != nil {
		return visitReason(err), conditions.Sentence(err)
	}
	c.machine.Status.Address = controlplane.Address(at)
	c.nodeTrouble = c.recordNode(ctx, self)
	c.recordReboot(ctx, at)
	if !c.controlPlane() {
		return "", ""
	}
	c.recordEndpoint(ctx, node)
	return c.recordMember(ctx, node)
}

// endpointResolver is an optional part of Node, which cannot grow because other programs implement it.
type endpointResolver interface {
	EndpointAddresses(context.Context) ([]string, error)
}

var _ endpointResolver = (*talos.Node)(nil)

// recordEndpoint records the cluster endpoint for the rule machine-delete-is-endpoint.
func (c *machineCycle) recordEndpoint(ctx context.Context, node Node) {
	if resolver, ok := node.(endpointResolver); ok {
		if addresses, err := resolver.EndpointAddresses(ctx); err == nil && len(addresses) == 1 {
			c.machine.Status.ClusterEndpoint = addresses[0]
		}
	}
}

func visitReason(err error) string {
	if errors.Is(err, talos.ErrOtherCluster) {
		return v1alpha1.ReasonOtherCluster
	}
	return v1alpha1.ReasonMachineUnreachable
}

// recordMember takes down the member while it is healthy: by that it is known later,
// when the machine may not answer any more.
func (c *machineCycle) recordMember(ctx context.Context, node Node) (reason, message string) {
	id, err := node.MemberID(ctx)
	if errors.Is(err, talos.ErrNotFound) {
		return v1alpha1.ReasonMemberUnhealthy, "Talos reports no etcd member on this machine. etcd is unhealthy or has not joined the cluster yet."
	}
	if err != nil {
		return v1alpha1.ReasonMemberUnhealthy, conditions.Sentence(err)
	}
	members, err := node.Members(ctx)
	if err != nil {
		return v1alpha1.ReasonMemberUnhealthy, conditions.Sentence(err)
	}
	for _, m := range members {
		if m.ID != id {
			continue
		}
		c.machine.Status.EtcdMember = recordOf(m)
		if m.Learner {
			return v1alpha1.ReasonMemberUnhealthy, "The machine's etcd member is still a learner: it replicates the log but cannot vote yet."
		}
		return "", ""
	}
	return v1alpha1.ReasonMemberUnhealthy, fmt.Sprintf("The machine reports etcd member ID %x, which is not in the member list.", id)
}

// maxPeerURLs is what the API allows.
const maxPeerURLs = 5

func recordOf(m talos.Member) *v1alpha1.MachineEtcdMember {
	out := &v1alpha1.MachineEtcdMember{ID: etcd.FormatID(m.ID)}
	for _, u := range m.PeerURLs[:min(len(m.PeerURLs), maxPeerURLs)] {
		out.PeerURLs = append(out.PeerURLs, v1alpha1.URL(u))
	}
	return out
}

// recordNode takes down the machine's Node, and what that says of itself once it is
// proved to be the machine. It answers what is wrong with the Node; "" if nothing is.
func (c *machineCycle) recordNode(ctx context.Context, self traits) string {
	s := &c.machine.Status
	if s.NodeName != self.reported {
		s.NodeName, s.NodeSystemUUID = self.reported, ""
	}
	if err := c.reach(); err != nil {
		return conditions.Sentence(err)
	}
	node := &corev1.Node{}
	err := c.kubernetes.Reader.Get(ctx, types.NamespacedName{Name: self.reported}, node)
	switch {
	case apierrors.IsNotFound(err):
		return fmt.Sprintf("The machine reports the Node name %s, but no such Node exists.", self.reported)
	case err != nil:
		return conditions.Sentence(err)
	case !self.proves(node):
		s.NodeSystemUUID = ""
		return fmt.Sprintf("Node %s has the machine's name but is a different machine: the Node has %s, and the machine is at %s.", node.Name, addressesOf(node), self.whereabouts())
	}
	s.NodeSystemUUID = strings.ToLower(node.Status.NodeInfo.SystemUUID)
	if !drain.NodeReady(node) {
		return fmt.Sprintf("Node %s is not Ready.", node.Name)
	}
	return ""
}

// status writes what was found, and that a request to look was followed.
func (c *machineCycle) status(ctx context.Context) error {
	c.machine.Status.ObservedGeneration = c.machine.Generation
	c.echo()
	return c.WriteStatus(ctx)
}

// echo says which request to look was followed. It comes with the last write of a
// cycle, so that one that was cut short has followed none.
func (c *machineCycle) echo() {
	c.machine.Status.ObservedReconcileRequest = conditions.Request(c.machine, v1alpha1.AnnotationReconcileRequested)
}

// stagedMessage is what RebootRequired says. Talos tells apart what it stored and what it
// runs with, and not why they differ.
const stagedMessage = "The stored machine configuration differs from the running one, because a configuration was applied in staged or try mode. " +
	"Reboot the machine, or apply the intended configuration. Quorate does not reboot the machine."

// recordReboot records whether the machine wants a reboot. One that does not say keeps
// what was recorded.
func (c *machineCycle) recordReboot(ctx context.Context, at *v1alpha1.TalosMachine) {
	node, err := c.Dial(c.bundle, at, talos.Admin) // there are secrets in configurations
	if err == nil {
		defer func() { _ = node.Close() }() // nothing is written through it
		var staged bool
		if staged, err = node.ConfigStaged(ctx); err == nil {
			c.rebootRequired(staged)
			return
		}
	}
	c.log.V(1).Info("failed to check whether the machine requires a reboot", "why", err.Error())
}

func (c *machineCycle) rebootRequired(staged bool) {
	if !staged {
		c.RemoveConditions(v1alpha1.ConditionRebootRequired)
		return
	}
	c.SetCondition(v1alpha1.ConditionRebootRequired, true, v1alpha1.ReasonConfigurationStaged, stagedMessage)
}
