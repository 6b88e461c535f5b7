// Package machine is the controller for TalosMachines. It records a machine's Node and etcd member
// while they are healthy, and removes the machine from its cluster when it is deleted. This file lists
// the steps. Package removal makes their destructive calls, none of which resets a node.
package machine

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// Reconciler follows TalosMachines.
type Reconciler struct {
	// Client writes; Live reads from the API server itself.
	Client client.Client
	Live   client.Reader
	Events events.EventRecorder
	Clock  clock.PassiveClock
	Log    logr.Logger
	// Plane reaches control planes, Dial a node of one.
	Plane Plane
	Dial  Dial
	// Lock takes a cluster's lock.
	Lock cycle.Lock
	// Gate holds destructive steps up while a restore is on its way; nil where nothing
	// is ever restored.
	Gate cycle.Gate
	// Judge has the admission rules, Objects what they read.
	Judge   Judge
	Objects kube.Reader
	Drainer Drainer
	// Elsewhere reaches the Nodes of other clusters than the one that Live and Drainer
	// are of; where it is nil, all are taken to be of that one.
	Elsewhere Elsewhere

	// memories has the memory of each removal, by the machine's UID.
	memories sync.Map
}

// How soon a machine is looked at again.
const (
	soonest = 200 * time.Millisecond // something was asked for, and is to be seen
	busy    = time.Second            // something is on its way
	blocked = 5 * time.Second        // something stands in the way
	usual   = 30 * time.Second       // health has no watch
	// cycleTimeout bounds one reconcile, whatever hangs.
	cycleTimeout = 2*time.Minute + 3*kube.WriteTimeout
)

// Reconcile reads one machine and does what is due next.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, cycleTimeout)
	defer cancel()
	m, err := cycle.Get[v1alpha1.TalosMachine](ctx, r.Live, request.NamespacedName)
	if m == nil || !m.DeletionTimestamp.IsZero() && !slices.Contains(m.Finalizers, v1alpha1.FinalizerMachine) {
		return reconcile.Result{}, err
	}
	p := r.newParts(m)
	if m.DeletionTimestamp.IsZero() {
		return p.out.Result(p.steps().Run(ctx))
	}
	return p.out.Result(p.out.reportRefusal(ctx, p.removalSteps().Run(ctx)))
}

// steps keep the status of a machine current.
func (p *parts) steps() cycle.Steps {
	return cycle.Steps{
		{"cluster", p.observer.readCluster},     // It names the secrets bundle.
		{"finalizer", p.inspector.addFinalizer}, // It must not wait for a machine that does not respond.
		{"visit", p.inspector.inspect},          // A later removal relies on what this records.
		{"status", p.inspector.writeStatus},     // Only a complete reconcile fulfills a request to reconcile.
	}
}

// removalSteps remove a deleted machine. Every reconcile starts at the first step, so each step has to
// recognize work that is already done.
func (p *parts) removalSteps() cycle.Steps {
	return cycle.Steps{
		{"cluster", p.observer.readCluster},          // Every later step depends on it.
		{"release", p.finisher.finishWithoutCluster}, // The later steps need a cluster.
		{"survey", p.observer.readControlPlane},      // The checks use the live member list.
		{"approve", p.approver.approve},              // Nothing is changed for a removal that is refused.
		{"resolve", p.resolver.resolveNode},          // Only a verified Node is drained.
		{"restore", p.actor.CheckInterlock},          // The checks above are reported during a restore too.
		{"evacuate", p.evacuator.evacuateStorage},    // Storage systems need their pods to move the data.
		{"drain", p.evacuator.drainNode},             // Without its member, a node may have no API server.
		{"member", p.remover.removeMember},           // It cannot be undone, so all that can fail precedes it.
		{"finish", p.finisher.finish},                // The finalizer stays until the member is gone.
	}
}

// parts are the parts of one reconcile of one machine.
type parts struct {
	out       *outcome
	actor     *removal.Actor
	observer  *observer
	inspector *inspector
	approver  *approver
	resolver  *resolver
	evacuator *evacuator
	remover   *memberRemover
	finisher  *finisher
}

// newParts gives each part what it needs.
func (r *Reconciler) newParts(m *v1alpha1.TalosMachine) *parts {
	log := r.Log.WithValues("machine", m.Namespace+"/"+m.Name)
	frame := cycle.New(m, cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: log, Action: "Reconcile", Soonest: soonest})
	s, out := &observed{machine: m}, &outcome{Frame: frame, log: log, machine: m}
	if !m.DeletionTimestamp.IsZero() {
		stored, _ := r.memories.LoadOrStore(m.UID, &memory{})
		out.memory = stored.(*memory)
	}
	p := &parts{out: out, actor: &removal.Actor{Interlock: r.Gate, Cluster: s.clusterKey(), Machine: m, Clock: r.Clock, Log: log}}
	p.observer = &observer{state: s, out: out, live: r.Live, plane: r.Plane}
	p.resolver = &resolver{state: s, out: out, dial: r.Dial, local: Kubernetes{Reader: r.Live, Drainer: r.Drainer}, elsewhere: r.Elsewhere}
	p.inspector = &inspector{state: s, out: out, plane: r.Plane, dial: r.Dial, resolver: p.resolver}
	p.approver = &approver{state: s, out: out, dial: r.Dial, judge: r.Judge, objects: r.Objects, clock: r.Clock}
	p.evacuator = &evacuator{state: s, out: out, actor: p.actor}
	p.remover = &memberRemover{state: s, out: out, actor: p.actor, observer: p.observer, approver: p.approver, dial: r.Dial, lock: r.Lock, client: r.Client, clock: r.Clock}
	p.finisher = &finisher{state: s, out: out, actor: p.actor, approver: p.approver, client: r.Client, clock: r.Clock, memories: &r.memories}
	return p
}

// The workers are many, so that a machine that does not answer holds up no other.
var workers = cycle.Workers{All: 24, PerNamespace: 16, FirstRetry: 500 * time.Millisecond, LastRetry: time.Minute}

// Setup lets the manager run the reconciler.
func (r *Reconciler) Setup(m ctrl.Manager) error {
	b := ctrl.NewControllerManagedBy(m).
		Named("machine").
		For(&v1alpha1.TalosMachine{}, builder.WithPredicates(cycle.Edited())).
		Watches(&v1alpha1.TalosCluster{}, handler.EnqueueRequestsFromMapFunc(r.machinesOf), builder.WithPredicates(cycle.Edited()))
	return workers.Complete(b, r, "TalosMachines")
}

// machinesOf are those of a cluster: a changed count may free one that is deleted.
func (r *Reconciler) machinesOf(ctx context.Context, cluster client.Object) (out []reconcile.Request) {
	var list v1alpha1.TalosMachineList
	if err := r.Client.List(ctx, &list, client.InNamespace(cluster.GetNamespace())); err != nil {
		r.Log.Error(err, "failed to list the machines of a cluster", "cluster", cluster.GetName())
		return nil
	}
	for _, m := range list.Items {
		if m.Spec.ClusterRef.Name == cluster.GetName() {
			out = append(out, reconcile.Request{NamespacedName: types.NamespacedName{Namespace: m.Namespace, Name: m.Name}})
		}
	}
	return out
}
