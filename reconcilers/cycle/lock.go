package cycle

import (
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/internal/lease"
)

// Hold is a cluster's lock while this process holds it.
type Hold interface {
	// Check renews the lock, and fails unless it lasts for one more call.
	Check(context.Context) error
	Release(context.Context) error
}

// LockBy returns what takes a cluster's Lease. H is a reconciler's own name for Hold, which
// programs know it by.
func LockBy[H Hold](l *lease.Locks) func(context.Context, types.NamespacedName, string) (H, error) {
	return func(ctx context.Context, cluster types.NamespacedName, operation string) (none H, _ error) {
		held, err := l.Take(ctx, cluster, operation)
		if err != nil {
			return none, err
		}
		return Hold(held).(H), nil
	}
}

// keepEvery is how often the lock is checked while something takes its time.
const keepEvery = 5 * time.Second

// KeepLock renews the lock, and ends the context when it is lost.
func KeepLock(ctx context.Context, hold Hold) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(keepEvery)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if err := hold.Check(ctx); errors.Is(err, lease.ErrLost) {
				cancel(err)
			}
		}
	}()
	return ctx, func() { cancel(context.Canceled); <-done }
}

// unlockTimeout is short, since the lock also expires by itself.
const unlockTimeout = 5 * time.Second

// Unlock releases a cluster's lock, even if the cycle has run out of time.
func (f *Frame[T]) Unlock(ctx context.Context, hold Hold) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockTimeout)
	defer cancel()
	if err := hold.Release(ctx); err != nil {
		f.options.Log.Info("cannot release the cluster's lock, which will expire", "why", err.Error())
	}
}

// Gate holds up what cannot be undone while a restore is on its way.
type Gate interface {
	// Wait returns whole sentences on why a step for a cluster has to wait, or "" if it may go
	// on. An Etcd belongs to no TalosCluster, and asks with an empty name.
	Wait(ctx context.Context, namespace, cluster string) (why string, err error)
}
