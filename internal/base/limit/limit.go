// Package limit bounds what work may use in total and for each key, such as a namespace, so that no key can use up everything.
package limit

import (
	"context"
	"errors"
	"sync"
)

// These errors say which limit an amount would exceed.
var (
	ErrPerKey = errors.New("the limit for the key is reached")
	ErrAll    = errors.New("the limit for all keys is reached")
)

// Max is the largest amount for all keys together, and for each key.
type Max struct{ All, PerKey int64 }

// Counter has the amounts that are in use. The zero value is ready for concurrent use.
type Counter struct {
	mu    sync.Mutex
	total int64
	held  map[string]int64
	// released is closed at the next release. It is nil while nobody waits.
	released chan struct{}
}

// TryAcquire takes an amount, or fails with ErrPerKey or ErrAll.
func (c *Counter) TryAcquire(key string, amount int64, most Max) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.add(key, amount, most)
}

// Acquire waits for an amount. It fails only if it would have to wait after the context has ended.
func (c *Counter) Acquire(ctx context.Context, key string, amount int64, most Max) error {
	for {
		c.mu.Lock()
		if c.add(key, amount, most) == nil {
			c.mu.Unlock()
			return nil
		}
		if c.released == nil {
			c.released = make(chan struct{})
		}
		released := c.released
		c.mu.Unlock()
		select {
		case <-released:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (c *Counter) add(key string, amount int64, most Max) error {
	switch {
	case c.held[key]+amount > most.PerKey:
		return ErrPerKey
	case c.total+amount > most.All:
		return ErrAll
	case c.held == nil:
		c.held = map[string]int64{}
	}
	c.total += amount
	c.held[key] += amount
	return nil
}

// Release gives back an amount that was acquired.
func (c *Counter) Release(key string, amount int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total -= amount
	if c.held[key] > amount {
		c.held[key] -= amount
	} else {
		delete(c.held, key)
	}
	if c.released != nil {
		close(c.released)
		c.released = nil
	}
}

// Total returns the amount that is in use.
func (c *Counter) Total() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total
}
