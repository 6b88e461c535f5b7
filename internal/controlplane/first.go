package controlplane

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/etcd"
)

const (
	// nextAfter is how long one way may take before the next one is tried beside it: an
	// answer takes milliseconds, and a member that is cut off takes etcd's own 7 s.
	nextAfter = time.Second
	// viewTimeout bounds all ways together. One takes etcd.DefaultCallTimeout at most.
	viewTimeout = 15 * time.Second
)

// first is the first view that any of the ways gives, or why none did.
func (a *Access) first(ctx context.Context, o etcd.Options, ways [][]string) (*etcd.View, error) {
	ctx, cancel := context.WithTimeout(ctx, viewTimeout)
	defer cancel()
	view, errs := etcd.FirstView(ctx, o, ways, nextAfter, a.view, func(error) bool { return false })
	if errs != nil {
		return nil, foremost(errs)
	}
	return view, nil
}

// foremost is what to tell of several failures: that another cluster answers, else what
// the first way met, which asked the most.
func foremost(errs []error) error {
	for _, err := range errs {
		if errors.Is(err, etcd.ErrOtherCluster) {
			return err
		}
	}
	return errs[0]
}

func (a *Access) view(ctx context.Context, o etcd.Options) (*etcd.View, error) {
	c, err := a.dial(ctx, o)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }() // nothing is written through it
	return c.View(ctx)
}
