package cluster

import (
	"context"
	"fmt"
	"time"
)

const (
	// patience is how long Until waits when its context has no deadline.
	patience = time.Minute
	// pollEvery is short against everything that is waited for here.
	pollEvery = 50 * time.Millisecond
	// stableEvery is the longest pause of UntilStable.
	stableEvery = 400 * time.Millisecond
)

// Waiter is Until or UntilStable.
type Waiter func(ctx context.Context, what string, check func(context.Context) error) error

// Until calls check until it answers nil. The error that check answers says
// what is still missing; the last one is part of Until's error, together with
// the context's. A context without a deadline gets one of a minute.
func Until(ctx context.Context, what string, check func(context.Context) error) error {
	return poll(ctx, what, pollEvery, check)
}

// UntilStable is Until for a state that lasts once it is reached, such as a finished rollout. It
// checks less often the longer it waits, since answering the checks would take the API server
// as much time as all its other work. It may miss a state that passes.
func UntilStable(ctx context.Context, what string, check func(context.Context) error) error {
	return poll(ctx, what, stableEvery, check)
}

func poll(ctx context.Context, what string, longest time.Duration, check func(context.Context) error) error {
	if _, ok := ctx.Deadline(); !ok {
		bounded, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		ctx = bounded
	}
	var missing error
	for began := time.Now(); ; {
		next := time.After(min(max(time.Since(began)/8, pollEvery), longest))
		err := check(ctx)
		if err == nil {
			return nil
		}
		// A check that the deadline cut short has nothing to say of its own.
		if missing == nil || ctx.Err() == nil {
			missing = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w: still missing: %w", what, context.Cause(ctx), missing)
		case <-next:
		}
	}
}
