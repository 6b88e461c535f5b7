// Package cluster follows a TalosCluster: it reports its etcd and who holds its lock,
// confirms removals in the ledger, tells of etcd members that no machine explains, and
// removes again what the ledger knows as removed. It removes nothing else, and reaches
// no call that wipes a machine. It also defragments etcd on request or on a schedule.
package cluster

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
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Reconciler follows TalosClusters.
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
	// Maintain connects to one etcd member. If it is nil, a real client is used.
	Maintain func(context.Context, etcd.Options) (Maintainer, error)
	// Lock takes a cluster's lock.
	Lock cycle.Lock
	// Home is the namespace of the manager, which has a Lease of its own there.
	Home string
	// Gate holds removals up while a restore is on its way; nil where nothing is ever
	// restored.
	Gate cycle.Gate
	// Grace is how long a member that no machine explains may be listed before it is
	// told of, or removed again; 0 is DefaultGrace.
	Grace time.Duration
	// Metrics may be nil.
	Metrics *Metrics

	seen sightings
}

// DefaultGrace has room for a person who approves a machine while it joins.
const DefaultGrace = 2 * time.Minute

// How soon a cluster is looked at again.
const (
	soonest = 200 * time.Millisecond // something was asked for, or somebody wrote
	unwell  = 5 * time.Second        // something is not as it should be
	usual   = 15 * time.Second       // health has no watch
	// cycleTimeout bounds one reconcile, whatever hangs. A reconcile writes the status at most twice.
	cycleTimeout = 30*time.Second + 2*kube.WriteTimeout
)

// Reconcile looks at one cluster and does what is due next.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	long := ctx // The deadline of a defragmentation depends on the database.
	ctx, cancel := context.WithTimeout(ctx, cycleTimeout)
	defer cancel()
	cluster, err := cycle.Get[v1alpha1.TalosCluster](ctx, r.Live, request.NamespacedName)
	switch {
	case err != nil:
		return reconcile.Result{}, err
	case cluster == nil:
		r.forget(request.NamespacedName)
		return reconcile.Result{}, nil
	case !cluster.DeletionTimestamp.IsZero():
		return reconcile.Result{}, nil // its machines go on their own
	}
	c := r.newCycle(cluster)
	remover := &rejoinedRemover{cycle: c, dial: r.Dial, lock: r.Lock}
	defragmenter := &defragmenter{cycle: c, maintain: r.Maintain, lock: r.Lock}
	steps := cycle.Steps{
		{"observe", c.observe},                      // All later steps use this member list.
		{"ledger", c.ledger},                        // A rejoined member is recognized by the ledger.
		{"audit", c.sift},                           // It starts the grace period of an unknown member.
		{"rejoined", remover.removeRejoined},        // The status reports what prevents a removal.
		{"record database", c.recordDatabase},       // A full database makes a defragmentation due.
		{"plan defragmentation", defragmenter.plan}, // The status reports what it waits for.
		{"status", c.status},                        // It must not wait for a slow defragmentation.
	}
	if err := steps.Run(ctx); err != nil {
		return c.Result(err)
	}
	return c.Result(cycle.Steps{{"defragment", defragmenter.defragment}}.Run(long))
}

// The workers are many, since they wait for etcd most of the time.
var workers = cycle.Workers{All: 24, PerNamespace: 16, FirstRetry: 500 * time.Millisecond, LastRetry: time.Minute}

// Setup lets the manager run the reconciler. Its own writes of the status do not wake
// it.
func (r *Reconciler) Setup(m ctrl.Manager) error {
	b := ctrl.NewControllerManagedBy(m).
		Named("taloscluster").
		For(&v1alpha1.TalosCluster{}, builder.WithPredicates(predicate.Or(cycle.Edited(), predicate.LabelChangedPredicate{}))).
		Watches(&v1alpha1.TalosMachine{}, handler.EnqueueRequestsFromMapFunc(clusterOf))
	return workers.Complete(b, r, "TalosClusters")
}

// clusterOf is the TalosCluster of a machine.
func clusterOf(_ context.Context, o client.Object) []reconcile.Request {
	m, ok := o.(*v1alpha1.TalosMachine)
	if !ok {
		return nil
	}
	return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: m.Namespace, Name: m.Spec.ClusterRef.Name}}}
}
