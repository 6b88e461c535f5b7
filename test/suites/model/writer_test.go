package model

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
)

// writeEvery is shorter than any step of a restore.
const writeEvery = 100 * time.Millisecond

// acknowledged is the creation of one key. Its period begins with the first attempt.
type acknowledged struct {
	change
	revision int64
}

// createKey repeats a request until it is acknowledged. However many attempts a cluster applies, they make one revision.
func createKey(ctx context.Context, c *clientv3.Client, key, value string) (acknowledged, error) {
	began, isMissing := time.Now(), clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	var last error
	for tick := time.Tick(writeEvery); ; {
		select {
		case <-ctx.Done():
			return acknowledged{}, fmt.Errorf("create %s: %w", key, cmp.Or(last, ctx.Err()))
		case <-tick:
		}
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		response, err := c.Txn(attempt).If(isMissing).Then(clientv3.OpPut(key, value)).Commit()
		cancel()
		if err == nil {
			return acknowledged{change{period{began, time.Now()}, keys{key: {value: value}}}, response.Header.Revision}, nil
		}
		last = err
	}
}

// writeDuring creates one key after another. The first write ends before the operation, and the last one begins after it.
func (h *history) writeDuring(operation func()) (writes []acknowledged) {
	c, value := h.connect(etcdName, etcdName, reconnectAtOnce), h.newValue()
	defer func() { _ = c.Close() }()
	writeNext := func() error {
		ctx, cancel := context.WithTimeout(h.t.Context(), patience)
		defer cancel()
		write, err := createKey(ctx, c, fmt.Sprintf("/orders/step-%d/%d", h.step, len(writes)), value)
		writes = append(writes, write)
		return err
	}
	h.must(writeNext())
	var hasEnded atomic.Bool
	var writer errgroup.Group
	writer.Go(func() (err error) {
		for err == nil && !hasEnded.Load() {
			err = writeNext()
		}
		return err
	})
	operation()
	hasEnded.Store(true)
	h.must(writer.Wait())
	h.must(writeNext())
	return writes
}

// restoreWhileWriting finds each acknowledged write in either the safety snapshot or the new cluster.
func (h *history) restoreWhileWriting() bool {
	h.awaitReady()
	h.list()
	t := h.anyListed()
	if t == nil {
		return false
	}
	old, began := h.timeline.current(), time.Now()
	var out output
	var err error
	writes := h.writeDuring(func() { out, err = h.restoreTarget(t, "") })
	h.must(require(err == nil, "%s: %w", listedIsRestored, err))

	firstNew := slices.IndexFunc(writes, func(w acknowledged) bool { return w.revision > old.revision()+revisionBump/2 })
	h.must(require(firstNew > 0, "the revision went from %d to %d", old.revision(), writes[len(writes)-1].revision))
	toOld, toNew := writes[:firstNew], writes[firstNew:]
	h.note("the old cluster has acknowledged %d writes, and the new cluster %d", len(toOld), len(toNew))
	h.addWrites(undoHasEveryWrite, old, toOld)
	lastAcknowledged := old.revision()
	// The old cluster may have applied the next write too, without a response.
	old.changes = append(old.changes, toNew[0].change)

	h.reconnect()
	restored := h.readEpoch(h.client, old.etcd, began)
	live := maps.Clone(restored.initial)
	restored.first = toNew[0].revision - 1
	for _, w := range toNew {
		for key := range w.written {
			delete(restored.initial, key)
		}
	}
	h.addWrites(newWritesStay, restored, toNew)
	if !maps.Equal(live, restored.keys()) {
		h.fail(newWritesStay, "%s", difference(live, restored.keys()))
	}
	h.addRestored(t, restored, out)

	h.undo = &target{snapshot: h.awaitSafetySnapshot(), moments: []moment{old.at(lastAcknowledged + 1), old.at(lastAcknowledged)}}
	h.readAndCompare(undoHasEveryWrite, h.undo)
	return true
}

// addWrites breaks a promise unless the revisions continue an epoch. Otherwise, a write was lost, or two clusters have served at once.
func (h *history) addWrites(p promise, e *epoch, writes []acknowledged) {
	for _, w := range writes {
		e.changes = append(e.changes, w.change)
		if w.revision != e.revision() {
			h.fail(p, "%v was acknowledged at %s with revision %d, want %d", w.written, clock(w.to), w.revision, e.revision())
		}
	}
}
