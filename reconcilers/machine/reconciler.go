// Package machine follows a TalosMachine: it records the node's name and etcd member
// while they are well, and takes the machine out of its cluster when it is deleted:
// refusals, evacuation, drain, etcd member, event, finalizer. What may be done is
// decided by the admission rules and package guard, from what was read immediately
// before. It reaches no call that wipes a machine.
package machine

import (
	"context"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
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
	Lock Lock
	// Gate holds destructive steps up while a restore is on its way; nil where nothing
	// is ever restored.
	Gate Gate
	// Judge has the admission rules, Objects what they read.
	Judge   Judge
	Objects kube.Reader
	Drainer Drainer
	// Elsewhere reaches the Nodes of other clusters than the one that Live and Drainer
	// are of; where it is nil, all are taken to be of that one.
	Elsewhere Elsewhere
	// Evacuate moves storage off a node before it is drained; nil for Holds.
	Evacuate Evacuate

	work works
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

// steady is the way of a machine that stays.
var steady = []cycle.Step[*machineCycle]{
	{Name: "cluster", Do: (*machineCycle).findCluster},
	{Name: "finalizer", Do: (*machineCycle).finalizer},
	{Name: "visit", Do: (*machineCycle).visit},
	{Name: "status", Do: (*machineCycle).status},
}

// removal is the way of one that is deleted. Each cycle goes it from the start: what
// is done already is seen as done.
var removal = []cycle.Step[*machineCycle]{
	{Name: "cluster", Do: (*machineCycle).findCluster},
	{Name: "release", Do: (*machineCycle).release},
	{Name: "survey", Do: (*machineCycle).survey},
	{Name: "approve", Do: (*machineCycle).approve},
	{Name: "resolve", Do: (*machineCycle).resolve},
	{Name: "restore", Do: (*machineCycle).untouched},
	{Name: "evacuate", Do: (*machineCycle).evacuate},
	{Name: "drain", Do: (*machineCycle).drain},
	{Name: "member", Do: (*machineCycle).member},
	{Name: "finish", Do: (*machineCycle).finish},
}

// Reconcile looks at one machine and does what is due next.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, cycleTimeout)
	defer cancel()
	m, err := cycle.Get[v1alpha1.TalosMachine](ctx, r.Live, request.NamespacedName)
	if m == nil {
		return reconcile.Result{}, err
	}
	c := r.newCycle(m)
	switch {
	case m.DeletionTimestamp.IsZero():
		err = cycle.Run(ctx, c, steady...)
	case c.held():
		err = cycle.Run(ctx, c, removal...)
	}
	return c.Result(err)
}

// The workers are many, so that a machine that does not answer holds up no other.
var workers = cycle.Workers{All: 24, PerNamespace: 16, FirstRetry: 500 * time.Millisecond, LastRetry: time.Minute}

// Setup lets the manager run the reconciler.
func (r *Reconciler) Setup(m ctrl.Manager) error {
	changes := predicate.Or(predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{})
	b := ctrl.NewControllerManagedBy(m).
		Named("machine").
		For(&v1alpha1.TalosMachine{}, builder.WithPredicates(changes)).
		Watches(&v1alpha1.TalosCluster{}, handler.EnqueueRequestsFromMapFunc(r.machinesOf), builder.WithPredicates(changes))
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
