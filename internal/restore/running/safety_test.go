package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/talos"
)

// fakeSafety records its calls. catchUp runs before the writes are stopped, and during afterwards.
type fakeSafety struct {
	catchUp func() (string, error)
	during  func() error
	calls   []string
}

func (f *fakeSafety) CatchUp(context.Context, string, []restore.Node) (string, error) {
	f.calls = append(f.calls, "catch up")
	return f.catchUp()
}

func (f *fakeSafety) Finalize(context.Context, string, []restore.Node) (string, error) {
	f.calls = append(f.calls, "finalize")
	return "final", f.during()
}

func (f *fakeSafety) ResumeWrites(context.Context, []restore.Node) error {
	f.calls = append(f.calls, "resume")
	return nil
}

func (f *fakeSafety) Supersede(_ context.Context, earlier, _ string) error {
	f.calls = append(f.calls, "supersede "+earlier)
	return nil
}

func (f *fakeSafety) SaveDisks(context.Context, string, []restore.DiskRecord, []restore.Node) (string, []restore.DiskRecord, error) {
	f.calls = append(f.calls, "save disks")
	return "", nil, errGone
}

func (f *fakeSafety) Close() { f.calls = append(f.calls, "close") }

func TestFinalSafetySnapshot(t *testing.T) {
	const mayLackWrites = "That snapshot may lack the last writes before the wipe: "
	const resumed = mayLackWrites + "etcd may have accepted writes while the restore was interrupted."
	takeOver := func(p *play, _ func()) {
		m, _ := restore.Decode(p.w.store.objects[snapshot.MarkerName].data)
		m.Fence, m.Owner.Identity = m.Fence+1, "a person"
		p.w.store.mark(m)
	}
	long, full := func(*play, func()) { <-time.After(3 * time.Hour) }, errors.New("the store is full")
	for name, c := range map[string]struct {
		before, during       func(p *play, terminate func())
		base                 string
		behind, err          error
		outcome              Outcome
		undo, warning, calls string
	}{
		"replaces the first":              {outcome: Done, undo: "final", calls: "finalize, supersede first"},
		"takes longer than a restore may": {before: long, during: long, outcome: Done, undo: "final", calls: "finalize, supersede first"},
		"the catch-up fails":              {behind: full, outcome: Done, undo: "final", calls: "finalize, supersede first"},
		"needs a new base":                {base: "second", outcome: Done, undo: "final", calls: "supersede first, finalize, supersede second"},
		"fails":                           {err: full, outcome: Paused, undo: "first", warning: resumed, calls: "finalize, resume"},
		"fails after a new base": {
			base: "second", err: full, outcome: Paused, undo: "second", warning: resumed, calls: "supersede first, finalize, resume",
		},
		"the process is terminated": {during: func(_ *play, terminate func()) { terminate() }, undo: "first", warning: resumed, calls: "finalize, resume"},
		"no node is wiped": {
			during: func(p *play, _ func()) {
				for _, n := range p.w.nodes {
					n.deaf = true
				}
			},
			outcome: Paused, undo: "final", warning: resumed, calls: "finalize, supersede first, resume",
		},
		"a node does not return from its wipe": {
			during: func(p *play, _ func()) {
				n := p.w.node("cp-c")
				n.onDown = func() { n.silent = true }
			},
			outcome: Paused, undo: "final", calls: "finalize, supersede first, resume",
		},
		"the marker is deleted": {
			during:  func(p *play, _ func()) { delete(p.w.store.objects, snapshot.MarkerName) },
			outcome: Lost, undo: "final", calls: "finalize, resume",
		},
		"another process takes over":                 {during: takeOver, outcome: Lost, undo: "final", calls: "finalize"},
		"another process takes over in the catch-up": {before: takeOver, outcome: Lost, undo: "first"},
		"another process takes over from a new base": {before: takeOver, base: "second", outcome: Lost, undo: "second"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlay()
				p.prepare = func(_ *world, m *restore.Marker) { m.Pinned.Undo, m.WriteStopDeadlineSeconds = "first", 4*3600 }
				p.begin()
				ctx, end := context.WithCancelCause(t.Context())
				defer end(nil)
				safety := &fakeSafety{during: func() error {
					if p.w.wipes > 0 || slices.ContainsFunc(p.w.nodes, func(n *machine) bool { return !n.wipeAt.IsZero() }) {
						t.Error("a wipe was requested before the final snapshot")
					}
					if c.during != nil {
						c.during(p, func() { end(ErrEnding) })
					}
					return c.err
				}}
				safety.catchUp = func() (string, error) {
					if c.before != nil {
						c.before(p, func() { end(ErrEnding) })
					}
					return cmp.Or(c.base, "first"), c.behind
				}
				job := p.second(p.desk.id, false)
				job.Safety = safety
				got, err := job.Run(ctx)
				pinned := got.Marker.Pinned
				if got.Outcome != Lost {
					stored, _ := restore.Decode(p.w.store.objects[snapshot.MarkerName].data)
					pinned = stored.Pinned
				}
				if got.Outcome != c.outcome || pinned.Undo != c.undo || pinned.UndoWarning != c.warning {
					t.Errorf("got %q (%s, %v) with %+v, want %q with snapshot %s and warning %q", got.Outcome, got.Why, err, pinned, c.outcome, c.undo, c.warning)
				}
				if c.err != nil { // A failed attempt is repeated.
					safety.calls = slices.Compact(safety.calls)
				}
				want := strings.TrimSuffix("catch up, "+c.calls, ", ") + ", close"
				if calls := strings.Join(safety.calls, ", "); calls != want {
					t.Errorf("got the calls %q, want %q", calls, want)
				}
			})
		})
	}
}

