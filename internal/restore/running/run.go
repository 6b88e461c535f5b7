package running

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/pause"
	"github.com/quorate/quorate/internal/restore"
)

// errLost: the restore is another process's, or over.
var errLost = errors.New("the restore is not this process's any more")

// ErrEnding is the cause that ends the context of a job whose process was told to end. The
// job gives its hold up then, so that nobody waits for a process that is gone.
var ErrEnding = errors.New("this process is told to end")

// run is one run of a job.
type run struct {
	*Job
	hold
	// begun is set once the marker is known.
	begun    bool
	identity string
	// source says where the snapshot that was verified is.
	source source
	// refusals count answers without a code in a row.
	refusals map[restoring.Kind]int
	pause    time.Duration
	told     string
}

// guarded turns a panic into a final failure.
func (r *run) guarded(ctx context.Context) (result Result, err error) {
	defer func() {
		if p := recover(); p != nil {
			r.Log.Error(fmt.Errorf("%v", p), "the job of the restore panicked", "stack", string(debug.Stack()))
			result, err = r.panicked(ctx, p)
		}
	}()
	if result, err := r.begin(ctx); err != nil || result.Outcome != "" {
		return result, err
	}
	r.begun = true
	return r.loop(ctx)
}

func (r *run) panicked(ctx context.Context, p any) (result Result, err error) {
	if !r.begun {
		return Result{}, fmt.Errorf("begin the job of the restore: it panicked: %v", p)
	}
	defer func() { // the folder or the store may be what panics
		if again := recover(); again != nil {
			result, err = r.result(Paused, r.marker.Failure), nil
		}
	}()
	r.marker.Failure = failure(r.marker, fmt.Sprintf("The job of the restore panicked: %v.", p))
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
		}
		if err := pause.For(ctx, r.pause); err != nil {
			return r.result("", ""), err
		}
	}
}

// pass is one look, one decision, and its acts.
func (r *run) pass(ctx context.Context) error {
	if err := r.keepHold(ctx); err != nil {
		return r.noteObstacle(err)
	}
	decision, err := r.settle(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return r.noteObstacle(err)
	}
	before := r.marker.StateWithFloor()
	r.marker.State = decision.State
	r.marker.Failure = failure(r.marker, decision.State.Failure)
	r.reportNote(decision.Note)
	must := len(decision.Acts) > 0 || decision.State.Step != before.Step || r.marker.Failure != "" || r.marker.Done
	if err := r.save(ctx, must); err != nil {
		r.marker.State = before
		return r.noteObstacle(err)
	}
	return r.carryOut(ctx, before, decision)
}

// keepHold renews the hold when that is due, and saves the new expiry in the folder.
func (r *run) keepHold(ctx context.Context) error {
	longer, err := r.renew(ctx)
	if err != nil {
		return err
	}
	if longer {
		r.keepFolder()
	}
	return nil
}

// settle decides, and looks again where the decision needs it, or where the snapshot had
// to be brought here first.
func (r *run) settle(ctx context.Context) (restoring.Decision, error) {
	decision := r.decide(ctx)
	if needsSnapshot(decision) && r.source == nowhere {
		if err := r.stage(ctx); err != nil {
			return decision, err
		}
		decision = r.decide(ctx)
	}
	if decision.Confirm {
		if again := r.decide(ctx); !again.Confirm {
			decision = again
		}
	}
	return decision, nil
}

func (r *run) decide(ctx context.Context) restoring.Decision {
	seen := r.observe(ctx)
	return restoring.Next(r.marker.StateWithFloor(), seen, r.Clock.Now(), r.Limits.Limits)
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
	r.marker.Failure = failure(r.marker, what)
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
	return r.Limits.Poll / hurry
}

// end saves how the job ended, and waits a limited time for a store that is away.
func (r *run) end(ctx context.Context) (Result, error) {
	outcome, why := Done, ""
	if r.marker.Failure != "" {
		outcome, why = Paused, r.marker.Failure
	}
	r.reportNote(r.marker.LastNote)
	giveUp := r.Clock.Now().Add(tellLimit)
	for r.behind || r.saved != stableText(*r.marker) {
		err := r.save(ctx, true)
		switch {
		case errors.Is(err, errLost):
			return r.result(Lost, err.Error()), nil
		case err == nil && !r.behind, r.Store == nil, !r.Clock.Now().Before(giveUp):
			return r.result(outcome, why), nil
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

// failure adds the way out to what went wrong.
func failure(m *restore.Marker, what string) string {
	if what == "" {
		return ""
	}
	way := restoring.Recovery{Snapshot: m.Snapshot.Name, Nodes: m.Endpoints()}
	return what + " See to the cause, then go on from here with: " + way.Command()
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
