package kube

import (
	"context"
	"slices"
	"sync"
)

// Shares is a semaphore that no namespace can exhaust. A namespace gets more only while it would
// then have no more than was free, so one alone gets about half, and several leave room for another.
type Shares struct {
	mu      sync.Mutex
	free    int64
	held    map[string]int64
	waiting []*waiter
}

type waiter struct {
	namespace string
	n         int64
	granted   chan struct{}
}

// NewShares returns a semaphore of the given size.
func NewShares(size int64) *Shares { return &Shares{free: size, held: map[string]int64{}} }

// TryAcquire takes n for a namespace if that needs no waiting.
func (s *Shares) TryAcquire(namespace string, n int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.grant(namespace, n)
}

// Acquire waits for n, and reports false if the context ended first.
func (s *Shares) Acquire(ctx context.Context, namespace string, n int64) bool {
	s.mu.Lock()
	if s.grant(namespace, n) {
		s.mu.Unlock()
		return true
	}
	w := &waiter{namespace, n, make(chan struct{})}
	s.waiting = append(s.waiting, w)
	s.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.waiting, w)
	if i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
	}
	return i < 0
}

// Release gives n back, and serves the waiters that fit in the order of their arrival.
func (s *Shares) Release(namespace string, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free += n
	if s.held[namespace] -= n; s.held[namespace] == 0 {
		delete(s.held, namespace)
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(w *waiter) bool {
		fits := s.grant(w.namespace, w.n)
		if fits {
			close(w.granted)
		}
		return fits
	})
}

func (s *Shares) grant(namespace string, n int64) bool {
	if s.held[namespace]+n > s.free {
		return false
	}
	s.held[namespace] += n
	s.free -= n
	return true
}
