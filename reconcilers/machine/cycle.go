package machine

import (
	"context"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// machineCycle is one reconcile of one machine: what was read, and what is to be said.
type machineCycle struct {
	*Reconciler
	cycle.Frame[*v1alpha1.TalosMachine]
	log     logr.Logger
	machine *v1alpha1.TalosMachine

	// cluster is nil where there is none, and machines are all that are its own.
	cluster  *v1alpha1.TalosCluster
	machines []v1alpha1.TalosMachine
	// bundle is nil where the secrets cannot be used, and bundleErr says why.
	bundle    *talos.Bundle
	bundleErr error
	view      *etcd.View
	viewErr   error

	// kubernetes has the machine's Node; elsewhere is set if that is another cluster's
	// than the controller's own, and unknown says why nobody can tell.
	kubernetes Kubernetes
	elsewhere  bool
	unknown    error
	// node is what the machine's Node is called. nodeless is set if there is none to be
	// drained: it is gone, or holder, another TalosMachine, stands for it too.
	node     string
	nodeless bool
	holder   string
	// nodeTrouble is what is wrong with the Node of a machine that stays.
	nodeTrouble string
}

func (r *Reconciler) newCycle(machine *v1alpha1.TalosMachine) *machineCycle {
	log := r.Log.WithValues("machine", machine.Namespace+"/"+machine.Name)
	frame := cycle.New(machine, cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: log, Action: "Reconcile", Soonest: soonest})
	return &machineCycle{Reconciler: r, Frame: frame, log: log, machine: machine}
}

func (c *machineCycle) controlPlane() bool {
	return c.machine.Spec.Role == v1alpha1.MachineControlPlane
}

func (c *machineCycle) held() bool {
	return slices.Contains(c.machine.Finalizers, v1alpha1.FinalizerMachine)
}

func (c *machineCycle) clusterKey() types.NamespacedName {
	return types.NamespacedName{Namespace: c.machine.Namespace, Name: c.machine.Spec.ClusterRef.Name}
}

// findCluster reads the machine's TalosCluster, if there is one.
func (c *machineCycle) findCluster(ctx context.Context) error {
	cluster, err := cycle.Get[v1alpha1.TalosCluster](ctx, c.Live, c.clusterKey())
	if cluster != nil {
		c.cluster = cluster
	}
	return err
}

// survey reads the cluster's secrets and machines, and a control plane's etcd. A worker
// goes without secrets too, if its Node is known.
func (c *machineCycle) survey(ctx context.Context) error {
	c.bundle, c.bundleErr = c.Plane.Bundle(ctx, c.cluster)
	if c.controlPlane() && c.bundleErr != nil {
		return c.fail(ctx, fmt.Sprintf("Cannot remove the etcd member without a usable secrets bundle: %s.", conditions.OneLine(c.bundleErr)))
	}
	return c.readMembers(ctx)
}

// readMembers reads machines and etcd anew.
func (c *machineCycle) readMembers(ctx context.Context) (err error) {
	if c.machines, err = c.Plane.Machines(ctx, c.machine.Namespace, c.cluster.Name); err != nil || !c.controlPlane() {
		return err
	}
	if c.view, c.viewErr = c.Plane.View(ctx, c.bundle, c.machines, c.cluster.Status.ClusterID); c.viewErr != nil {
		c.view = nil
	}
	return nil
}

// self is the machine in the words by which its member can be told.
func (c *machineCycle) self() guard.Machine { return describe(c.machine, c.node) }

// others are the other control planes that have a claim to a member.
func (c *machineCycle) others() (out []guard.Machine) {
	for i := range c.machines {
		if m := &c.machines[i]; m.UID != c.machine.UID && controlplane.Approved(m) {
			other := describe(m, "")
			other.Leaving = !m.DeletionTimestamp.IsZero()
			out = append(out, other)
		}
	}
	return out
}

func describe(m *v1alpha1.TalosMachine, node string) guard.Machine {
	out := controlplane.Describe(m)
	if node != "" {
		out.Hostnames = append(out.Hostnames, node)
	}
	return out
}

// target is the machine's member that goes next. ok is false if the list has none.
func (c *machineCycle) target() (target guard.Member, verdict guard.Removal, ok bool) {
	return guard.Next(c.view.Members, guard.MembersOf(c.view.Members, c.self(), c.others()))
}
