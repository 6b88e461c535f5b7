package running

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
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
					if stored, _ := restore.Decode(p.w.store.objects[snapshot.MarkerName].data); !stored.WritesStopped {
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

// failingSafety cannot complete the snapshot during an outage, which begins with the write stop.
type failingSafety struct {
	slowSafety
	outage  time.Duration
	stopped time.Time
}

func (*failingSafety) SaveDisks(context.Context, string, []restore.DiskRecord, []restore.Node) (string, []restore.DiskRecord, error) {
	return "", nil, errors.New("connection refused")
}

func (s *failingSafety) Finalize(context.Context, string, []restore.Node) (string, error) {
	if s.stopped.IsZero() {
		s.stopped = time.Now()
		s.onStop()
	}
	if time.Since(s.stopped) < s.outage {
		return "", errors.New("connection refused")
	}
	return "final", nil
}

func TestStoreFailsDuringTheWriteStop(t *testing.T) {
	for name, c := range map[string]struct {
		outage                               time.Duration
		noQuorum, pauses, resumesWithoutUndo bool
		undo, want                           string
	}{
		"a short outage":               {outage: time.Minute, undo: "first", want: "final"},
		"a long outage":                {outage: 12 * time.Minute, undo: "first", pauses: true, want: "final"},
		"the last writes are given up": {outage: 12 * time.Minute, undo: "first", pauses: true, resumesWithoutUndo: true, want: "first"},
		"no quorum": {
			outage: 12 * time.Minute, undo: "first", noQuorum: true, pauses: true, resumesWithoutUndo: true, want: "first",
		},
		"no safety snapshot": {outage: 12 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlay()
				p.prepare = func(w *world, m *restore.Marker) {
					m.Pinned.Undo = c.undo
					if c.noQuorum {
						w.loseTwoMembers()
					}
				}
				p.begin()
				p.w.wipes = 0
				safety := &failingSafety{outage: c.outage}
				safety.onStop = func() { p.w.store.awayUntil = time.Now().Add(c.outage) }
				job := p.second(p.desk.id, false)
				job.Safety, job.Limits.Hold = safety, 24*time.Hour
				got, err := job.Run(t.Context())
				if c.pauses {
					if got.Outcome != Paused || p.w.wipes > 0 {
						t.Fatalf("got %q (%s, %v) after %d wipes, want a pause before any", got.Outcome, got.Why, err, p.w.wipes)
					}
					if took := safety.resumed.Sub(safety.stopped); took != 5*time.Minute && !c.noQuorum {
						t.Errorf("the writes were stopped for %s, want the deadline of 5m", took)
					}
					for _, want := range []string{"connection refused.", "No node was wiped.", "--without-undo", "with: quorate restore talos-offline "} {
						if !strings.Contains(got.Why, want) {
							t.Errorf("the message lacks %q: %s", want, got.Why)
						}
					}
					job = p.second("a person", true)
					job.Safety, job.Limits.Hold, job.WithoutUndo = safety, 24*time.Hour, c.resumesWithoutUndo
					got, err = job.Run(t.Context())
				}
				if pinned := got.Marker.Pinned; got.Outcome != Done || pinned.Undo != c.want || (pinned.UndoWarning != "") != (c.want == "first") {
					t.Errorf("got %q (%s, %v) and %+v, want Done with the safety snapshot %q", got.Outcome, got.Why, err, pinned, c.want)
				}
			})
		})
	}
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

func (w *world) loseTwoMembers() {
	for _, name := range []string{"cp-b", "cp-c"} {
		w.wiped(w.node(name))
		w.node(name).data = nil
	}
}

// quorumLoser loses two members during its first attempt.
type quorumLoser struct {
	slowSafety
	lose func()
}

func (s *quorumLoser) Finalize(context.Context, string, []restore.Node) (string, error) {
	s.lose()
	return "", errGone
}

func (*quorumLoser) SaveDisks(
	_ context.Context, _ string, _ []restore.DiskRecord, nodes []restore.Node,
) (_ string, records []restore.DiskRecord, _ error) {
	for _, n := range nodes {
		records = append(records, restore.DiskRecord{Address: n.Address, Snapshot: "disk"})
	}
	return "disk", records, nil
}

func TestQuorumThatIsLostDuringTheWriteStopLeadsToTheDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlay()
		p.prepare = func(_ *world, m *restore.Marker) { m.Pinned.Undo = "first" }
		p.begin()
		job := p.second(p.desk.id, false)
		job.Safety = &quorumLoser{lose: sync.OnceFunc(p.w.loseTwoMembers)}
		got, err := job.Run(t.Context())
		if pinned := got.Marker.Pinned; got.Outcome != Done || pinned.Undo != "disk" || pinned.UndoWarning != "" {
			t.Errorf("got %q (%s, %v) and %+v, want Done with the disks as the safety snapshot", got.Outcome, got.Why, err, pinned)
		}
	})
}

// The etcd that serves again may be an empty one, so the disk's snapshot may be the only copy.
func TestFinalSnapshotSparesTheSnapshotOfADisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlay()
		p.prepare = func(_ *world, m *restore.Marker) {
			m.Pinned.Undo, m.Disks = "disk", []restore.DiskRecord{{Address: m.Nodes[0].Address, Snapshot: "disk"}}
		}
		p.begin()
		job := p.second(p.desk.id, false)
		safety := &fakeSafety{catchUp: func() (string, error) { return "disk", nil }, during: func() error { return nil }}
		job.Safety = safety
		got, err := job.Run(t.Context())
		if got.Outcome != Done || got.Marker.Pinned.Undo != "final" || len(got.Marker.Disks) > 0 || slices.Contains(safety.calls, "supersede disk") {
			t.Errorf("got %q (%s, %v) with the disks %v, after the calls %q", got.Outcome, got.Why, err, got.Marker.Disks, safety.calls)
		}
	})
}
