// Package etcd follows an Etcd: it runs its members as a StatefulSet, and changes the
// membership one member at a time. A reconcile is a list of named steps, a file each.
// What may be done is decided by package guard, from what was read immediately before;
// nothing irreversible is done on the word of a cache.
package etcd

import (
	"context"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Reconciler follows Etcds.
type Reconciler struct {
	// Client reads from the cache and writes; Live reads from the API server itself.
	Client client.Client
	Live   client.Reader
	Events events.EventRecorder
	Clock  clock.PassiveClock
	Log    logr.Logger
	Images Images
	// LearnerGrace is how long a learner whose pod cannot run may hold up the others;
	// 0 is DefaultLearnerGrace.
	LearnerGrace time.Duration
	// Dial reaches etcd; nil for internal/etcd.
	Dial Dial
	// Gate holds destructive steps up while a restore is on its way; nil where nothing
	// is ever restored.
	Gate Gate
	// Recovery turns on all that needs the kinds EtcdBackup and EtcdOperation: restores,
	// recoveries, and snapshots before changes.
	Recovery bool
	// Lend fails unless a store without a Secret may be reached with the process's cloud identity.
	// If it is nil, none may.
	Lend func(v1alpha1.Backup) error
	// Worker sums up the keys of a database that is full. It may be nil.
	Worker *snapshot.Worker
	// Metrics may be nil.
	Metrics *Metrics

	// askAgent asks the agent at host:port for entries of etcd 3.5; nil for HTTP.
	askAgent func(ctx context.Context, address string) (rejoin.Witness, error)

	applied appliedObjects
	trials  trials
	// upkeeps has an *upkeep for each Etcd, by its name.
	upkeeps sync.Map
}

// How soon an Etcd is looked at again.
const (
	soonest   = 200 * time.Millisecond // a step was done, the next one is due
	busy      = 2 * time.Second        // something outside is waited for
	usual     = 30 * time.Second       // health has no watch
	blocked   = 5 * time.Second        // the first wait after a refusal
	blockedAt = time.Minute            // and the longest one
	// cycleTimeout bounds one reconcile, whatever hangs.
	cycleTimeout = 2 * time.Minute
)

var steps = []cycle.Step[*etcdCycle]{
	{Name: "observe", Do: (*etcdCycle).observe},
	{Name: "start", Do: (*etcdCycle).start},
	{Name: "finalizer", Do: (*etcdCycle).finalizer},
	{Name: "version", Do: (*etcdCycle).version},
	{Name: "trust", Do: (*etcdCycle).trust},
	{Name: "join", Do: (*etcdCycle).join},
	{Name: "detect", Do: (*etcdCycle).detect},
	{Name: "adopt", Do: (*etcdCycle).adopt},
	{Name: "look", Do: (*etcdCycle).readMembers},
	{Name: "disks", Do: (*etcdCycle).disks},
	{Name: "operate", Do: (*etcdCycle).operate},
	{Name: "retain", Do: (*etcdCycle).retainVolumes},
	{Name: "recovery", Do: (*etcdCycle).recovery},
	{Name: "minor", Do: (*etcdCycle).minor},
	{Name: "logs", Do: (*etcdCycle).logs},
	{Name: "snapshot", Do: (*etcdCycle).snapshot},
	{Name: "downgrade", Do: (*etcdCycle).downgrade},
	{Name: "remove", Do: (*etcdCycle).remove},
	{Name: "terminating", Do: (*etcdCycle).replaceTerminating},
	{Name: "nodes", Do: (*etcdCycle).freeNodes},
	{Name: "reclaim", Do: (*etcdCycle).reclaim},
	{Name: "sync", Do: (*etcdCycle).sync},
	{Name: "kept", Do: (*etcdCycle).kept},
	{Name: "crashed", Do: (*etcdCycle).crashed},
	{Name: "replace", Do: (*etcdCycle).replace},
	{Name: "roll", Do: (*etcdCycle).roll},
	{Name: "grow", Do: (*etcdCycle).grow},
	{Name: "space", Do: (*etcdCycle).space},
	{Name: "prune", Do: (*etcdCycle).prune},
	{Name: "status", Do: (*etcdCycle).status},
	{Name: "finish", Do: (*etcdCycle).finish},
}

// Reconcile looks at one Etcd and does what is due next.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, cycleTimeout)
	defer cancel()
	e, err := cycle.Get[v1alpha1.Etcd](ctx, r.Live, request.NamespacedName)
	switch {
	case err != nil:
		return reconcile.Result{}, err
	case e == nil:
		defer r.forget(request.NamespacedName)
		return reconcile.Result{}, r.pauseOrphans(ctx, request.NamespacedName)
	}
	c, list := r.newCycle(e), steps
	if !e.DeletionTimestamp.IsZero() {
		list = deletion
	}
	if err = cycle.Run(ctx, c, list...); err == nil && c.Again == 0 {
		c.Again = usual
	}
	return c.Result(err)
}
