package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// An Etcd's restore asks for its safety snapshot in two parts. The backup's reconcile records the changes,
// takes the first part, and reports it in status.safety. The Etcd then stops its writes and names its last
// revision. A controller of its own saves the second part, so that it waits for no snapshot of any backup.

const (
	safetyController = "safetysnapshot"

	// catchUpTimeout bounds the work while writes continue, and finishTimeout that while they are stopped.
	catchUpTimeout = 5 * time.Minute
	finishTimeout  = 30 * time.Second
	// More changes arrive while others are verified, so catching up is repeated until it takes less than shortCatchUp.
	maxCatchUps  = 4
	shortCatchUp = 500 * time.Millisecond
	// The pause between two attempts doubles from firstRetry to lastRetry, which outlasts an election.
	firstRetry = 50 * time.Millisecond
	lastRetry  = 4 * time.Second

	// writeAttempts bounds how many edits of the backup the report of a second part outlasts.
	writeAttempts = 5
	// maxFailure is what the API allows.
	maxFailure = 1024
)

// safetyWorkers only wait for etcd and the store.
var safetyWorkers = cycle.Workers{All: 32, PerNamespace: 16, FirstRetry: firstRetry, LastRetry: lastRetry}

var errMismatch = errors.New("the first part may be of a member with wrong data")

// secondPart is what a backup's reconcile hands to the controller of second parts, which alone uses it from then on.
type secondPart struct {
	recorder.Saving
	etcd      client.ObjectKey
	requested metav1.Time
	status    *statusWriter
	// saved is kept, so that a failed write of the status causes no second record.
	saved *changes.Parts
}

// safetyCycle is the part of a reconcile that serves a request in parts.
type safetyCycle struct {
	*backupCycle
	firstPart firstPartState
}

// findSafetyRequest notices a request in parts for this backup, and ends the work on any earlier one.
func (c *safetyCycle) findSafetyRequest(ctx context.Context) error {
	status := c.backup.BackupStatus()
	request, err := c.subject.safetyRequest(ctx)
	switch {
	case err != nil:
		return err
	case request == nil:
		status.Safety = nil
	case status.Safety == nil || !status.Safety.Requested.Equal(&request.Since):
		status.Safety = &v1alpha1.SafetyStatus{Requested: request.Since}
		if err := c.WriteStatus(ctx); err != nil { // An older CRD drops status.safety.
			return err
		}
	}
	c.inParts = request
	if c.isSaving() {
		c.ensureRecording()
	} else if c.recording != nil {
		c.recording.locked(func() { c.recording.second = nil })
		if c.backup.BackupSpec().Continuous == nil {
			c.recording.stop(false)
		}
	}
	return nil
}

// prepareFirstPart makes the first part due once the recording runs.
func (c *safetyCycle) prepareFirstPart(ctx context.Context) error {
	request, status := c.inParts, c.backup.BackupStatus().Safety
	if request == nil {
		return nil
	}
	c.AgainWithin(unwell) // The end of the operation starts no reconcile.
	c.firstPart = firstPartNotDue
	if status == nil {
		isListed := slices.ContainsFunc(c.seen.StatusSnapshots(), func(s v1alpha1.Snapshot) bool { return !s.Time.Before(&request.Since) })
		if !isListed {
			c.firstPart = partsUnsupported
		}
		return nil
	}
	if status.Failure != "" {
		return nil
	}
	running, held := c.recording.current(), c.recording.state().held
	if running == nil || held.reason != "" {
		status.Failure = conditions.Cut("The recording cannot start. "+held.text, maxFailure)
		return nil
	}
	if status.Base != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	if err := retry(ctx, running.Flush); err != nil {
		status.Failure = failureText("The recording cannot start", err)
		return nil
	}
	now := c.Clock.Now().Truncate(time.Second)
	if running.State().GapFound.Before(now) && c.recording.state().mismatch.Before(now) {
		c.firstPart = firstPartDue
	} else {
		c.AgainWithin(soonest) // A snapshot's time has to show that it follows the gap and the mismatch.
	}
	return nil
}

// offerFirstPart verifies the changes so far, and reports that the writes can be stopped. After a restart of the
// manager or of the recorder, it continues with the first part in the status.
func (c *safetyCycle) offerFirstPart(ctx context.Context) error {
	if !c.isSaving() || guard.Answered(c.inParts, c.seen.StatusSnapshots(), c.Clock.Now()) {
		return nil
	}
	status, running := c.backup.BackupStatus().Safety, c.recording.current()
	name := cmp.Or(status.Base, c.took)
	if was := c.recording.secondPart(); name == "" || was != nil && was.Recorder == running && was.Base.Name == name {
		return nil
	}
	i := slices.IndexFunc(c.seen.Taken, func(e backup.Entry) bool { return e.Name == name })
	if i < 0 || running == nil {
		status.Failure = fmt.Sprintf("Snapshot %s or the recording of the later changes is gone.", name)
		return nil
	}
	if mayBeWrong(c.seen.Taken[i].Meta, c.recording.state().mismatch) {
		status.Failure = failureText("Cannot save the changes", errMismatch)
		return nil
	}
	second := &secondPart{
		Saving: recorder.Saving{Recorder: running, Base: c.seen.Taken[i].Meta}, requested: status.Requested, status: &c.recording.status,
		etcd: client.ObjectKey{Namespace: c.backup.GetNamespace(), Name: c.backup.BackupSpec().ClusterRef.Name},
	}
	if err := c.catchUp(ctx, second); ctx.Err() != nil {
		return ctx.Err() // The next manager continues.
	} else if err != nil {
		status.Failure = failureText("Cannot save the changes", err)
		return nil
	}
	status.Base = name
	c.recording.locked(func() { c.recording.second = second })
	c.recordings.wake(safetyController, client.ObjectKeyFromObject(c.backup), 0)
	return nil
}

