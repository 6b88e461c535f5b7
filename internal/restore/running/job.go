package running

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
)

// Job wipes, recovers and completes etcd, from a marker. It needs no Kubernetes.
type Job struct {
	Nodes restore.Nodes
	Etcd  restore.Etcd
	Store restore.Store
	// Offline names the store in the command that resumes a failed restore. The marker has the rest.
	Offline restoring.Recovery
	// Key signs the marker in the store.
	Key *snapshot.Key
	// Epoch is that of the restore that the job is for. It takes no other one over.
	Epoch int64
	// Safety brings the safety snapshot up to date before the first wipe. It may be nil.
	Safety Safety
	// Desk is the folder.
	Desk Desk
	// Decrypt opens the pinned ciphertext.
	Decrypt func(io.Reader) (io.Reader, error)
	Clock   clock.PassiveClock
	// Identity is that of the process if the folder has none to give.
	Identity string
	// Process tells people where this process runs.
	Process string
	// Here is the machine that this process runs on, if it is a control plane of the
	// cluster; empty if not.
	Here string
	// Ordered makes this process take the restore over at once, whoever owns it, and clears
	// a failure. Only a person may ask for that.
	Ordered bool
	// Without are machines to leave out from here on, if it is Ordered.
	Without []string
	// WriteStopDeadlineSeconds replaces the marker's, if it is Ordered and this is not 0.
	WriteStopDeadlineSeconds int32
	// WithoutUndo leaves the safety snapshot as it is, so that one that cannot be completed does not block the restore
	// for ever. Only a person may ask for that.
	WithoutUndo bool

	Log    logr.Logger
	Limits Limits
	// Report is told each change of what is done or waited for. It must not block.
	Report func(Progress)
}

// Progress is what is done or waited for.
type Progress struct {
	At   time.Time
	Step v1alpha1.RestoreStep
	Note string
	// ExtraWipes are the wipes beyond the first of each node, so far.
	ExtraWipes int
}

// Outcome is how a job ended.
type Outcome string

const (
	// Done means that etcd is recovered and complete.
	Done Outcome = "Done"
	// Paused means that the job has failed, and a person has to act.
	Paused Outcome = "Paused"
	// Lost means that another process owns the restore, or it is over.
	Lost Outcome = "Lost"
)

// Result is how a job ended, with the marker as it was last known.
type Result struct {
	Outcome Outcome
	Marker  restore.Marker
	// Why says what happened, with the remedy; empty if Done.
	Why string
	// Retry is when another process's ownership ends, if Lost to one.
	Retry time.Time
}

// Run works until the job is done, fails for good, or is another's. The error is the
// context's, or says why the restore could not be begun: ErrNoMarker, or one that
// is [Unusable]. A panic is a final failure.
func (j *Job) Run(ctx context.Context) (Result, error) {
	job := *j
	if job.Clock == nil {
		job.Clock = clock.RealClock{}
	}
	job.Limits = j.Limits.filled()
	r := &run{Job: &job, pause: job.Limits.Poll, refusals: map[restoring.Kind]int{}}
	r.hold = hold{job: &job}
	if job.Safety != nil {
		defer job.Safety.Close()
	}
	result, err := r.runOrPause(ctx)
	r.resumeWrites(ctx, result)
	if errors.Is(context.Cause(ctx), ErrEnding) && r.begun {
		r.release(ctx)
	}
	return result, err
}

func (j *Job) markers() restore.Markers { return restore.Markers{Store: j.Store, Key: j.Key} }

// Desk is what a job needs of a [restore.Folder]. Tests make it fail.
type Desk interface {
	Identity() (string, error)
	Marker() (*restore.Marker, error)
	SaveMarker(m *restore.Marker) error
	Write(e restore.Entry) error
	Snapshot() (io.ReadCloser, error)
	Stage(r io.Reader) error
}

// errLost means that the restore is another process's, or over.
var errLost = errors.New("this process no longer owns the restore")

// ErrEnding is the cause that ends the context of a job whose process was told to end. The
// job gives its hold up then, so that nobody waits for a process that is gone.
var ErrEnding = errors.New("this process is shutting down")

