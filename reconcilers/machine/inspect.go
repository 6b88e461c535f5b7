package machine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
)

// inspector records the identity and the health of a machine that is not being deleted.
type inspector struct {
	state    *observed
	out      *outcome
	plane    Plane
	dial     Dial
	resolver *resolver
}

// addFinalizer keeps an approved machine until it has left its cluster. Others have nothing to leave.
func (i *inspector) addFinalizer(ctx context.Context) error {
	if !i.state.machine.Spec.Approved {
		return nil
	}
	return i.out.AddFinalizer(ctx, v1alpha1.FinalizerMachine)
}

// inspect records what the machine reports, and sets Ready. If it does not respond, the records stay.
func (i *inspector) inspect(ctx context.Context) error {
	i.state.machine.Status.ClusterEndpoint = "" // An old value of a dead machine would block deletions for ever.
	if reason, p := i.firstProblem(ctx); reason != "" {
		i.out.Report(v1alpha1.ConditionReady, metav1.ConditionFalse, reason, p)
		i.out.Again = blocked
		return nil
	}
	message := "The Talos API is reachable, and the Node is Ready."
	if i.state.isControlPlane() {
		message = "The Talos API is reachable, the Node is Ready, and the etcd member is a healthy voter."
	}
	i.out.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonAsAsked, message)
	i.out.Again = usual
	return nil
}

// firstProblem returns why the machine is not Ready, or an empty reason if it is.
func (i *inspector) firstProblem(ctx context.Context) (reason string, p v1alpha1.Problem) {
	s := i.state
	switch {
	case !s.machine.Spec.Approved:
		return v1alpha1.ReasonNotApproved, conditions.Plain("The machine is not approved. Set spec.approved to true.")
	case s.cluster == nil:
		return v1alpha1.ReasonClusterNotFound, conditions.Plain(fmt.Sprintf(
			"TalosCluster %s does not exist in this namespace. Create it, or delete this TalosMachine.", s.machine.Spec.ClusterRef.Name))
	}
	if s.bundle, s.bundleErr = i.plane.Bundle(ctx, s.cluster); s.bundleErr != nil {
		return v1alpha1.ReasonBundleUnusable, errorProblem("Cannot connect to the machine", s.bundleErr)
	}
	reason, p = i.inspectAt(ctx, s.machine)
	// A machine that does not respond at its last address may have moved to its endpoint.
	moved := s.machine.DeepCopy()
	moved.Status.Address = ""
	if reason == v1alpha1.ReasonMachineUnreachable && controlplane.Address(moved) != controlplane.Address(s.machine) {
		return i.inspectAt(ctx, moved)
	}
	return reason, p
}

// inspectAt records the machine's address, Node and etcd member, and returns the first problem.
func (i *inspector) inspectAt(ctx context.Context, at *v1alpha1.TalosMachine) (reason string, p v1alpha1.Problem) {
	var nodeProblem, memberProblem v1alpha1.Problem
	err := withVerifiedNode(ctx, i.dial, i.state.bundle, at, func(node Node) error {
		self := traitsOf(i.state.machine)
		if err := readIdentity(ctx, i.out.log, node, &self); err != nil {
			return err
		}
		i.state.machine.Status.Address = controlplane.Address(at)
		nodeProblem = i.recordNode(ctx, self)
		i.inspectAsAdmin(ctx, at)
		if i.state.isControlPlane() {
			i.recordEtcdAddress(ctx, node)
			i.recordEndpoint(ctx, node)
			memberProblem = i.recordMember(ctx, node)
		}
		return nil
	})
	switch {
	case errors.Is(err, talos.ErrOtherCluster):
		return v1alpha1.ReasonOtherCluster, errorProblem("The machine belongs to another cluster", err)
	case err != nil:
		return v1alpha1.ReasonMachineUnreachable, errorProblem("The Talos API is unreachable", err)
	case memberProblem.Cause != "":
		return v1alpha1.ReasonMemberUnhealthy, memberProblem
	case nodeProblem.Cause != "":
		return v1alpha1.ReasonNodeNotReady, nodeProblem
	}
	return "", p
}

// recordEndpoint records the cluster endpoint for the rule machine-delete-is-endpoint.
func (i *inspector) recordEndpoint(ctx context.Context, node Node) {
	if addresses, err := node.EndpointAddresses(ctx); err == nil && len(addresses) == 1 {
		i.state.machine.Status.ClusterEndpoint = addresses[0]
	}
}

