package chaos

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/harness/cluster"
)

var errMissed = errors.New("the watcher has missed or repeated an event")

// firstRevision is that of a new cluster's first write.
const firstRevision = 2

// watcher follows all keys with one watch. Every write of the clients changes one key, so each revision
// must arrive exactly once, and in order.
type watcher struct {
	etcd *clientv3.Client
	last atomic.Int64
	err  atomic.Pointer[error]
}

func (w *watcher) run(ctx context.Context) {
	for response := range w.etcd.Watch(ctx, "", clientv3.WithFromKey(), clientv3.WithRev(firstRevision)) {
		err := response.Err()
		for _, event := range response.Events {
			err = errors.Join(err, w.see(event.Kv.ModRevision))
		}
		if err != nil {
			w.err.CompareAndSwap(nil, &err)
		}
	}
}

func (w *watcher) see(revision int64) error {
	if want := max(w.last.Swap(revision)+1, firstRevision); revision != want {
		return fmt.Errorf("%w: revision %d, want %d", errMissed, revision, want)
	}
	return nil
}

// check waits until the watcher has reached the current revision.
func (w *watcher) check(ctx context.Context) error {
	now, err := w.etcd.Get(ctx, "/", clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	err = cluster.Until(ctx, "the watcher to catch up", func(context.Context) error {
		if last := w.last.Load(); last < now.Header.Revision && w.err.Load() == nil {
			return fmt.Errorf("%w: it is at revision %d of %d", errNotYet, last, now.Header.Revision)
		}
		return nil
	})
	if failed := w.err.Load(); failed != nil {
		return *failed
	}
	return err
}