func (r *Reconciler) catchUp(ctx context.Context, second *secondPart) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for range maxCatchUps {
		began := r.Clock.Now()
		if err := retry(ctx, second.CatchUp); err != nil || r.Clock.Since(began) < shortCatchUp {
			return err
		}
	}
	return nil
}

// retry repeats a call until it succeeds, or fails for good.
func retry(ctx context.Context, call func(context.Context) error) error {
	began := time.Now()
	for wait := firstRetry; ; wait *= 2 {
		err := call(ctx)
		// The store's client spends seconds on its own attempts, which would prolong a write stop.
		storeIsDown := errors.Is(err, store.ErrUnreachable) && time.Since(began) > 2*lastRetry
		if err == nil || errors.Is(err, recorder.ErrNeedsSnapshot) || storeIsDown || wait > lastRetry || pause.For(ctx, wait) != nil {
			return err
		}
	}
}

func failureText(what string, err error) string {
	return conditions.Cut(conditions.WithoutRPC(what+": "+conditions.Sentence(err)), maxFailure)
}

// saveSecondPart answers a request that names its last revision. etcd rejects writes meanwhile.
func (r *Reconciler) saveSecondPart(ctx context.Context, backup reconcile.Request) (reconcile.Result, error) {
	second, e := r.recordings.secondPart(backup.NamespacedName), &v1alpha1.Etcd{}
	if second == nil {
		return reconcile.Result{}, nil // offerFirstPart asks for another reconcile.
	}
	if err := r.Client.Get(ctx, second.etcd, e); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	request := e.Status.SnapshotRequest
	if lastRevisionOf(e) == 0 || !request.Since.Equal(&second.requested) {
		return reconcile.Result{}, nil
	}
	var failure error
	switch {
	case second.saved != nil && second.saved.Revision == request.LastRevision:
	case mayBeWrong(second.Base, e.Status.Repair.LastMismatch.Time): // The backup's reconcile may not have seen it yet.
		failure = errMismatch
	default:
		second.saved, failure = r.finish(ctx, second, request)
		if ctx.Err() != nil {
			return reconcile.Result{}, ctx.Err() // The next manager continues.
		}
	}
	return reconcile.Result{}, second.status.write(ctx, func(ctx context.Context) error {
		return r.reportSecondPart(ctx, backup.NamespacedName, second, failure)
	})
}

func (r *Reconciler) finish(ctx context.Context, second *secondPart, request *v1alpha1.SnapshotRequest) (*changes.Parts, error) {
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	var parts changes.Parts
	began := r.Clock.Now()
	err := retry(ctx, func(ctx context.Context) (err error) {
		parts, err = second.Finish(ctx, recorder.Stop{Revision: request.LastRevision, UndoOf: request.UndoOf, Version: r.Version, Time: r.Clock.Now()})
		return err
	})
	if err != nil {
		return nil, err
	}
	r.Log.Info("saved the second part of a safety snapshot", "etcd", second.etcd.String(), "name", parts.Name, "revision", parts.Revision, "took", r.Clock.Since(began).String())
	return &parts, nil
}

// reportSecondPart lists the snapshot as the next listing of the store will, or reports the failure.
func (r *Reconciler) reportSecondPart(ctx context.Context, name client.ObjectKey, second *secondPart, failure error) (err error) {
	for range writeAttempts {
		b := &v1alpha1.EtcdBackup{}
		if err := r.Live.Get(ctx, name, b); err != nil || b.Status.Safety == nil || !b.Status.Safety.Requested.Equal(&second.requested) {
			return client.IgnoreNotFound(err)
		}
		err = cycle.PatchStatus(ctx, r.Client, b, func(b *v1alpha1.EtcdBackup) {
			if s := &b.Status; failure != nil {
				s.Safety.Failure = failureText("Cannot save the last changes", failure)
			} else if !slices.ContainsFunc(s.Snapshots, func(s v1alpha1.Snapshot) bool { return s.Name == second.saved.Name }) {
				s.Snapshots = append([]v1alpha1.Snapshot{stored.Listed(second.saved.Meta())}, s.Snapshots[:min(len(s.Snapshots), backup.MaxListed-1)]...)
			}
		})
		if !apierrors.IsConflict(err) {
			break
		}
	}
	return err
}

// lastRevisionOf returns the revision up to which an Etcd asks for a second part, or 0.
func lastRevisionOf(e *v1alpha1.Etcd) int64 {
	if r := e.Status.SnapshotRequest; r != nil && r.InParts {
		return r.LastRevision
	}
	return 0
}

func (r *Reconciler) setupSecondParts(m ctrl.Manager) error {
	stopped := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		was, is := e.ObjectOld.(*v1alpha1.Etcd), e.ObjectNew.(*v1alpha1.Etcd)
		return lastRevisionOf(is) != 0 && !equality.Semantic.DeepEqual(was.Status.SnapshotRequest, is.Status.SnapshotRequest)
	}}
	b := ctrl.NewControllerManagedBy(m).Named(safetyController).WatchesRawSource(r.recordings.source(safetyController)).
		Watches(&v1alpha1.Etcd{}, handler.EnqueueRequestsFromMapFunc(r.backupsOf), builder.WithPredicates(stopped))
	return safetyWorkers.Complete(b, reconcile.Func(r.saveSecondPart), "safety snapshots")
}
