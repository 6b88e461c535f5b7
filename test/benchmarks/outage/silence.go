package main

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// askEvery is short against the time that is measured, askLimit how long one answer may
	// take: an API server without etcd accepts, and hangs.
	askEvery = 50 * time.Millisecond
	askLimit = time.Second
)

// listen keeps writing an object, because the product makes the API read-only before it wipes the nodes. The
// returned function waits for one more write, and returns the longest time between two.
func (s *subject) listen(ctx context.Context) func() time.Duration {
	var ended atomic.Bool
	longest := make(chan time.Duration, 1)
	go func() {
		var most time.Duration
		for last, done := time.Now(), false; !done && ctx.Err() == nil; wait(ctx) {
			if s.acceptsWrite(ctx) {
				most, last, done = max(most, time.Since(last)), time.Now(), ended.Load()
			}
		}
		longest <- most
	}()
	return func() time.Duration {
		ended.Store(true)
		return <-longest
	}
}

func (s *subject) acceptsWrite(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	return s.Write(ctx, "outage", time.Now().String()) == nil
}

func wait(ctx context.Context) {
	timer := time.NewTimer(askEvery)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}
