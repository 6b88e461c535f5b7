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

// How long a Follower tolerates the outages that a restore causes, and how often it polls.
const (
	// MissingLimit is how long the operation may be missing once an API server responds. The restored snapshot does
	// not contain the operation, so the controller must recreate it.
	MissingLimit = 15 * time.Minute
	// SilenceLimit is how long all API servers may be down. A restore has 60 minutes to bring one back.
	SilenceLimit = 75 * time.Minute
	// PollInterval is the delay between two requests. SlowPollInterval replaces it after UsualOutage.
	PollInterval, SlowPollInterval = 2 * time.Second, 15 * time.Second
)

// Display shows a Follower's observations to the user.
type Display interface {
	// Show shows the operation, with an optional note.
	Show(op *v1alpha1.TalosOperation, note string)
	// Unseen explains why the operation cannot be read.
	Unseen(op *v1alpha1.TalosOperation, why string)
	// Away returns the message for an API outage that began at since.
	Away(since time.Time) string
	// Say prints a line that later updates do not overwrite.
	Say(line string)
}

// Follower shows an operation until it ends.
type Follower struct {
	Sources
	Display Display
	// Patience is how long all API servers may be down.
	Patience time.Duration
	Now      func() time.Time
	Wait     func(ctx context.Context, d time.Duration) error

	op     *v1alpha1.TalosOperation // as last read
	server int
	pause  time.Duration
	// When the servers stopped responding, the operation went missing, and reading it was first denied. Each is zero
	// otherwise.
	downSince, missingSince, deniedSince time.Time
}

// The errors that a Follower returns after MissingLimit and after Patience.
var (
	ErrNotResumed = errors.New("the controller has not resumed the restore")
	ErrSilence    = errors.New("no API server has responded")
)

// Follow returns the operation once it is completed, paused or held.
func (f *Follower) Follow(ctx context.Context, op *v1alpha1.TalosOperation) (*v1alpha1.TalosOperation, error) {
	f.op = op
	name := types.NamespacedName{Namespace: f.op.Namespace, Name: f.op.Name}
	for {
		op, err := f.get(ctx, name)
		if ctx.Err() == nil {
			if err = f.handleResponse(ctx, op, err); err != nil || HasStopped(f.op) {
				return f.op, err
			}
			err = f.Wait(ctx, f.pause)
		}
		if ctx.Err() != nil || err != nil {
			return nil, fmt.Errorf("stopped watching operation %s, which continues to run: %w. To watch it again, run: %s", f.op.Name, cmp.Or(ctx.Err(), err), WatchCommand(f.op))
		}
	}
}

// WatchCommand returns the command line that follows an operation.
func WatchCommand(op client.Object) string {
	return shell.Command("quorate", "operation", "watch", op.GetName(), "-n", op.GetNamespace())
}

// get reads the operation from the API server that responded last. During an outage it tries all servers at
// once, and continues with the first that responds.
func (f *Follower) get(ctx context.Context, name types.NamespacedName) (*v1alpha1.TalosOperation, error) {
	if f.downSince.IsZero() {
		return f.Servers[f.server].Get(ctx, name)
	}
	op, server, err := f.Servers.GetOperation(ctx, name)
	f.server = server
	return op, err
}

// showMarker shows the restore's progress from its marker, if the user can read the marker.
func (f *Follower) showMarker(ctx context.Context, note string) {
	m := f.readMarker(ctx)
	if m == nil || m.Operation.Name != f.op.Name {
		f.Display.Unseen(f.op, note)
		return
	}
	if f.op = WithMarkerStatus(f.op, m); m.Failure != "" {
		note = ""
	}
	f.Display.Show(f.op, note)
}

// handleResponse shows the result of one request. It returns an error if a failure has lasted too long.
func (f *Follower) handleResponse(ctx context.Context, op *v1alpha1.TalosOperation, err error) error {
	switch {
	case err == nil && op.Status.Phase == "" && op.Annotations[v1alpha1.AnnotationResumes] != "":
		f.endOutage() // The controller has recreated the operation, and has yet to write its status.
		return f.handleMissing(ctx)
	case err == nil:
		f.endOutage()
		f.missingSince, f.deniedSince, f.op = time.Time{}, time.Time{}, op
		f.Display.Show(op, "")
		return nil
	case apierrors.IsNotFound(err):
		f.endOutage()
		f.deniedSince = time.Time{}
		return f.handleMissing(ctx)
	case DenialMessage(err, f.op.Name) != "":
		f.endOutage()
		return f.handleDenied(err)
	}
	return f.handleOutage(ctx, err)
}

func (f *Follower) endOutage() {
	if !f.downSince.IsZero() {
		f.printf("API server %s responded", f.Servers[f.server].URL)
	}
	f.downSince, f.pause = time.Time{}, PollInterval
}

func (f *Follower) printf(format string, args ...any) {
	f.Display.Say(fmt.Sprintf(format, args...))
}

// handleMissing waits up to MissingLimit for the controller to recreate the operation.
func (f *Follower) handleMissing(ctx context.Context) error {
	if f.missingSince.IsZero() {
		f.missingSince = f.Now()
	}
	if f.Now().Sub(f.missingSince) >= MissingLimit {
		return fmt.Errorf("%w: the Kubernetes API is available, but operation %s has been missing for %s. Check the manager's logs (kubectl -n quorate-system logs deploy/quorate-manager). If the manager cannot finish the restore, run: %s", ErrNotResumed, f.op.Name, MissingLimit, f.OfflineCommand)
	}
	f.showMarker(ctx, AwaitingOperationMessage)
	return nil
}

// handleDenied waits up to RefusedLimit while a server rejects the user's credentials or permissions.
func (f *Follower) handleDenied(err error) error {
	f.missingSince = time.Time{}
	if f.deniedSince.IsZero() {
		f.deniedSince = f.Now()
		f.printf("API server %s responds, but %s", f.Servers[f.server].URL, DenialMessage(err, f.op.Name))
	}
	if f.Now().Sub(f.deniedSince) >= RefusedLimit {
		return refusedError("API server "+f.Servers[f.server].URL, f.op.Name, err)
	}
	return nil
}

// handleOutage waits up to Patience while no API server responds. An outage does not count towards MissingLimit,
// because it does not show that the operation is missing.
func (f *Follower) handleOutage(ctx context.Context, err error) error {
	f.missingSince = time.Time{}
	if f.downSince.IsZero() {
		f.downSince = f.Now()
		f.printf("API server %s is unavailable: %s", f.Servers[f.server].URL, screen.Line(UnwrapURLError(err).Error()))
		for i, s := range f.Servers {
			if i != f.server {
				f.printf("trying API server %s", s.URL)
			}
		}
	}
	if f.Now().Sub(f.downSince) >= f.Patience {
		return fmt.Errorf("%w since %s (%w). To continue without the Kubernetes API, run: %s", ErrSilence, f.downSince.UTC().Format(time.RFC3339), err, f.OfflineCommand)
	}
	if f.pause = PollInterval; f.Now().Sub(f.downSince) >= UsualOutage {
		f.pause = SlowPollInterval
	}
	f.showMarker(ctx, f.Display.Away(f.downSince))
	return nil
}
