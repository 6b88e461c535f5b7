package kube

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Limits of all holds of a process. Shares gives one namespace 16 places, and 2 of the large ones.
const (
	places = 32
	// smallHold is the weight up to which a hold needs no large place. An Etcd with its pods and PVCs fits.
	smallHold   = 1 << 20
	largePlaces = 3
	// maxHold is the weight of about 700 Etcds or 1,500 TalosMachines.
	maxHold = 48 << 20
)

// ErrBusy ends a read that did not get its turn in time.
var ErrBusy = errors.New("too many reads are in progress for this namespace")

// Hold is a context whose reads count as one, and take up their namespace's share until Release.
// It is for a caller that keeps what it reads: the pages of a list, or all that a verdict needs.
// It takes nothing before its first read.
type Hold struct {
	context.Context
	// Owner, if it is set, can refuse the first read before that waits for a place.
	Owner interface {
		BeforeRead(namespace string) error
	}

	mu sync.Mutex
	// in is nil while the hold has no place.
	in        *limits
	namespace string
	weight    int64
	isLarge   bool
}

type holdKey struct{}

// Value implements context.Context.
func (h *Hold) Value(key any) any {
	if key == (holdKey{}) {
		return h
	}
	return h.Context.Value(key)
}

// held makes the reads of one call count as one, unless the caller already has a hold.
func held(ctx context.Context) (_ context.Context, release func()) {
	if ctx.Value(holdKey{}) != nil {
		return ctx, func() {}
	}
	h := &Hold{Context: ctx}
	return h, h.Release
}

// DropReads releases the hold of a context, if it has one. It is for a caller that has dropped what it read, and reads it again.
func DropReads(ctx context.Context) {
	if h, ok := ctx.Value(holdKey{}).(*Hold); ok {
		h.Release()
	}
}

// Release gives the share back. No read may be in progress.
func (h *Hold) Release() {
	if h.isLarge {
		h.in.large.Release(h.namespace, 1)
	}
	if h.in != nil {
		h.in.places.Release(h.namespace, 1)
	}
	h.in, h.weight, h.isLarge = nil, 0, false
}

func (h *Hold) enter(ctx context.Context, in *limits, namespace string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.in != nil {
		return nil
	}
	if h.Owner != nil {
		if err := h.Owner.BeforeRead(namespace); err != nil {
			return err
		}
	}
	if !await(ctx, in.places, namespace) {
		return ErrBusy
	}
	h.in, h.namespace = in, namespace
	return nil
}

// await leaves a third of the time for the read. In a long queue, every read would otherwise start just
// before its deadline, and the API server would work on responses that nobody receives.
func await(ctx context.Context, of *Shares, namespace string) bool {
	if of.TryAcquire(namespace, 1) {
		return true
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*2/3)
		defer cancel()
	}
	return of.Acquire(ctx, namespace, 1)
}

// add counts a part of a response, and takes a large place if the hold needs or expects to need one. A
// hold with a large place never waits again, so holds cannot block each other for good.
func (h *Hold) add(ctx context.Context, weight, most int64, expectsLarge bool) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.weight+weight > most {
		return tooHeavy("these objects", most)
	}
	if (expectsLarge || h.weight+weight > smallHold) && !h.isLarge {
		if h.isLarge = await(ctx, h.in.large, h.namespace); !h.isLarge {
			return fmt.Errorf("%w, whose objects are large", ErrBusy)
		}
	}
	h.weight += weight
	return nil
}

// refund is for a response that was dropped, which must not make the hold's other reads fail.
func (h *Hold) refund(weight int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.weight -= weight
}
