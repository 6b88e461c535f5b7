// Package keyrestore runs the EtcdOperations of kind restore-keys, which write keys from a backup or from
// an earlier revision back into a running cluster. That can take long, so it is a controller of its
// own, and no step of an Etcd's reconcile.
package keyrestore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/metrics"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Operations writes to EtcdOperations.
type Operations interface {
	MarkObserved(context.Context, *v1alpha1.EtcdOperation) error
	Report(context.Context, *v1alpha1.EtcdOperation, v1alpha1.OperationPhase, v1alpha1.RecoveryStep, string) error
}

// Reconciler reconciles the EtcdOperations of kind restore-keys.
type Reconciler struct {
	// Client writes, Cache reads the pods, and Live reads from the API server.
	Client      client.Client
	Cache, Live client.Reader
	Clock       clock.PassiveClock
	Operations  Operations
	Metrics     *metrics.Metrics
	// Interlock is nil if this manager never restores Kubernetes.
	Interlock cycle.Gate
	// Options returns the options of a connection to an Etcd's members.
	Options   func(context.Context, *v1alpha1.Etcd) (etcdclient.Options, error)
	OpenStore func(context.Context, *v1alpha1.EtcdBackup) (store.Store, error)
	Worker    *snapshot.Worker

	// outages has an outage for each waiting operation, by its namespace and name.
	outages sync.Map
	// interrupted has the UID of each operation that has had its one retry after ErrInterrupted, by the same key.
	interrupted sync.Map
}

// outage is the time since which an operation has not got past a number of keys.
type outage struct {
	uid     types.UID
	handled int64
	since   time.Time
}

// Workers gives each namespace one worker, so that two operations never count on the same room in a database.
var Workers = cycle.Workers{All: 6, PerNamespace: 1, FirstRetry: time.Second, LastRetry: time.Minute}

const (
	// monitorInterval is how soon the work stops after the operation is deleted.
	monitorInterval = 500 * time.Millisecond
	retryInterval   = 10 * time.Second
	// stallTimeout includes the wait for the snapshots of other namespaces.
	stallTimeout = 30 * time.Minute
)

// refusal is an error that a retry does not fix. It consists of complete sentences.
type refusal string

func (r refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return refusal(fmt.Sprintf(format, args...)) }

var errCanceled = errors.New("the operation was deleted")

// Reconcile runs an operation until it ends or has to wait.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	op, err := cycle.Get[v1alpha1.EtcdOperation](ctx, r.Live, request.NamespacedName)
	if err != nil {
		return reconcile.Result{}, err
	}
	if op != nil && op.Spec.Kind == v1alpha1.OperationRestoreKeys && !op.Ended() && op.DeletionTimestamp.IsZero() {
		if err := r.Operations.MarkObserved(ctx, op); err != nil {
			return reconcile.Result{}, client.IgnoreNotFound(err)
		}
		j := &job{Reconciler: r, op: op, spec: op.Spec.RestoreKeys, keys: op.Status.Keys.DeepCopy()}
		switch waits, err := j.conclude(ctx, j.run(ctx)); {
		case errors.Is(err, errCanceled):
		case err != nil:
			return reconcile.Result{}, err
		case waits:
			return reconcile.Result{RequeueAfter: retryInterval}, nil
		}
	}
	r.outages.LoadAndDelete(request.NamespacedName)
	r.interrupted.LoadAndDelete(request.NamespacedName)
	return reconcile.Result{}, nil
}

// job is one reconcile of one operation.
type job struct {
	*Reconciler
	// op is the operation as it was when the reconcile began.
	op   *v1alpha1.EtcdOperation
	spec *v1alpha1.KeysRestore
	etcd *v1alpha1.Etcd
	// keys is the next status.keys. It is nil until the operation has started.
	keys *v1alpha1.KeysStatus
	// selection is nil until the source has been read.
	selection *selection
}

// connections is how often a reconcile connects. An election or a restarted member thus does not make it read the source again.
const connections = 3