// run is one run of a job.
type run struct {
	*Job
	hold
	// begun is set once the marker is known.
	begun    bool
	identity string
	// source says where the snapshot that was verified is.
	source source
	// seen is the last observation.
	seen        restoring.Observation
	safetyPhase safetyPhase
	// disksFailSince is when the copies of the disks began to fail, or zero.
	disksFailSince time.Time
	// stop is nil unless the deadline of a write stop applies.
	stop *writeStop
	// refusals count answers without a code in a row.
	refusals map[restoring.Kind]int
	pause    time.Duration
	told     string
}

// runOrPause runs the job, and pauses the restore if it panics.
func (r *run) runOrPause(ctx context.Context) (result Result, err error) {
	defer func() {
		if p := recover(); p != nil {
			r.Log.Error(fmt.Errorf("%v", p), "the restore job panicked", "stack", string(debug.Stack()))
			result, err = r.panicked(ctx, p)
		}
	}()
	if result, err := r.begin(ctx); err != nil || result.Outcome != "" {
		return result, err
	}
	r.Limits = r.Limits.forSize(r.marker.Pinned.PlainSize)
	return r.loop(ctx)
}

func (r *run) panicked(ctx context.Context, p any) (result Result, err error) {
	if !r.begun {
		return Result{}, fmt.Errorf("start the restore job: panic: %v", p)
	}
	defer func() { // the folder or the store may be what panics
		if again := recover(); again != nil {
			result, err = r.result(Paused, r.marker.Failure), nil
		}
	}()
	r.marker.Failure = r.failure(fmt.Sprintf("The restore job panicked: %v.", p))
	return r.end(ctx)
}

func (r *run) loop(ctx context.Context) (Result, error) {
	for {
		err := r.pass(ctx)
		switch {
		case errors.Is(err, errLost):
			return r.result(Lost, err.Error()), nil
		case ctx.Err() != nil:
			return r.result("", ""), ctx.Err()
		case r.marker.Failure != "" || r.marker.Done:
			return r.end(ctx)
		case r.isWriteStopOverdue():
			r.marker.Failure = r.writeStopFailure()
			return r.end(ctx)
		}
		if err := pause.For(ctx, r.nextPause()); err != nil {
			return r.result("", ""), err
		}
	}
}

// pass is one look, one decision, and its acts.
func (r *run) pass(ctx context.Context) error {
	if longer, err := r.renew(ctx); err != nil {
		return r.noteObstacle(err)
	} else if longer {
		r.updateFolder()
	}
	decision, err := r.nextDecision(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return r.noteObstacle(err)
	}
	before := r.marker.StateWithFloor()
	r.marker.State = decision.State
	r.marker.Failure = r.failure(decision.State.Failure)
	r.reportNote(decision.Note)
	must := len(decision.Acts) > 0 || decision.State.Step != before.Step || r.marker.Failure != "" || r.marker.Done
	if err := r.save(ctx, must); err != nil {
		r.marker.State = before
		return r.noteObstacle(err)
	}
	return r.carryOut(ctx, before, decision)
}

// nextDecision decides, and observes again if the decision asks for that or a snapshot
// had to be fetched or taken first.
func (r *run) nextDecision(ctx context.Context) (restoring.Decision, error) {
	decision := r.decide(ctx)
	if r.hasQuorumReturned() {
		return decision, errQuorumReturned
	}
	if needsSnapshot(decision) && r.source == nowhere {
		if err := r.stage(ctx); err != nil {
			return decision, err
		}
		decision = r.decide(ctx)
	}
	if r.needsFinalSnapshot(decision) && r.WithoutUndo {
		r.safetyPhase = safetyFinal
		r.marker.Pinned.WarnOfUndo("the restore was resumed with --without-undo")
	}
	if r.needsFinalSnapshot(decision) && r.safetyPhase.needsCatchUp() {
		if err := r.catchUp(ctx); err != nil {
			return decision, err
		}
		decision = r.decide(ctx)
	}
	if r.needsFinalSnapshot(decision) {
		if err := r.takeFinalSnapshot(ctx); err != nil {
			return decision, err
		}
		decision = r.decide(ctx)
	}
	if r.needsDisks(decision) {
		if err := r.saveDisks(ctx); err != nil {
			return decision, err
		}
		decision = r.decide(ctx)
	}
	if r.isWriteStopOverdue() {
		return decision, errWriteStopOverdue
	}
	if decision.Confirm {
		if again := r.decide(ctx); !again.Confirm {
			decision = again
		}
	}
	if r.hasQuorumReturned() {
		return decision, errQuorumReturned
	}
	return decision, r.requireSavedWrites(ctx, decision)
}

