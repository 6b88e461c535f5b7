package cycle

import (
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/internal/lease"
)

// Hold is a cluster's lock that this process has acquired.
type Hold interface {
	// Check renews the lock, and fails unless the lock has enough time left for one more call.
	Check(context.Context) error
	Release(context.Context) error
}

// Lock acquires a cluster's lock, as lease.Locks.Take does. It fails with lease.ErrHeld if somebody else has the lock.
type Lock func(ctx context.Context, cluster types.NamespacedName, operation string) (*lease.Held, error)

// renewInterval is how often KeepLock renews the lock.
const renewInterval = 5 * time.Second

// KeepLock renews the lock in the background, and cancels the returned context if the lock is lost.
func KeepLock(ctx context.Context, hold Hold) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(renewInterval)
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

// Unlock releases a cluster's lock, even if the reconcile's context has ended.
func (f *Frame[T]) Unlock(ctx context.Context, hold Hold) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockTimeout)
	defer cancel()
	if err := hold.Release(ctx); err != nil {
		f.options.Log.Info("cannot release the cluster's lock, which will expire", "why", err.Error())
	}
}

// Gate delays irreversible steps while a restore is in progress.
type Gate interface {
	// Wait explains in complete sentences why a step for a cluster must wait, or returns "" if the step may run. For
	// an Etcd, which belongs to no TalosCluster, cluster is empty.
	Wait(ctx context.Context, namespace, cluster string) (why string, err error)
}
