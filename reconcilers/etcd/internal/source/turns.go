package source

import (
	"context"
	"sync"
)

// maxSurveys bounds the memory: the reading of a large store takes about 40 MiB.
const maxSurveys = 3

// Turns limits how many stores are surveyed at once. A namespace gets one turn at a time, so its hanging
// store does not hold up the other namespaces. The zero value is ready for concurrent use.
type Turns struct {
	mutex sync.Mutex
	held  map[string]bool
	// released is closed and replaced whenever a turn ends.
	released chan struct{}
}

// take fails only if it would have to wait after ctx has ended.
func (t *Turns) take(ctx context.Context, namespace string) error {
	for {
		isTaken, released := t.tryTake(namespace)
		if isTaken {
			return nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (t *Turns) tryTake(namespace string) (isTaken bool, released <-chan struct{}) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.held == nil {
		t.held, t.released = map[string]bool{}, make(chan struct{})
	}
	if t.held[namespace] || len(t.held) == maxSurveys {
		return false, t.released
	}
	t.held[namespace] = true
	return true, nil
}

func (t *Turns) release(namespace string) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	delete(t.held, namespace)
	close(t.released)
	t.released = make(chan struct{})
}
