package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/screen"
)

// How long a follower puts up with what a restore brings with it.
const (
	// missingLimit is for the operation, which the rewind deletes and the controller
	// creates again, once an API server answers.
	missingLimit = 15 * time.Minute
	// silenceLimit is for all API servers: a restore has 60 minutes to bring one back.
	silenceLimit = 75 * time.Minute
	// askEvery is the pause between two looks; askRarely is that once an outage is no usual one.
	askEvery, askRarely = 2 * time.Second, 15 * time.Second
)

// follower shows an operation until it ends.
type follower struct {
	servers []apiServer
	// op is the operation as it was seen last.
	op *v1alpha1.TalosOperation
	// stored reads the restore's marker, which tells how far it is while no API does; it may be nil.
	stored func(context.Context) *restore.Marker
	// recover is the command that goes on without an API.
	recover  string
	progress *operationProgress
	now      func() time.Time
	wait     func(ctx context.Context, d time.Duration) error

	at    int
	pause time.Duration
	// since when nobody answers, the operation is missing, nobody lets it be read; zero if not
	silent, gone, refused time.Time
}

var (
	errUnresumed = errors.New("nobody has resumed the restore")
	errSilence   = errors.New("no API server answers")
)

// follow gives the operation as it was when it went on by itself no more.
func (f *follower) follow(ctx context.Context) (*v1alpha1.TalosOperation, error) {
	defer f.progress.end()
	name := types.NamespacedName{Namespace: f.op.Namespace, Name: f.op.Name}
	for {
		op, err := f.ask(ctx, name)
		if ctx.Err() == nil {
			if err = f.heard(ctx, op, err); err != nil || over(f.op) {
				return f.op, err
			}
			err = f.wait(ctx, f.pause)
		}
		if ctx.Err() != nil || err != nil {
			return nil, fmt.Errorf("stop following operation %s, which goes on: %w. To see it again: %s", f.op.Name, cmp.Or(ctx.Err(), err), watchCommand(f.op))
		}
	}
}

func watchCommand(op *v1alpha1.TalosOperation) string {
	return shell.Command("quorate", "operation", "watch", op.Name, "-n", op.Namespace)
}

// ask asks the API server that answered last. While none does it asks all at once, and stays with
// the first that answers.
func (f *follower) ask(ctx context.Context, name types.NamespacedName) (*v1alpha1.TalosOperation, error) {
	if f.silent.IsZero() {
		return f.servers[f.at].get(ctx, name)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		at  int
		op  *v1alpha1.TalosOperation
		err error
	}
	answers := make(chan answer, len(f.servers))
	for i, s := range f.servers {
		go func() {
			op, err := s.get(ctx, name)
			answers <- answer{i, op, err}
		}()
	}
	var a answer
	for range f.servers {
		if a = <-answers; a.err == nil || apierrors.IsNotFound(a.err) || refusal(a.err, name.Name) != "" {
			f.at = a.at
			break
		}
	}
	return a.op, a.err
}

// showStored shows the restore by its marker, where the person can read that.
func (f *follower) showStored(ctx context.Context, aside string) {
	var m *restore.Marker
	if f.stored != nil {
		m = f.stored(ctx)
	}
	if m == nil || m.Operation.Name != f.op.Name {
		f.progress.unseen(f.op, aside)
		return
	}
	f.op = f.op.DeepCopy()
	f.op.Status = v1alpha1.TalosOperationStatus{
		Phase: v1alpha1.PhaseRunning, EtcdRestore: &v1alpha1.EtcdRestoreStatus{Step: m.Step, Message: cmp.Or(m.LastNote, "the job begins") + "."},
	}
	if m.Failure != "" {
		f.op.Status.Phase, f.op.Status.FailureReason, aside = v1alpha1.PhasePaused, m.Failure, ""
	}
	f.progress.show(f.op, aside)
}

// heard takes one answer in, or its absence. It fails when that has lasted too long.
func (f *follower) heard(ctx context.Context, op *v1alpha1.TalosOperation, err error) error {
	switch {
	case err == nil:
		f.answered()
		f.gone, f.refused, f.op = time.Time{}, time.Time{}, op
		f.progress.show(op, "")
		return nil
	case apierrors.IsNotFound(err):
		f.answered()
		f.refused = time.Time{}
		return f.missing(ctx)
	case refusal(err, f.op.Name) != "":
		f.answered()
		return f.denied(err)
	}
	return f.unanswered(ctx, err)
}

func (f *follower) answered() {
	if !f.silent.IsZero() {
		f.say("API server %s answered", f.servers[f.at].url)
	}
	f.silent, f.pause = time.Time{}, askEvery
}

// say prints a line that stays.
func (f *follower) say(format string, args ...any) {
	f.progress.say(fmt.Sprintf(format, args...))
}

// missing puts up with an operation that the rewind took.
func (f *follower) missing(ctx context.Context) error {
	if f.gone.IsZero() {
		f.gone = f.now()
	}
	if f.now().Sub(f.gone) >= missingLimit {
		return fmt.Errorf("%w: the API answers, and has had no operation %s for %s. See what the manager says (kubectl -n quorate-system logs deploy/quorate-manager); what it cannot finish, this does: %s", errUnresumed, f.op.Name, missingLimit, f.recover)
	}
	f.showStored(ctx, "The API is back, and the rewind took this operation: waiting for the restore to resume. Nothing to do.")
	return nil
}

// denied puts up for a while with an answer that is no silence: credentials that are not
// taken, or a caller who may not read.
func (f *follower) denied(err error) error {
	f.gone = time.Time{}
	if f.refused.IsZero() {
		f.refused = f.now()
		f.say("API server %s answers, and %s", f.servers[f.at].url, refusal(err, f.op.Name))
	}
	if f.now().Sub(f.refused) >= refusedLimit {
		return refusedError("API server "+f.servers[f.at].url, f.op.Name, err)
	}
	return nil
}

// unanswered puts up with API servers that are silent. What none says is not that the operation is
// missing.
func (f *follower) unanswered(ctx context.Context, err error) error {
	f.gone = time.Time{}
	if f.silent.IsZero() {
		f.silent = f.now()
		f.say("API server %s does not answer: %s", f.servers[f.at].url, screen.Line(innermost(err).Error()))
		for i, s := range f.servers {
			if i != f.at {
				f.say("trying API server %s", s.url)
			}
		}
	}
	if f.now().Sub(f.silent) >= silenceLimit {
		return fmt.Errorf("%w since %s (%w). Go on without one: %s", errSilence, f.silent.UTC().Format(time.RFC3339), err, f.recover)
	}
	if f.pause = askEvery; f.now().Sub(f.silent) >= usualOutage {
		f.pause = askRarely
	}
	f.showStored(ctx, f.progress.away(f.silent))
	return nil
}

// innermost is an error without the request that met it.
func innermost(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		return request.Err
	}
	return err
}
