package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/screen"
)

// How long a follower puts up with what a restore brings with it.
const (
	// MissingLimit is for the operation, which the rewind deletes and the controller
	// creates again, once an API server answers.
	MissingLimit = 15 * time.Minute
	// SilenceLimit is for all API servers: a restore has 60 minutes to bring one back.
	SilenceLimit = 75 * time.Minute
	// AskEvery is the pause between two looks; AskRarely is that once an outage is no usual one.
	AskEvery, AskRarely = 2 * time.Second, 15 * time.Second
)

// Display shows a person what a Follower sees.
type Display interface {
	// Show shows the operation. aside is said besides, and may be empty.
	Show(op *v1alpha1.TalosOperation, aside string)
	// Unseen says why the operation cannot be seen.
	Unseen(op *v1alpha1.TalosOperation, why string)
	// Away words an outage of the API that began at since.
	Away(since time.Time) string
	// Say shows a line that stays.
	Say(line string)
}

// Follower shows an operation until it ends.
type Follower struct {
	Sources
	Display Display
	// Patience is how long all API servers may be silent.
	Patience time.Duration
	Now      func() time.Time
	Wait     func(ctx context.Context, d time.Duration) error

	op    *v1alpha1.TalosOperation // as it was seen last
	at    int
	pause time.Duration
	// since when nobody answers, the operation is missing, nobody lets it be read; zero if not
	silent, gone, refused time.Time
}

// The errors of a Follower that has waited long enough.
var (
	ErrUnresumed = errors.New("the controller has not resumed the restore")
	ErrSilence   = errors.New("no API server has responded")
)

// Follow returns the operation as it was when it went on by itself no more.
func (f *Follower) Follow(ctx context.Context, op *v1alpha1.TalosOperation) (*v1alpha1.TalosOperation, error) {
	f.op = op
	name := types.NamespacedName{Namespace: f.op.Namespace, Name: f.op.Name}
	for {
		op, err := f.ask(ctx, name)
		if ctx.Err() == nil {
			if err = f.heard(ctx, op, err); err != nil || Over(f.op) {
				return f.op, err
			}
			err = f.Wait(ctx, f.pause)
		}
		if ctx.Err() != nil || err != nil {
			return nil, fmt.Errorf("stopped watching operation %s, which continues to run: %w. To watch it again, run: %s", f.op.Name, cmp.Or(ctx.Err(), err), WatchCommand(f.op))
		}
	}
}

// WatchCommand is the command line that follows an operation.
func WatchCommand(op client.Object) string {
	return shell.Command("quorate", "operation", "watch", op.GetName(), "-n", op.GetNamespace())
}

// ask asks the API server that answered last. While none does it asks all at once, and stays with
// the first that answers.
func (f *Follower) ask(ctx context.Context, name types.NamespacedName) (*v1alpha1.TalosOperation, error) {
	if f.silent.IsZero() {
		return f.Ring[f.at].Get(ctx, name)
	}
	op, at, err := f.Ring.Ask(ctx, name)
	f.at = at
	return op, err
}

// showStored shows the restore by its marker, where the person can read that.
func (f *Follower) showStored(ctx context.Context, aside string) {
	m := f.stored(ctx)
	if m == nil || m.Operation.Name != f.op.Name {
		f.Display.Unseen(f.op, aside)
		return
	}
	if f.op = ByMarker(f.op, m); m.Failure != "" {
		aside = ""
	}
	f.Display.Show(f.op, aside)
}

// heard takes one answer in, or its absence. It fails when that has lasted too long.
func (f *Follower) heard(ctx context.Context, op *v1alpha1.TalosOperation, err error) error {
	switch {
	case err == nil && op.Status.Phase == "" && op.Annotations[v1alpha1.AnnotationResumes] != "":
		f.answered() // The controller has recreated the operation, and has yet to write its status.
		return f.missing(ctx)
	case err == nil:
		f.answered()
		f.gone, f.refused, f.op = time.Time{}, time.Time{}, op
		f.Display.Show(op, "")
		return nil
	case apierrors.IsNotFound(err):
		f.answered()
		f.refused = time.Time{}
		return f.missing(ctx)
	case Refusal(err, f.op.Name) != "":
		f.answered()
		return f.denied(err)
	}
	return f.unanswered(ctx, err)
}

func (f *Follower) answered() {
	if !f.silent.IsZero() {
		f.say("API server %s responded", f.Ring[f.at].URL)
	}
	f.silent, f.pause = time.Time{}, AskEvery
}

// say prints a line that stays.
func (f *Follower) say(format string, args ...any) {
	f.Display.Say(fmt.Sprintf(format, args...))
}

// missing puts up with an operation that the rewind took.
func (f *Follower) missing(ctx context.Context) error {
	if f.gone.IsZero() {
		f.gone = f.Now()
	}
	if f.Now().Sub(f.gone) >= MissingLimit {
		return fmt.Errorf("%w: the Kubernetes API is available, but operation %s has been missing for %s. Check the manager's logs (kubectl -n quorate-system logs deploy/quorate-manager). If the manager cannot finish the restore, run: %s", ErrUnresumed, f.op.Name, MissingLimit, f.Recover)
	}
	f.showStored(ctx, Rewound)
	return nil
}

// denied puts up for a while with an answer that is no silence: credentials that are not
// taken, or a caller who may not read.
func (f *Follower) denied(err error) error {
	f.gone = time.Time{}
	if f.refused.IsZero() {
		f.refused = f.Now()
		f.say("API server %s responds, but %s", f.Ring[f.at].URL, Refusal(err, f.op.Name))
	}
	if f.Now().Sub(f.refused) >= RefusedLimit {
		return refusedError("API server "+f.Ring[f.at].URL, f.op.Name, err)
	}
	return nil
}

// unanswered puts up with API servers that are silent. What none says is not that the operation is
// missing.
func (f *Follower) unanswered(ctx context.Context, err error) error {
	f.gone = time.Time{}
	if f.silent.IsZero() {
		f.silent = f.Now()
		f.say("API server %s is unavailable: %s", f.Ring[f.at].URL, screen.Line(Innermost(err).Error()))
		for i, s := range f.Ring {
			if i != f.at {
				f.say("trying API server %s", s.URL)
			}
		}
	}
	if f.Now().Sub(f.silent) >= f.Patience {
		return fmt.Errorf("%w since %s (%w). To continue without the Kubernetes API, run: %s", ErrSilence, f.silent.UTC().Format(time.RFC3339), err, f.Recover)
	}
	if f.pause = AskEvery; f.Now().Sub(f.silent) >= UsualOutage {
		f.pause = AskRarely
	}
	f.showStored(ctx, f.Display.Away(f.silent))
	return nil
}
