// Package restore carries out TalosOperations of kind etcd-restore: it prepares what
// must be at hand before anything is destroyed, has a job of this process wipe and
// recover etcd, and afterwards, with Kubernetes back as it was at the snapshot, sees to
// nodes and machines until each is Ready.
//
// The restore deletes its own operation. What outlives it is the marker beside the
// backups (package internal/restore): Resume makes the operation again from there.
package restore

import (
	"cmp"
	"context"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/store"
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
	Lock   cycle.Lock
	Stores Stores
	// Preparing comes before anything is destroyed, Jobs destroy and recover.
	Preparing Preparing
	Jobs      Jobs
	// Recovered asks the etcd of a restore's target how it is.
	Recovered func(ctx context.Context, cluster *v1alpha1.TalosCluster, m *restore.Marker) (restore.Probe, error)
	// Hosts tells which clusters host this API server. Without it no restore reaches beyond its
	// namespace.
	Hosts gate.Hosts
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
	// cycleTimeout bounds a reconcile that makes no progress. Preparing includes a step that reports none.
	cycleTimeout = 45 * time.Minute
)

// step returns the step for a way that choose has returned.
func (c *restoreCycle) step(w way) func(context.Context) error {
	return map[way]func(context.Context) error{
		wayPrepare:  c.prepare,
		wayJob:      c.followJob,
		wayTail:     c.afterJob,
		wayComplete: c.complete,
		wayOver:     c.stayCompleted,
		wayHeld:     c.out.stayHeld,
		wayRelease:  c.out.release,
		wayStuck:    func(context.Context) error { return nil },
		wayPaused:   c.stayPaused,
		wayRetry:    c.retry,
		wayAstray:   c.pauseWithoutMarker,
		wayBehind:   c.awaitOtherRestore,
		wayUnknown:  c.awaitStore,
		wayRefuse:   c.delayDeletion,
		wayForget:   c.giveUp,
		wayDrop:     c.allowDeletion,
	}[w]
}

// Reconcile looks at one operation and does what is due next.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := progress.WithTimeout(ctx, cycleTimeout)
	defer cancel()
	op, err := cycle.Get[v1alpha1.TalosOperation](ctx, r.Live, request.NamespacedName)
	if op == nil || op.Spec.Kind != v1alpha1.OperationEtcdRestore || op.Spec.EtcdRestore == nil {
		return reconcile.Result{}, err
	}
	c := r.newCycle(op)
	if err := c.find(ctx); err != nil {
		return c.out.Result(err)
	}
	chosen := choose(c.facts())
	c.out.log.V(1).Info("selected the next step", "way", string(chosen))
	return c.out.Result(cycle.Steps{{string(chosen), c.step(chosen)}}.Run(ctx))
}

// The workers are several, since preparing a restore takes its time.
var workers = cycle.Workers{All: 6, PerNamespace: 4, FirstRetry: 500 * time.Millisecond, LastRetry: 30 * time.Second}

// Setup lets the manager run the reconciler.
func (r *Reconciler) Setup(m ctrl.Manager) error {
	b := ctrl.NewControllerManagedBy(m).
		Named("operation").
		For(&v1alpha1.TalosOperation{}, builder.WithPredicates(cycle.Edited()))
	return workers.Complete(b, r, "TalosOperations")
}

// Stores gives the store of a backup; store.ErrSettings where its settings are wrong.
type Stores func(ctx context.Context, backup *v1alpha1.TalosEtcdBackup) (store.Store, error)

// Preparing makes everything ready that a restore needs before it destroys anything,
// and the marker last. Whatever it fails with, it has changed nothing and leaves
// nothing behind; Blocked is for the reasons that a person has to see to.
type Preparing interface {
	// Prepare tells what it does in say. check fails once the cluster's lock is lost.
	Prepare(ctx context.Context, o Order, check func(context.Context) error, say func(string)) (*restore.Marker, error)
}

// Order is what is restored.
type Order struct {
	Operation *v1alpha1.TalosOperation
	Cluster   *v1alpha1.TalosCluster
	Backup    *v1alpha1.TalosEtcdBackup
	Store     store.Store
	// Marker is another restore's that is in the store; nil without one.
	Marker *restore.Marker
}

// Jobs run in this process and outlive the term of the controllers: the API goes away
// while they work.
type Jobs interface {
	// Start runs the job of the cluster's marker, unless it runs. The secrets are read
	// now, while the API answers.
	Start(ctx context.Context, cluster *v1alpha1.TalosCluster, backup *v1alpha1.TalosEtcdBackup, m *restore.Marker) error
	// Begun closes the gate of the cluster, before there is a job: its marker is written.
	Begun(cluster types.NamespacedName)
	// State is how the cluster's job is; false if this process has had none.
	State(cluster types.NamespacedName) (JobState, bool)
	// End stops the cluster's job and erases its folder.
	End(ctx context.Context, cluster types.NamespacedName) error
}

// JobState is how a job is.
type JobState = running.State
