package recorder

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/etcd"
)

// halfMegabyte makes a revision of one megabyte.
var halfMegabyte = strings.Repeat("v", 500_000)

func TestBacklogOnALargeDatabase(t *testing.T) {
	absences := map[string]func(*world, func()){
		"restart": (*world).restart,
		"reconnection": func(w *world, meanwhile func()) {
			w.change(func() { w.cutOff = true })
			w.pass(time.Minute)
			meanwhile()
			w.change(func() { w.cutOff = false })
			w.pass(2 * interval)
		},
	}
	for name, c := range map[string]struct {
		revisions int
		value     string
		// freed is what a compaction removes during the absence.
		freed int64
		want  string
		gap   error
		// catchUps is how often the whole backlog is asked for.
		catchUps int
	}{
		"large values":                       {100, halfMegabyte, 0, "102-102", etcd.ErrLargeBacklog, 0},
		"large values and a compaction":      {100, halfMegabyte, 700e6, "102-102", etcd.ErrLargeBacklog, 0},
		"small values and a compaction":      {6050, "v", 700e6, "2-6052 late", nil, 1},
		"the member dies in the catch-up":    {4, "fatal", 0, "6-6", etcd.ErrCatchUp, 1},
		"members keep dying on one revision": {1, "fatal", 0, "3-3", etcd.ErrCatchUp, 2},
		"the member dies in the measurement": {700, "fatal", 0, "702-702", etcd.ErrCatchUp, 0},
	} {
		for absence, during := range absences {
			t.Run(name+"/"+absence, func(t *testing.T) {
				simulate(t, nil, func(w *world) {
					w.change(func() { w.otherBytes, w.watches = 2<<30, nil })
					during(w, func() {
						w.pass(time.Minute)
						w.change(func() { w.otherBytes -= c.freed })
						w.put(c.revisions, c.value)
					})
					before := "1-1, 1-2, "
					if absence == "reconnection" && c.gap != nil { // The idle period closes the chain.
						before += "2-2, "
					}
					w.has(before+c.want, c.gap)
					if whole := slices.DeleteFunc(w.watches, func(from int64) bool { return from > 2 }); len(whole) != c.catchUps {
						w.t.Errorf("the backlog was asked for %d times, want %d", len(whole), c.catchUps)
					}
				})
			})
		}
	}
}

func TestWatchThatFallsBehindInBytesIsCanceled(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.change(func() { w.stalled = true })
		w.put(70, halfMegabyte)
		w.pass(2 * lagCheck)
		w.has("1-1, 1-2, 2-2, 72-72", etcd.ErrLargeBacklog)
	})
}

func TestWatchIsNotReadAfterAFreeze(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.change(func() { w.frozen = make(chan struct{}) })
		w.pass(time.Minute)
		w.put(70, halfMegabyte)
		w.pass(time.Second)
		close(w.frozen)
		w.pass(interval)
		w.has("1-1, 1-2, 2-2, 72-72", etcd.ErrLargeBacklog)
	})
}

func TestHoldDuringACatchUpMakesNoGap(t *testing.T) {
	for revisions, want := range map[int]string{3: "2-5 late", 100: "2-102 late"} { // The longer backlog is measured first.
		simulate(t, nil, func(w *world) {
			w.restart(func() {
				w.otherBytes, w.stalled = 2<<30, true
				w.put(revisions, "v")
			})
			w.Hold(true)
			w.pass(time.Second)
			w.change(func() { w.stalled = false })
			w.Hold(false)
			w.pass(interval)
			w.has("1-1, 1-2, "+want, nil)
		})
	}
}

func TestRestartOfAMemberOneRevisionAheadMakesNoGap(t *testing.T) {
	simulate(t, nil, func(w *world) {
		for range 2 { // The first restart does not count against the second.
			w.Hold(true)
			w.pass(time.Minute)
			w.put(1, "fatal")
			w.watches = nil
			w.onWatch = func() error {
				if len(w.watches) == 2 {
					w.values[len(w.values)-1] = "v"
				}
				return nil
			}
			w.Hold(false)
			w.pass(2 * interval)
		}
		w.has("1-1, 1-2, 2-3 late, 3-4 late", nil)
	})
}

func TestRestartOfAMemberBetweenTwoSteps(t *testing.T) {
	for _, c := range []struct {
		size int
		want string
		gap  error
	}{{1, "2-202 late", nil}, {100_000, "202-202", etcd.ErrCatchUp}} {
		simulate(t, nil, func(w *world) {
			w.restart(func() {
				w.otherBytes, w.watches = 2<<30, nil
				w.put(200, halfMegabyte[:c.size])
				w.onWatch = func() error {
					if len(w.watches) == 2 {
						return etcd.ErrUnreached
					}
					return nil
				}
			})
			w.has("1-1, 1-2, "+c.want, c.gap)
		})
	}
}

func TestCatchUpWithoutATurnBacksOffAndEnds(t *testing.T) {
	for _, c := range []struct {
		revisions int
		taken     time.Duration
		want      string
		gap       error
	}{
		{100, maxStall, "2-103 late, 103-103, 103-103", nil},
		{100, 5 * time.Minute, "103-103, 103-103, 103-103", errNoTurn},
		{10, 5 * time.Minute, "13-13, 13-13, 13-13", errNoTurn}, // This backlog needs no measurement.
	} {
		budget := &Budget{
			Memory: Limit{All: 1 << 30, PerNamespace: 1 << 30}, Disk: Limit{All: 1 << 30, PerNamespace: 1 << 30},
			Uploads: Limit{All: 1, PerNamespace: 1}, LargeResponses: Limit{All: 1, PerNamespace: 1},
		}
		simulate(t, budget, func(w *world) {
			release, err := budget.awaitLargeResponse(w.t.Context(), "shop")
			must(w.t, err)
			time.AfterFunc(c.taken, release)
			w.restart(func() {
				one, err := w.config.Sources(w.t.Context())
				must(w.t, err)
				w.config.Sources = func(context.Context) ([]Source, error) { return slices.Repeat(one, 3), nil }
				w.otherBytes, w.watches = 2<<30, nil
				w.put(c.revisions-10, "v")
				w.put(1, strings.Repeat("v", DefaultMaxResponse+1))
				w.put(10, "v")
			})
			w.pass(10 * time.Minute)
			w.has("1-1, 1-2, "+c.want, c.gap)
			if len(w.watches) != 5 { // Four attempts precede the watch that records.
				w.t.Errorf("started %d watches, want 5", len(w.watches))
			}
		})
	}
}
