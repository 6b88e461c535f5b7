package running

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore"
)

// slowSafety needs an hour for each update of the snapshot.
type slowSafety struct {
	fakeSafety
	onStop  func()
	resumed time.Time
}

func (*slowSafety) CatchUp(ctx context.Context, earlier string, _ []restore.Node) (string, error) {
	return earlier, pause.For(ctx, time.Hour)
}

func (s *slowSafety) Finalize(ctx context.Context, _ string, _ []restore.Node) (string, error) {
	s.onStop()
	return "final", pause.For(ctx, time.Hour)
}

func (s *slowSafety) ResumeWrites(context.Context, []restore.Node) error {
	if s.resumed.IsZero() {
		s.resumed = time.Now()
	}
	return nil
}

func TestWriteStopDeadline(t *testing.T) {
	for name, c := range map[string]struct {
		size               int64
		chosen             int32
		storeAway, stopped bool
		want               time.Duration
	}{
		"the default":                    {want: 5 * time.Minute},
		"a large database":               {size: 2 << 30, want: 9 * time.Minute},
		"a chosen deadline":              {chosen: 30, want: 30 * time.Second},
		"the store stops responding":     {storeAway: true, want: 5 * time.Minute},
		"the writes are already stopped": {stopped: true, want: 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlay()
				p.prepare = func(_ *world, m *restore.Marker) {
					m.Pinned.Undo, m.Pinned.PlainSize, m.WriteStopDeadlineSeconds, m.WritesStopped = "first", c.size, c.chosen, c.stopped
				}
				p.begin()
				stopped := time.Now()
				safety := &slowSafety{onStop: func() {
					if stored, _ := restore.Decode(p.w.store.objects[restore.MarkerName].data); !stored.WritesStopped {
						t.Error("the next process would not know that the writes are stopped")
					}
					if !c.stopped {
						stopped = time.Now()
					}
					if c.storeAway {
						p.w.store.awayUntil = time.Now().Add(12 * time.Minute)
					}
				}}
				job := p.second(p.desk.id, false)
				job.Safety, job.Limits.Hold = safety, 24*time.Hour
				got, err := job.Run(t.Context())
				if err != nil || got.Outcome != Paused || p.w.wipes > 0 || got.Marker.Pinned.UndoWarning == "" {
					t.Fatalf("got %q (%s, %v) after %d wipes, want a pause before any", got.Outcome, got.Why, err, p.w.wipes)
				}
				for _, n := range p.w.nodes {
					if !n.wipeAt.IsZero() {
						t.Errorf("%s is about to be wiped", n.name)
					}
				}
				if took := safety.resumed.Sub(stopped); took != c.want {
					t.Errorf("the writes were stopped for %s, want %s", took, c.want)
				}
				if !strings.Contains(got.Why, "No node was wiped.") || !strings.HasSuffix(got.Why, " --write-stop-deadline "+(2*c.want).String()) {
					t.Errorf("got the message %q", got.Why)
				}

				// This deadline is too short if the catch-up counts.
				job = p.second("a person", true)
				job.Limits.Hold = 24 * time.Hour // slowSafety reports no progress, which would renew the hold.
				job.Safety, job.WriteStopDeadlineSeconds = &slowSafety{onStop: func() {}}, 3601
				if got, err = job.Run(t.Context()); got.Outcome != Done || got.Marker.Pinned.Undo != "final" {
					t.Errorf("with a longer deadline: got %q (%s, %v) and %+v", got.Outcome, got.Why, err, got.Marker.Pinned)
				}
			})
		})
	}
}

// stalledSafety gives up before the deadline.
type stalledSafety struct{ fakeSafety }

func (*stalledSafety) CatchUp(_ context.Context, earlier string, _ []restore.Node) (string, error) {
	return earlier, nil
}

func (*stalledSafety) Finalize(context.Context, string, []restore.Node) (string, error) {
	return "", progress.ErrStalled
}

// A longer deadline must not turn a pause into a wipe without the last writes.
func TestStalledSafetySnapshotWipesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlay()
		p.prepare = func(_ *world, m *restore.Marker) { m.Pinned.Undo = "first" }
		p.begin()
		job := p.second(p.desk.id, false)
		job.Safety = &stalledSafety{}
		if got, err := job.Run(t.Context()); err != nil || got.Outcome != Paused || p.w.wipes > 0 {
			t.Errorf("got %q (%s, %v) after %d wipes, want a pause before any", got.Outcome, got.Why, err, p.w.wipes)
		}
	})
}

func TestNoWriteStopDeadlineWithoutQuorum(t *testing.T) {
	for _, lostToEarlierWipe := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPlay()
			loseQuorum := func() { p.w.node("cp-b").data, p.w.node("cp-c").data = nil, nil }
			p.prepare = func(_ *world, m *restore.Marker) {
				m.Pinned.Undo = "first"
				if lostToEarlierWipe {
					m.Node("cp-b").ResetAt = new(time.Now())
				} else {
					loseQuorum()
				}
			}
			p.begin()
			job := p.second(p.desk.id, false)
			job.Safety = &slowSafety{onStop: func() {
				loseQuorum()
				p.w.wiped(p.w.node("cp-b"))
				p.w.wiped(p.w.node("cp-c"))
			}}
			if got, err := job.Run(t.Context()); got.Outcome != Done {
				t.Errorf("earlier wipe %t: got %q (%s, %v), want Done", lostToEarlierWipe, got.Outcome, got.Why, err)
			}
		})
	}
}
