package limit

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

func TestAmountsFitExactlyUpToBothLimits(t *testing.T) {
	var c Counter
	for i, step := range []struct {
		key    string
		amount int64
		want   error
	}{{"a", 4, ErrPerKey}, {"a", 2, nil}, {"a", 1, nil}, {"a", 1, ErrPerKey}, {"b", 3, ErrAll}, {"b", 2, nil}, {"c", 1, ErrAll}} {
		if err := c.TryAcquire(step.key, step.amount, Max{All: 5, PerKey: 3}); !errors.Is(err, step.want) {
			t.Fatalf("step %d: got %v, want %v", i, err, step.want)
		}
	}
	c.Release("a", 1)
	c.Release("b", 2)
	if c.Total() != 2 || c.held["a"] != 2 || len(c.held) != 1 {
		t.Errorf("%d are in use: %v", c.Total(), c.held)
	}
}

func TestWaitEndsWithAFittingReleaseOrTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Counter
		most, results := Max{All: 2, PerKey: 1}, make(chan error, 4)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for _, step := range []struct {
			name  string
			do    func()
			ended int
		}{
			{"a fits", func() { results <- c.Acquire(ctx, "a", 1, most) }, 1},
			{"b fits", func() { results <- c.Acquire(ctx, "b", 1, most) }, 2},
			{"a waits for its key", func() { results <- c.Acquire(ctx, "a", 1, most) }, 2},
			{"c waits for any key", func() { results <- c.Acquire(ctx, "c", 1, most) }, 2},
			{"the end of b lets only c in", func() { c.Release("b", 1) }, 3},
			{"a gives up", cancel, 4},
		} {
			go step.do()
			if synctest.Wait(); len(results) != step.ended {
				t.Fatalf("%s: %d calls have ended, want %d", step.name, len(results), step.ended)
			}
		}
		if err, last := errors.Join(<-results, <-results, <-results), <-results; err != nil || !errors.Is(last, context.Canceled) {
			t.Errorf("got %v, and then %v", err, last)
		}
	})
}
