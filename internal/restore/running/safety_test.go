package running

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/restore"
)

// fakeSafety records its calls. during runs while the writes are stopped.
type fakeSafety struct {
	during func() error
	calls  []string
}

func (f *fakeSafety) Finalize(context.Context, string, []restore.Node) (string, error) {
	f.calls = append(f.calls, "finalize")
	return "final", f.during()
}

func (f *fakeSafety) ResumeWrites(context.Context, []restore.Node) error {
	f.calls = append(f.calls, "resume")
	return nil
}

func (f *fakeSafety) Delete(_ context.Context, name string) error {
	f.calls = append(f.calls, "delete "+name)
	return nil
}

func TestFinalSafetySnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		during               func(p *play, terminate func())
		err                  error
		outcome              Outcome
		undo, warning, calls string
	}{
		"replaces the first": {outcome: Done, undo: "final", calls: "finalize, delete first"},
		"takes longer than a restore may": {
			during:  func(*play, func()) { <-time.After(3 * time.Hour) },
			outcome: Done, undo: "final", calls: "finalize, delete first",
		},
		"fails": {
			err:     errors.New("the store is full"),
			outcome: Done, undo: "first", warning: "That snapshot may lack the last writes before the wipe: the store is full.", calls: "finalize",
		},
		"the process is terminated": {during: func(_ *play, terminate func()) { terminate() }, undo: "first", calls: "finalize, resume"},
		"no node is wiped": {
			during: func(p *play, _ func()) {
				for _, n := range p.w.nodes {
					n.deaf = true
				}
			},
			outcome: Paused, undo: "final", calls: "finalize, delete first, resume",
		},
		"the marker is deleted": {
			during:  func(p *play, _ func()) { delete(p.w.store.objects, restore.MarkerName) },
			outcome: Lost, undo: "final", calls: "finalize, resume",
		},
		"another process takes over": {
			during: func(p *play, _ func()) {
				m, _ := restore.Decode(p.w.store.objects[restore.MarkerName].data)
				m.Fence, m.Owner.Identity = m.Fence+1, "a person"
				p.w.store.mark(m)
			},
			outcome: Lost, undo: "final", calls: "finalize",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlay()
				p.prepare = func(_ *world, m *restore.Marker) { m.Pinned.Undo = "first" }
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
				job := p.second(p.desk.id, false)
				job.Safety = safety
				got, err := job.Run(ctx)
				if pinned := got.Marker.Pinned; got.Outcome != c.outcome || pinned.Undo != c.undo || pinned.UndoWarning != c.warning {
					t.Errorf("got %q (%s, %v) with %+v, want %q with snapshot %s and warning %q", got.Outcome, got.Why, err, pinned, c.outcome, c.undo, c.warning)
				}
				if calls := strings.Join(safety.calls, ", "); calls != c.calls {
					t.Errorf("got the calls %q, want %q", calls, c.calls)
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
