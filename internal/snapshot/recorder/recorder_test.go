package recorder

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

func TestIdleClusterUploadsWithinFiveMinutes(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.pass(4 * time.Minute)
		w.has("1-1, 1-2", nil)
		if s := w.State(); time.Since(s.Stored.Until) > interval+maxCheck || s.Stored.Revision != 2 || s.Breaks != 1 {
			w.t.Errorf("%+v at %v", s, now())
		}
		w.pass(45 * time.Second)
		w.has("1-1, 1-2, 2-2", nil)
	})
}

func TestResume(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(*world)
		want      string
		gap       error
		// watch is where the last watch starts.
		watch int64
	}{
		"nothing happened":          {func(*world) {}, "2-2", nil, 2},
		"a backlog":                 {func(w *world) { w.put(3, "v") }, "2-5 late", nil, 2},
		"a compaction of the last":  {func(w *world) { w.put(3, "v"); w.compacted = 2 }, "2-5 late", nil, 2},
		"a compaction of the next":  {func(w *world) { w.put(3, "v"); w.compacted = 3 }, "5-5", etcd.ErrCompacted, 6},
		"too long a backlog":        {func(w *world) { w.put(etcd.MaxBacklogRevisions+1, "v") }, "20003-20003", etcd.ErrLargeBacklog, 20004},
		"a lower revision":          {func(w *world) { w.values = nil }, "1-1", errSetBack, 2},
		"another history":           {func(w *world) { w.values = []string{"other", "v"} }, "3-3", errDiverged, 4},
		"another history, and idle": {func(w *world) { w.values = []string{"other"} }, "2-2", errDiverged, 3},
		"another cluster":           {func(w *world) { w.clusterID = 2; w.put(3, "v") }, "5-5", nil, 6},
		"a revision without events": {func(w *world) { w.values = append(w.values, "v", "skipped", "v") }, "2-3 late, 5-5", changes.ErrBroken, 6},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(w *world) {
				w.restart(func() { w.pass(time.Minute); c.meanwhile(w) })
				w.has("1-1, 1-2, "+c.want, c.gap)
				if last := w.watches[len(w.watches)-1]; last != c.watch || errors.Is(c.gap, etcd.ErrLargeBacklog) && len(w.watches) != 2 {
					w.t.Errorf("watched from %v, want %d last", w.watches, c.watch)
				}
			})
		})
	}
}

func TestWatchThatFallsBehindIsCanceled(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.put(etcd.MaxBacklogRevisions+2, "v")
		w.pass(interval)
		w.has("1-1, 1-2, 2-3, 20004-20004", etcd.ErrLargeBacklog)
	})
}

func TestRevisionThatNeverEndsIsNotAskedForAgain(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.change(func() { w.stalled = true })
		w.put(1, "v")
		w.pass(maxStall + 2*interval)
		w.has("1-1, 1-2, 2-2, 3-3", errStalled)
	})
}

func TestMemberThatIsCutOffDoesNotLookIdle(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.put(1, "before")
		w.pass(time.Second)
		w.change(func() { w.cutOff = true })
		cut := now()
		w.put(2, "unseen")
		w.pass(time.Minute)
		w.has("1-1, 1-2, 2-3", nil)
		if s := w.State(); s.Stored.Until.After(cut) || !errors.Is(s.WatchError, errNoLeader) || !errors.Is(w.Flush(w.t.Context()), errNoLeader) {
			w.t.Errorf("%+v", s)
		}
		w.change(func() { w.cutOff = false })
		w.pass(2 * interval)
		w.has("1-1, 1-2, 2-3, 3-5 late", nil)
	})
}

func TestHoldWithinARevision(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.put(1, "whole")
		synctest.Wait()
		w.change(func() { w.stalled = true })
		w.put(1, "split")
		synctest.Wait()
		must(w.t, w.Drain(w.t.Context()))
		w.change(func() { w.stalled = false })
		w.pass(time.Minute)
		w.has("1-1, 1-2, 2-3", nil)
		w.Hold(false)
		must(w.t, w.Flush(w.t.Context()))
		w.has("1-1, 1-2, 2-3, 3-4 late", nil)
	})
}