func (j *job) run(ctx context.Context) (err error) {
	if j.etcd, err = j.admit(ctx, j.keys != nil); err != nil {
		return err
	}
	ctx, done := snapshot.WithShare(ctx, snapshot.Etcds, j.op.Namespace)
	defer done()
	defer func() { j.selection.erase() }()
	ctx, release := progress.WithTimeout(ctx, stallTimeout)
	defer release()
	ctx, stop := j.monitor(ctx)
	defer stop()
	reported := progress.WithReports(ctx, progress.Interval, func(r progress.Report) {
		_ = j.report(ctx, v1alpha1.PhaseRunning, "Quorate is "+r.String()+".") // The monitor stops the work if the API server is away.
	})
	for range connections {
		if err = j.restore(reported); err == nil || j.selection == nil || whyFinal(err) != "" || pause.For(ctx, time.Second) != nil {
			break
		}
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// admit returns the Etcd, or a refusal if the operation must not write to it.
func (j *job) admit(ctx context.Context, started bool) (*v1alpha1.Etcd, error) {
	key := client.ObjectKey{Namespace: j.op.Namespace, Name: j.op.Spec.EtcdRef.Name}
	e, err := cycle.Get[v1alpha1.Etcd](ctx, j.Live, key)
	switch {
	case err != nil:
		return nil, err
	case e == nil:
		return nil, errEtcdDeleted
	case j.spec == nil, j.spec.PlannedRevision == 0 && !j.spec.DryRun:
		return nil, refusal("The operation has no plan: spec.restoreKeys.plannedRevision is not set.")
	case j.op.CreationTimestamp.Before(&e.CreationTimestamp):
		return nil, refusal(guard.OfEarlierEtcd)
	case guard.IsCopy(j.op):
		return nil, refusal(guard.CopiedOperation)
	}
	if why := guard.KeysBlocker(e, j.op.Spec.ClusterID, started); why != "" {
		return nil, refusal(why)
	}
	for _, m := range e.Status.Members {
		if release := guard.ReleaseOf(string(m.Version)); release.Known() && release.Compare(oldestRelease) < 0 {
			return nil, refuse("Member %s runs etcd %s, whose watches cannot prove which keys were deleted after a plan. "+
				"Upgrade to etcd %s or later first.", m.Name, release, oldestRelease)
		}
	}
	return e, nil
}

// oldestRelease is the first with reliable progress notifications. Earlier ones send them ahead of
// events (etcd issue 15220), which would bring back a deleted key, or withhold them (issue 17507).
var oldestRelease = guard.Release{Major: 3, Minor: 5, Patch: 13}

const errEtcdDeleted refusal = "The Etcd was deleted."

// monitor cancels the returned context once the operation is deleted or no longer admitted, or if that cannot be checked.
func (j *job) monitor(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for pause.For(ctx, monitorInterval) == nil {
			_, err := j.reread(ctx)
			if err == nil {
				_, err = j.admit(ctx, true)
			}
			if err != nil {
				cancel(err)
			}
		}
	})
	return ctx, func() { cancel(nil); running.Wait() }
}

// reread returns the operation as it is now, or errCanceled.
func (j *job) reread(ctx context.Context) (*v1alpha1.EtcdOperation, error) {
	op, err := cycle.Get[v1alpha1.EtcdOperation](ctx, j.Live, client.ObjectKeyFromObject(j.op))
	if err == nil && (op == nil || op.UID != j.op.UID || op.Ended() || !op.DeletionTimestamp.IsZero()) {
		return nil, errCanceled
	}
	return op, err
}

// report writes the counts before the phase, so that an operation that has ended has its final counts.
func (j *job) report(ctx context.Context, phase v1alpha1.OperationPhase, text string) error {
	op, err := j.reread(ctx)
	if err != nil {
		return err
	}
	if j.keys != nil && (op.Status.Keys == nil || *op.Status.Keys != *j.keys) {
		if err := cycle.PatchStatus(ctx, j.Client, op, func(op *v1alpha1.EtcdOperation) { op.Status.Keys = j.keys.DeepCopy() }); err != nil {
			return fmt.Errorf("write the status: %w", err)
		}
	}
	return j.Operations.Report(ctx, op, phase, "", text)
}