func (r *run) decide(ctx context.Context) restoring.Decision {
	r.seen = r.observe(ctx)
	return restoring.Next(r.marker.StateWithFloor(), r.seen, r.Clock.Now(), r.Limits.Limits)
}

// noteObstacle reports what stands in the way, and pauses the restore if it has taken too long.
// It fails only if the hold is lost.
func (r *run) noteObstacle(err error) error {
	if errors.Is(err, errLost) {
		return err
	}
	what := restoring.Overdue(r.marker.StateWithFloor(), err.Error(), r.Clock.Now(), r.Limits.Limits)
	if errors.Is(err, errDamaged) {
		what = err.Error()
	}
	if errors.Is(err, errDisksUnsaved) {
		what = err.Error() + "."
	}
	r.marker.Failure = r.failure(what)
	if errors.Is(err, errQuorumReturned) {
		r.marker.Failure = "etcd has a quorum again, and the recovery would discard its new writes. " +
			"Give the recovery up with quorate restore talos-offline --abandon."
	}
	r.reportNote(err.Error())
	r.backOff()
	return nil
}

func (r *run) backOff() { r.pause = min(max(2*r.pause, r.Limits.Poll), maxPause) }

// pollInterval is the pause between two looks where all goes well.
func (r *run) pollInterval() time.Duration {
	if r.marker.Step == v1alpha1.StepRejoining {
		return r.Limits.Poll
	}
	return r.Limits.Poll / outagePolls
}

// end saves how the job ended, and waits a limited time for a store that is away.
func (r *run) end(ctx context.Context) (Result, error) {
	outcome, why := Done, ""
	if r.marker.Failure != "" {
		if outcome, why = Paused, r.marker.Failure; r.isBeforeWipe(r.marker) {
			r.warnOfResumedWrites()
		}
	}
	r.reportNote(r.marker.LastNote)
	giveUp := r.Clock.Now().Add(lastSaveTimeout)
	for r.behind || r.saved != stableText(*r.marker) {
		err := r.save(ctx, true)
		switch {
		case errors.Is(err, errLost):
			return r.result(Lost, err.Error()), nil
		case err == nil && !r.behind, !r.Clock.Now().Before(giveUp):
			return r.result(outcome, why), nil
		}
		if r.stop != nil { // The writes must not wait for the store.
			r.stop = nil
			r.resumeWrites(ctx, r.result(outcome, why))
		}
		r.backOff()
		if err := pause.For(ctx, r.pause); err != nil {
			return r.result(outcome, why), err
		}
	}
	return r.result(outcome, why), nil
}

func (r *run) result(o Outcome, why string) Result {
	return Result{Outcome: o, Marker: *r.marker, Why: why}
}

// failure adds the remedy to what went wrong.
func (r *run) failure(what string) string {
	if what == "" {
		return ""
	}
	way, m := r.Offline, r.marker
	way.Snapshot, way.Target, way.Nodes = m.Snapshot.Name, m.Snapshot.Target, m.Endpoints()
	return what + " Fix the cause, then resume the restore with: " + way.Command()
}

// reportNote keeps and reports what is done or waited for.
func (r *run) reportNote(note string) {
	r.marker.LastNote = note
	if told := string(r.marker.Step) + note + r.marker.Failure; told != r.told {
		r.told = told
		r.Log.Info("restore", "step", r.marker.Step, "note", note, "failure", r.marker.Failure)
		if r.Report != nil {
			r.Report(Progress{r.Clock.Now(), r.marker.Step, note, r.marker.ExtraWipes})
		}
	}
}