func TestStoreOutage(t *testing.T) {
	budget := func() *Budget {
		return &Budget{Memory: Limit{All: 1 << 30, PerNamespace: 1 << 30}, Disk: Limit{All: 1 << 30, PerNamespace: 1 << 20}, Uploads: Limit{All: 1, PerNamespace: 1}}
	}
	outage := func(w *world, value string) {
		w.down.Store(true)
		for range 8 {
			w.put(1, value)
			w.pass(interval)
		}
		w.change(func() { w.compacted = 10 })
	}
	simulate(t, budget(), func(w *world) {
		outage(w, "small")
		w.down.Store(false)
		w.pass(2 * interval)
		w.has("1-1, 1-2, 2-3, 3-10", nil)
	})
	simulate(t, budget(), func(w *world) {
		outage(w, strings.Repeat("v", 400<<10))
		if s := w.State(); !errors.Is(s.WatchError, ErrNoScratch) || !errors.Is(s.UploadError, store.ErrUnreachable) {
			w.t.Errorf("%+v", s)
		}
		w.down.Store(false)
		w.pass(3 * interval)
		w.has("1-1, 1-2, 2-3, 3-5, 10-10", etcd.ErrCompacted)
	})
}

func TestLargeResponseWaitsForATurn(t *testing.T) {
	b := &Budget{Memory: Limit{All: 1 << 30, PerNamespace: 1 << 30}, Disk: Limit{All: 1 << 30, PerNamespace: 1 << 30}, Uploads: Limit{All: 1, PerNamespace: 1}, LargeResponses: Limit{All: 1, PerNamespace: 1}}
	simulate(t, b, func(w *world) {
		release, err := b.awaitLargeResponse(w.t.Context(), "bank")
		must(w.t, err)
		w.put(3, strings.Repeat("v", 1<<20))
		w.put(1, strings.Repeat("v", DefaultMaxResponse+1))
		w.pass(time.Minute)
		w.has("1-1, 1-2, 2-5", nil)
		release()
		w.pass(2 * interval)
		if w.has("1-1, 1-2, 2-5, 5-6 late", nil); b.LargeResponses.used.Total() != 0 {
			w.t.Error("the turn was not released")
		}
	})
}

func TestRecordingWithoutItsOwnMemoryWaitsOnlyForLargerResponses(t *testing.T) {
	shared := &Shared{Memory: Limit{All: sharedRecording, PerNamespace: sharedRecording}, Responses: Limit{All: 1, PerNamespace: 1}}
	b := &Budget{Shared: shared, Disk: Limit{All: 1 << 30, PerNamespace: 1 << 30}, Uploads: Limit{All: 1, PerNamespace: 1}}
	simulate(t, b, func(w *world) {
		if _, err := Start(w.config); !errors.Is(err, ErrNoMemory) {
			w.t.Errorf("a second recording gives %v", err)
		}
		release, err := b.awaitSharedResponse(w.t.Context(), "bank")
		must(w.t, err)
		w.put(3, strings.Repeat("v", smallResponse/2))
		w.put(1, strings.Repeat("v", smallResponse+1))
		w.pass(time.Minute)
		w.has("1-1, 1-2, 2-5", nil)
		release()
		w.pass(2 * interval)
		w.has("1-1, 1-2, 2-5, 5-6 late", nil)
	})
	if shared.Memory.used.Total()+shared.Responses.used.Total() != 0 {
		t.Error("the shared memory was not released")
	}
}

func TestSlowResponseLosesItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		in := &intake{config: &Config{MaxResponse: 10}, fail: cancel}
		must(t, in.add(ctx, 11))
		<-ctx.Done()
		if in.reset(); !errors.Is(in.add(ctx, 11), errStalled) || in.release != nil {
			t.Errorf("ended with %v, or took a turn afterwards", context.Cause(ctx))
		}
	})
}

func TestMayWritePutsUploadsOff(t *testing.T) {
	simulate(t, nil, func(w *world) {
		errMarker := errors.New("a restore runs")
		w.config.MayWrite = func(context.Context, store.Store) error { return errMarker }
		w.restart(func() { w.put(1, "v") })
		if err := w.Drain(w.t.Context()); !errors.Is(err, errMarker) {
			w.t.Errorf("got %v", err)
		}
		w.has("1-1, 1-2", nil)
	})
}

func TestLeaseIsReadOnce(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.put(50, "leased")
		w.pass(interval)
		if w.has("1-1, 1-2, 2-52", nil); w.leaseReads != 1 {
			w.t.Errorf("%d reads", w.leaseReads)
		}
	})
}

func TestMemoryIsShared(t *testing.T) {
	b := &Budget{Memory: Limit{All: 6 << 20, PerNamespace: 4 << 20}}
	for i, c := range []struct{ namespace, want string }{
		{"shop", ""}, {"shop", ""}, {"shop", "of this namespace are limited to 4"}, {"bank", ""}, {"mill", "of all namespaces are limited to 6"},
	} {
		if _, _, err := b.takeMemory(c.namespace, 2<<20); (err == nil) != (c.want == "") || err != nil && (!errors.Is(err, ErrNoMemory) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("recording %d: got %v, want %q", i, err, c.want)
		}
	}
}
