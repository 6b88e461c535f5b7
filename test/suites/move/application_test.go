//go:build linux

package move

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	prefix      = "/checkout/"
	writesEvery = 100 * time.Millisecond
	// putTimeout is short, because etcd does not answer the writes that it drops while the leader changes.
	putTimeout = time.Second
)

// application writes new keys and watches them. It fails its test if it is ever denied.
type application struct {
	t *testing.T
	// etcd is where the application is connected.
	etcd       realnode.Etcd
	disconnect func()

	mutex sync.Mutex
	// acknowledged and watched have the revision of each key.
	acknowledged, watched map[string]int64
	attempts              int
	watchedUpTo           int64
	lastWrite             time.Time
	lastFailure           error
	longestPause          time.Duration
}

func startApplication(t *testing.T, e realnode.Etcd) *application {
	t.Helper()
	a := &application{t: t, disconnect: func() {}, acknowledged: map[string]int64{}, watched: map[string]int64{}, lastWrite: time.Now()}
	t.Cleanup(func() { a.disconnect() })
	a.switchTo(e)
	a.awaitWrites("the start")
	return a
}

// switchTo moves the writer and the watcher, which resumes after its last event.
func (a *application) switchTo(e realnode.Etcd) {
	a.t.Helper()
	c := connect(a.t, e)
	a.disconnect()
	ctx, cancel := context.WithCancel(a.t.Context())
	var running sync.WaitGroup
	running.Go(func() { a.write(ctx, c) })
	running.Go(func() { a.watch(ctx, c) })
	a.etcd, a.disconnect = e, func() {
		cancel()
		running.Wait()
	}
}

// resumeAt continues after a recovery, whose compaction makes every watcher list the keys again.
func (a *application) resumeAt(e realnode.Etcd) {
	a.t.Helper()
	a.disconnect()
	r, err := connect(a.t, e).Get(within(a.t, limit), prefix, clientv3.WithPrefix())
	must(a.t, err)
	for _, kv := range r.Kvs {
		a.watched[string(kv.Key)] = kv.ModRevision
	}
	a.watchedUpTo = r.Header.Revision
	a.switchTo(e)
	a.awaitWrites("the recovery")
}

func connect(t *testing.T, e realnode.Etcd) *clientv3.Client {
	t.Helper()
	c, err := e.Connect(within(t, limit))
	must(t, err)
	t.Cleanup(func() { _ = c.Close() }) // Nothing is written by closing.
	return c
}

func (a *application) write(ctx context.Context, c *clientv3.Client) {
	for ticks := time.Tick(writesEvery); ctx.Err() == nil; <-ticks {
		// No key is written twice, because a write that has timed out may still be applied.
		a.attempts++
		key := prefix + strconv.Itoa(a.attempts)
		bounded, cancel := context.WithTimeout(ctx, putTimeout)
		r, err := c.Put(bounded, key, "paid")
		cancel()
		if isDenial(err) {
			a.t.Errorf("the writer is denied: %v", err)
		}
		a.mutex.Lock()
		if a.lastFailure = err; err == nil {
			a.acknowledged[key], a.longestPause, a.lastWrite = r.Header.Revision, max(a.longestPause, time.Since(a.lastWrite)), time.Now()
		}
		a.mutex.Unlock()
	}
}

// isDenial counts every error of etcd's own, except those of a member that cannot serve at the moment.
func isDenial(err error) bool {
	e, ok := errors.AsType[rpctypes.EtcdError](err)
	return ok && e.Code() != codes.Unavailable && e.Code() != codes.DeadlineExceeded && e.Code() != codes.Canceled
}

func (a *application) watch(ctx context.Context, c *clientv3.Client) {
	var err error
	for r := range c.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(a.watchedUpTo+1)) {
		err = r.Err()
		a.mutex.Lock()
		for _, event := range r.Events {
			if event.Kv.ModRevision <= a.watchedUpTo {
				a.t.Errorf("the watcher gets revision %d after %d", event.Kv.ModRevision, a.watchedUpTo)
			}
			a.watched[string(event.Kv.Key)], a.watchedUpTo = event.Kv.ModRevision, event.Kv.ModRevision
		}
		a.mutex.Unlock()
	}
	if ctx.Err() == nil {
		a.t.Errorf("the watch has ended: %v", err)
	}
}

// awaitWrites waits until ten more keys are written and watched. It logs and returns the longest pause since its last call.
func (a *application) awaitWrites(phase string) (pause time.Duration) {
	a.t.Helper()
	want := 0
	must(a.t, cluster.Until(within(a.t, limit), "writes after "+phase, func(context.Context) error {
		a.mutex.Lock()
		defer a.mutex.Unlock()
		if want == 0 {
			want = len(a.acknowledged) + 10
		}
		if len(a.acknowledged) < want {
			return errors.Join(errNotYet, a.lastFailure)
		}
		for key, revision := range a.acknowledged {
			if a.watched[key] != revision {
				return fmt.Errorf("%w: the watcher lacks %s at revision %d", errNotYet, key, revision)
			}
		}
		pause, a.longestPause = a.longestPause, 0
		return nil
	}))
	note(a.t, "== %s: the longest pause was %s", phase, pause.Round(10*time.Millisecond))
	return pause
}

// wantNoDowntime allows for a change of the leader and a new connection on a busy machine.
func (a *application) wantNoDowntime(phase string) {
	a.t.Helper()
	if pause := a.awaitWrites(phase); pause > 10*time.Second {
		a.t.Errorf("%s paused the writes for %s", phase, pause)
	}
}

// wantAllKeys stops the application, and reads every key that was acknowledged or watched.
func (a *application) wantAllKeys(e realnode.Etcd) {
	a.t.Helper()
	a.disconnect()
	r, err := connect(a.t, e).Get(within(a.t, limit), prefix, clientv3.WithPrefix())
	must(a.t, err)
	stored := map[string]int64{}
	for _, kv := range r.Kvs {
		stored[string(kv.Key)] = kv.ModRevision
	}
	for _, keys := range []map[string]int64{a.acknowledged, a.watched} {
		for key, revision := range keys {
			if stored[key] != revision {
				a.t.Fatalf("%s has revision %d, want %d", key, stored[key], revision)
			}
		}
	}
	note(a.t, "== all %d acknowledged keys of %d attempts are there", len(a.acknowledged), a.attempts)
}