func TestLimitsGrowWithTheDatabase(t *testing.T) {
	for size, want := range map[int64]string{100 << 20: "within 1h0m0s", 8 << 30: "within 2h4m0s"} {
		p := newPlay()
		p.prepare = func(w *world, m *restore.Marker) { m.Pinned.PlainSize, w.node("cp-b").deaf = size, true }
		if p.run(t); !strings.Contains(p.result.Why, want) {
			t.Errorf("%d MiB: got %q, want %q", size>>20, p.result.Why, want)
		}
	}
}

func TestFailedFinalSnapshotStartsAgain(t *testing.T) {
	for name, c := range map[string]struct {
		elections, storeFailures int
		want                     Outcome
	}{
		"an election hides the quorum":              {elections: 1, want: Done},
		"an election precedes every write stop":     {elections: 1 << 30, want: Paused},
		"the store is away during the catch-up too": {storeFailures: 1, want: Done},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlay()
				p.prepare = func(_ *world, m *restore.Marker) { m.Pinned.Undo = "first" }
				p.begin()
				attempts, safety := 0, &fakeSafety{}
				safety.catchUp = func() (string, error) {
					for _, n := range p.w.nodes {
						n.shut = attempts < c.elections
					}
					if attempts < c.storeFailures {
						return "first", errGone
					}
					return "first", nil
				}
				safety.during = func() error {
					for _, n := range p.w.nodes {
						n.shut = false
						if !n.wipeAt.IsZero() {
							t.Errorf("the wipe of %s was requested before the final snapshot", n.name)
						}
					}
					if attempts++; attempts <= c.elections+c.storeFailures {
						return errGone
					}
					return nil
				}
				job := p.second(p.desk.id, false)
				job.Safety = safety
				got, err := job.Run(t.Context())
				if got.Outcome != c.want || (p.w.wipes > 0) != (c.want == Done) {
					t.Fatalf("got %q (%s, %v) after %d wipes, want %q", got.Outcome, got.Why, err, p.w.wipes, c.want)
				}
				const want = "catch up, finalize, catch up, finalize, supersede first, close"
				if calls, warning := strings.Join(safety.calls, ", "), got.Marker.Pinned.UndoWarning; c.want == Done && (calls != want || warning != "") {
					t.Errorf("got the calls %q and the warning %q, want %q and no warning", calls, warning, want)
				}
			})
		})
	}
}

// etcd runs until the resets take effect, and no snapshot would have the writes that it acknowledged meanwhile.
func TestTerminatedJobResumesWritesOnlyIfNoResetWasAccepted(t *testing.T) {
	for accepted := range 4 {
		t.Run(fmt.Sprint(accepted, " of 3"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlay()
				p.undo = true
				p.begin()
				for _, n := range p.w.nodes[accepted:p.planes] {
					n.says = map[string][]error{"Reset": {talos.ErrNotReady}}
				}
				// The fake clock advances only once the job has requested the resets and waits.
				ctx, cancel := context.WithTimeoutCause(t.Context(), time.Millisecond, ErrEnding)
				defer cancel()
				job := p.second(p.desk.id, false)
				job.Safety = &saver{p: job.Nodes.(*process)}
				got, err := job.Run(ctx)
				wiping := slices.DeleteFunc(slices.Clone(p.w.nodes), func(n *machine) bool { return n.wipeAt.IsZero() })
				if got.Outcome != "" || len(wiping) != accepted {
					t.Fatalf("got %q (%v) after %d resets, want an interruption after %d", got.Outcome, err, len(wiping), accepted)
				}
				stored, _ := restore.Decode(p.w.store.objects[snapshot.MarkerName].data)
				resumed, warning := !p.w.writes.frozen, stored.Pinned.UndoWarning
				if want := accepted == 0; resumed != want || (warning != "") != want {
					t.Errorf("the writes are resumed: %t, with the warning %q; want resumed writes and a warning: %t", resumed, warning, want)
				}
			})
		})
	}
}

// The restore began without a quorum, and etcd serves again before the first wipe.
func TestQuorumReturnsAfterADiskWasCopied(t *testing.T) {
	for survivor, want := range map[string]Outcome{"cp-b": Paused, "": Done} {
		synctest.Test(t, func(t *testing.T) {
			p := newPlay()
			p.prepare = func(_ *world, m *restore.Marker) {
				m.Pinned.Undo, m.Disks, m.Snapshot.Survivor = "disk", []restore.DiskRecord{{Snapshot: "disk"}}, survivor
			}
			p.begin()
			safety := &fakeSafety{during: func() error { return nil }, catchUp: func() (string, error) { return "disk", nil }}
			job := p.second(p.desk.id, false)
			job.Safety = safety
			got, err := job.Run(t.Context())
			if err != nil || got.Outcome != want || slices.Contains(safety.calls, "supersede disk") {
				t.Errorf("survivor %q: got %s (%s, %v) after %q", survivor, got.Outcome, got.Why, err, safety.calls)
			}
			if want == Paused && (p.w.wipes > 0 || slices.Contains(safety.calls, "finalize") || !strings.Contains(got.Why, "--abandon")) {
				t.Errorf("the recovery has wiped %d nodes after %q, and says: %s", p.w.wipes, safety.calls, got.Why)
			}
		})
	}
}
