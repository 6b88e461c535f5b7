package etcd

import (
	"context"
	"sync"
	"time"
)

// FirstView returns the first view that one of several sets of endpoints gives. It asks the sets in
// order, and starts the next one when the previous one has failed or has not answered within stagger.
// Without a view it returns one error for each set, or only the error that isFinal accepts. All calls
// of view have returned when FirstView does.
func FirstView(ctx context.Context, o Options, sets [][]string, stagger time.Duration,
	view func(context.Context, Options) (*View, error), isFinal func(error) bool,
) (*View, []error) {
	type answer struct {
		set  int
		view *View
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	var calls sync.WaitGroup
	defer calls.Wait()
	defer cancel()
	answers, errs := make(chan answer, len(sets)), make([]error, len(sets))
	next := time.NewTimer(0)
	defer next.Stop()
	for started, ended := 0, 0; ended < len(sets); {
		select {
		case a := <-answers:
			switch {
			case a.err == nil:
				return a.view, nil
			case isFinal(a.err):
				return nil, []error{a.err}
			}
			errs[a.set] = a.err
			ended++
			next.Reset(0)
		case <-next.C:
			if started == len(sets) {
				continue
			}
			set, options := started, o
			options.Endpoints = sets[set]
			calls.Go(func() {
				v, err := view(ctx, options)
				answers <- answer{set, v, err}
			})
			started++
			next.Reset(stagger)
		}
	}
	return nil, errs
}
