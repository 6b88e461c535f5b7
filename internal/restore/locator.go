package restore

import (
	"context"
	"sync"
	"time"
)

// locateTimeout leaves time for etcd, which may respond although the Talos API does not.
const locateTimeout = 2 * time.Second

// locator remembers the address that a node's etcd advertises, so that a slow Talos API does not prolong a write stop.
type locator struct {
	mu            sync.Mutex
	boot, address string
	isCurrent     bool
}

// locate calls read until it succeeds once in the node's current boot. After a failure it returns the last address, if any.
func (l *locator) locate(ctx context.Context, read func(context.Context) (string, error)) string {
	l.mu.Lock()
	boot, last, isCurrent := l.boot, l.address, l.isCurrent
	l.mu.Unlock()
	if isCurrent {
		return last
	}
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	address, err := read(ctx)
	if err != nil {
		return last
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.address, l.isCurrent = address, l.boot == boot
	return address
}

func (l *locator) recordBoot(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if id != l.boot {
		l.boot, l.isCurrent = id, false
	}
}

func (l *locator) expire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isCurrent = false
}
