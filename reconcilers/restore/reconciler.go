package restore

import (
	"cmp"
	"context"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/epoch"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Reconciler carries out TalosOperations of kind etcd-restore.
type Reconciler struct {
	// Client writes; Live reads from the API server itself.
	Client client.Client
	Live   client.Reader
	Events events.EventRecorder
	Clock  clock.PassiveClock
	Log    logr.Logger
	// Lock takes a cluster's lock, Stores reaches a backup's objects.
	Lock   Lock
	Stores Stores
	// Preparing comes before anything is destroyed, Jobs destroy and recover.
	Preparing Preparing
	Jobs      Jobs
	// Recovered asks the etcd of a restore's target how it is.
	Recovered func(ctx context.Context, cluster *v1alpha1.TalosCluster, m *restore.Marker) (restore.Probe, error)
	// Hosts tells which clusters host this API server. Without it no restore reaches beyond its
	// namespace.
	Hosts epoch.Hosts
	// Limits are how long things may take.
	Limits Limits
	// Recover is what finishes a restore without Kubernetes, by a backup's store, for
	// messages.
	Recover func(*v1alpha1.TalosEtcdBackup) restoring.Recovery
}

// Limits are how long things may take; 0 is the default.
type Limits struct {
	// All is how long a restore may take from when it began (150m), Agents how long it
	// waits for the nodes that were not wiped (10m).
	All, Agents time.Duration
}

func (l Limits) all() time.Duration    { return cmp.Or(l.All, 150*time.Minute) }
func (l Limits) agents() time.Duration { return cmp.Or(l.Agents, 10*time.Minute) }

// How soon an operation is looked at again.
const (
	soonest = 200 * time.Millisecond // somebody wrote meanwhile
	busy    = 2 * time.Second        // something is on its way
	blocked = 10 * time.Second       // something stands in the way
	// cycleTimeout bounds one reconcile; preparing reads, checks and writes a whole
	// snapshot several times.
	cycleTimeout = 45 * time.Minute
)

// does is what each way comes to.
var does = map[way]func(*restoreCycle, context.Context) error{
	wayOver: (*restoreCycle).over, wayHeld: (*restoreCycle).stayHeld, wayRelease: (*restoreCycle).release, wayPrepare: (*restoreCycle).prepare,
	wayStuck: (*restoreCycle).nothing, wayJob: (*restoreCycle).followJob, wayPaused: (*restoreCycle).stayPaused, wayRetry: (*restoreCycle).retry,
	wayTail: (*restoreCycle).tail, wayComplete: (*restoreCycle).complete, wayAstray: (*restoreCycle).astray, wayBehind: (*restoreCycle).standBehind, wayUnknown: (*restoreCycle).awaitStore,
	wayRefuse: (*restoreCycle).refuse, wayForget: (*restoreCycle).forget, wayDrop: (*restoreCycle).drop,
}

// Reconcile looks at one operation and does what is due next.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, cycleTimeout)
	defer cancel()
	op, err := cycle.Get[v1alpha1.TalosOperation](ctx, r.Live, request.NamespacedName)
	if op == nil || op.Spec.Kind != v1alpha1.OperationEtcdRestore || op.Spec.EtcdRestore == nil {
		return reconcile.Result{}, err
	}
	c := r.newCycle(op)
	if err := c.find(ctx); err != nil {
		return c.Result(err)
	}
	chosen := choose(c.facts())
	c.log.V(1).Info("looked at", "way", string(chosen))
	return c.Result(cycle.Run(ctx, c, cycle.Step[*restoreCycle]{Name: string(chosen), Do: does[chosen]}))
}

// The workers are several, since preparing a restore takes its time.
var workers = cycle.Workers{All: 6, PerNamespace: 4, FirstRetry: 500 * time.Millisecond, LastRetry: 30 * time.Second}

// Setup lets the manager run the reconciler.
func (r *Reconciler) Setup(m ctrl.Manager) error {
	changes := predicate.Or(predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{})
	b := ctrl.NewControllerManagedBy(m).
		Named("operation").
		For(&v1alpha1.TalosOperation{}, builder.WithPredicates(changes))
	return workers.Complete(b, r, "TalosOperations")
}