// conclude reports how the work has ended. An error that may pass is retried until the Etcd's progress deadline.
func (j *job) conclude(ctx context.Context, cause error) (waits bool, _ error) {
	var counts v1alpha1.KeyCounts
	phase := v1alpha1.PhasePending
	if j.keys != nil {
		counts, phase = j.keys.KeyCounts, v1alpha1.PhaseRunning
	}
	why := whyFinal(cause)
	switch {
	case errors.Is(cause, errCanceled):
		return false, nil
	case errors.Is(cause, errEtcdDeleted): // The Etcd's reconciler has dropped its series already.
		defer j.Metrics.Forget(client.ObjectKey{Namespace: j.op.Namespace, Name: j.op.Spec.EtcdRef.Name})
	case cause == nil && counts.TooLarge > 0:
		why = fmt.Sprintf("Cannot write %s: the check that a key is unchanged makes the request exceed etcd's max-request-bytes. Raise that option in spec.etcd.options.",
			format.Count(int(counts.TooLarge), "key", "keys"))
	case cause == nil && j.spec.DryRun:
		return false, j.report(ctx, v1alpha1.PhaseCompleted, fmt.Sprintf("This dry run wrote nothing. The keys of revision %d would be: %s.", j.keys.Revision, summary(counts)))
	case cause == nil:
		return false, j.report(ctx, v1alpha1.PhaseCompleted, fmt.Sprintf("Restored the keys of revision %d: %s.", j.keys.Revision, summary(counts)))
	case why == "" && j.mayWait(handled(counts)):
		return true, j.report(ctx, phase, "Waiting to try again: "+conditions.Sentence(cause))
	case why == "":
		why = "The progress deadline has passed: " + conditions.Sentence(cause)
	}
	if counts.Created+counts.Overwritten > 0 && !j.spec.DryRun {
		why += " The keys that were written stay (" + summary(counts) + ")."
	}
	if j.spec == nil || !j.spec.DryRun { // The command shows a dry run's message as the obstacle of its plan, and deletes the operation.
		why += " " + guard.WillNotResume
	}
	return false, j.report(ctx, v1alpha1.PhasePaused, why)
}

func (j *job) mayWait(handled int64) bool {
	key, now := client.ObjectKeyFromObject(j.op), outage{j.op.UID, handled, j.Clock.Now()}
	if known, ok := j.outages.Load(key); ok && known.(outage).uid == now.uid && known.(outage).handled == handled {
		return j.etcd == nil || j.Clock.Since(known.(outage).since) < (&state.Observed{Etcd: j.etcd}).ProgressDeadline()
	}
	j.outages.Store(key, now)
	return true
}

const planAgain = " Make a new plan, and confirm it sooner."

// whyFinal explains an error that ends the operation, and is empty for one that may pass. That includes
// ErrNoSpace: the next connection finds out whether the database is full or frozen for a restore.
func whyFinal(err error) string {
	switch r, isRefusal := errors.AsType[refusal](err); {
	case isRefusal:
		return string(r)
	case errors.Is(err, rpctypes.ErrCompacted), errors.Is(err, etcdclient.ErrCompacted):
		return "etcd has compacted its history since the plan was made, so Quorate cannot tell which keys were deleted after the plan." + planAgain
	case errors.Is(err, etcdclient.ErrManyDeletions), errors.Is(err, etcdclient.ErrLargeResponse):
		return "Too many keys with the prefix were deleted after the plan was made. Make a new plan, or choose a longer prefix."
	case errors.Is(err, etcdclient.ErrOtherCluster), errors.Is(err, progress.ErrStalled), login.IsDenied(err):
		return "The operation failed: " + conditions.Sentence(err)
	case errors.Is(err, etcdclient.ErrLargeBacklog):
		return "Too much was written since the plan was made. Searching it for deleted keys could overload etcd." + planAgain
	case errors.Is(err, etcdclient.ErrCatchUp):
		return "Cannot read the writes since the plan: " + conditions.WithoutRPC(conditions.Sentence(err)) + planAgain
	}
	return ""
}
