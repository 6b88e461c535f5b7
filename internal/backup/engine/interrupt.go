package engine

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/pause"
)

// workCheck is how often long work checks whether it has to give way.
const workCheck = 250 * time.Millisecond

var errNewWork = errors.New("the backup has more urgent work")

// interruptible cancels do as soon as another cycle is needed, and then fails with errNewWork.
// An Etcd that waits for a snapshot may have stopped its writes.
type interruptible func(ctx context.Context, do func(context.Context) error) error

func (c *cycle) untilNewWork(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var checking sync.WaitGroup
	hasNewWork, needsBase := c.in.Host.WatchForWork(), c.continuous.recording.watchForBase(c.in.Clock.Now)
	checking.Go(func() {
		for pause.For(ctx, workCheck) == nil {
			if needsBase() || hasNewWork(ctx) {
				cancel(errNewWork)
			}
		}
	})
	err := do(ctx)
	cancel(nil)
	checking.Wait()
	if err != nil && errors.Is(context.Cause(ctx), errNewWork) {
		return errNewWork
	}
	return err
}

// watchForBase returns a function that reports whether the recording has come to need a snapshot. r may be nil.
func (r *recording) watchForBase(now func() time.Time) func() bool {
	if r == nil {
		return func() bool { return false }
	}
	before := r.state()
	return func() bool {
		state := r.state()
		need := state.needsSnapshot()
		isDue := need.isUrgent() && !state.isBaseWithheld && !state.baseAt.After(now())
		return isDue || state.Gaps != before.Gaps || need != before.needsSnapshot()
	}
}