// recordEtcdAddress keeps the last address if the machine reports none, as early in a boot.
func (i *inspector) recordEtcdAddress(ctx context.Context, node Node) {
	if address, err := node.EtcdAddress(ctx); err == nil {
		i.state.machine.Status.EtcdAddress = address
	}
}

// recordMember records the member while it is healthy, so that it can be identified when the machine
// no longer responds. It returns what is wrong with the member, or zero.
func (i *inspector) recordMember(ctx context.Context, node Node) v1alpha1.Problem {
	id, err := node.MemberID(ctx)
	if errors.Is(err, talos.ErrNotFound) {
		return conditions.Plain("Talos reports no etcd member on this machine. etcd is unhealthy or has not joined the cluster yet.")
	}
	if err != nil {
		return errorProblem("Cannot read the etcd member's ID", err)
	}
	members, err := node.Members(ctx)
	if err != nil {
		return errorProblem("Cannot list the etcd members", err)
	}
	own := slices.IndexFunc(members, func(m talos.Member) bool { return m.ID == id })
	if own < 0 {
		return conditions.Plain(fmt.Sprintf("The machine reports etcd member ID %x, which is not in the member list.", id))
	}
	i.state.machine.Status.EtcdMember = recordOf(members[own])
	if members[own].Learner {
		return conditions.Plain("The machine's etcd member is still a learner: it replicates the log but cannot vote yet.")
	}
	return v1alpha1.Problem{}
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

// recordNode records the Node's name, and its system UUID once the Node is verified to be the machine.
// It returns what is wrong with the Node, or zero.
func (i *inspector) recordNode(ctx context.Context, self traits) v1alpha1.Problem {
	s := &i.state.machine.Status
	if s.NodeName != self.reported {
		s.NodeName, s.NodeSystemUUID = self.reported, ""
	}
	if _, err := i.resolver.selectAPI(); err != nil {
		return errorProblem("Cannot read the Node", err)
	}
	node := &corev1.Node{}
	err := i.state.kubernetes.Reader.Get(ctx, types.NamespacedName{Name: self.reported}, node)
	switch {
	case apierrors.IsNotFound(err):
		return conditions.Plain(fmt.Sprintf("The machine reports the Node name %s, but no such Node exists.", self.reported))
	case err != nil:
		return errorProblem("Cannot read the Node", err)
	case !self.proves(node):
		s.NodeSystemUUID = ""
		return v1alpha1.Problem{
			Cause:  "Node " + node.Name + " has the machine's name but is a different machine",
			Detail: fmt.Sprintf("the Node has %s, and the machine is at %s", addressesOf(node), self.whereabouts()),
		}
	}
	s.NodeSystemUUID = strings.ToLower(node.Status.NodeInfo.SystemUUID)
	if !drain.NodeReady(node) {
		return conditions.Plain(fmt.Sprintf("Node %s is not Ready.", node.Name))
	}
	return v1alpha1.Problem{}
}

func (i *inspector) writeStatus(ctx context.Context) error {
	i.state.machine.Status.ObservedGeneration = i.state.machine.Generation
	return i.out.end(ctx, i.out.Again)
}

// stagedProblem names both modes, because Talos does not report why the configurations differ.
var stagedProblem = v1alpha1.Problem{
	Cause: "The stored machine configuration differs from the running one, because a configuration was applied in staged or try mode.",
	Steps: conditions.Do("Reboot the machine, or apply the intended configuration. Quorate does not reboot the machine"),
}

// inspectAsAdmin reads the machine's configuration and files, which Talos shows to no other role.
func (i *inspector) inspectAsAdmin(ctx context.Context, at *v1alpha1.TalosMachine) {
	node, err := i.dial(i.state.bundle, at, talos.Admin)
	if err != nil {
		i.out.log.V(1).Info("failed to connect as an administrator", "why", err.Error())
		return
	}
	defer func() { _ = node.Close() }()
	i.recordReboot(ctx, node)
	if i.state.isControlPlane() {
		i.recordVoters(ctx, node)
	}
}

// recordReboot sets the condition RebootRequired. If the machine does not respond, the condition stays.
func (i *inspector) recordReboot(ctx context.Context, node Node) {
	switch staged, err := node.ConfigStaged(ctx); {
	case err != nil:
		i.out.log.V(1).Info("failed to check whether the machine requires a reboot", "why", err.Error())
	case staged:
		i.out.Report(v1alpha1.ConditionRebootRequired, metav1.ConditionTrue, v1alpha1.ReasonConfigurationStaged, stagedProblem)
	default:
		i.out.RemoveConditions(v1alpha1.ConditionRebootRequired)
	}
}
