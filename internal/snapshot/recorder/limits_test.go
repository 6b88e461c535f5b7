package recorder

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// The limits are written out, so that a changed constant fails these tests too.

func TestWatchThatHasYetToReceiveARevision(t *testing.T) {
	for name, c := range map[string]struct {
		// awaitedFor is the age of the read that has found revision 11, and silentFor that of the last response.
		awaitedFor, silentFor time.Duration
		revision, catchUpTo   int64
		err                   error
	}{
		"just in time":            {2 * time.Second, 2 * time.Second, 20, 0, nil},
		"late, but advancing":     {2*time.Second + 1, 0, 20, 20, nil},
		"far behind, but running": {time.Hour, 30 * time.Second, 20, 20, nil},
		"stalled":                 {time.Hour, 30*time.Second + 1, 20, 0, errStalled},
		"the same revision":       {0, 0, 10, 0, nil},
		"one revision lower":      {0, 0, 9, 0, errSetBack},
		"the longest backlog":     {0, 0, 20_010, 0, nil},
		"one revision more":       {0, 0, 20_011, 0, etcd.ErrLargeBacklog},
	} {
		asked := now()
		s := &session{Recorder: &Recorder{}, awaited: 11, asked: asked.Add(-c.awaitedFor), advanced: asked.Add(-c.silentFor)}
		s.end.Revision = 10
		if err := s.expect(10, c.revision, asked); !errors.Is(err, c.err) || s.catchUpTo != c.catchUpTo || !s.current.IsZero() {
			t.Errorf("%s: got %v, a catch-up to revision %d, and the time %v", name, err, s.catchUpTo, s.current)
		}
	}
}

func TestRecordingIsCurrentOnlyAsOfTheReadThatItHasReached(t *testing.T) {
	asked := now().Add(-time.Minute)
	for name, c := range map[string]struct {
		received, repeated int64
		want               time.Time
	}{
		"one revision is missing":          {10, 0, time.Time{}},
		"the history is still unconfirmed": {11, 11, time.Time{}},
		"all has arrived":                  {11, 0, asked},
	} {
		s := &session{Recorder: &Recorder{progress: make(chan struct{})}, repeated: c.repeated}
		s.end.Revision, s.endedAt = c.received, asked.Add(-time.Second)
		must(t, s.expect(c.received, 11, asked))
		if !s.confirmed.Equal(c.want) || !s.state.Stored.Until.Equal(c.want) {
			t.Errorf("%s: confirmed until %v, and stored until %v", name, s.confirmed, s.state.Stored.Until)
		}
	}
}

func TestIdlePeriodIsNotStoredBeforeTheUploads(t *testing.T) {
	for name, pending := range map[string]spool{"a segment": {queue: []*file{{}}}, "a note": {notes: []note{{}}}} {
		r := &Recorder{spool: pending, progress: make(chan struct{})}
		r.endedAt = now()
		r.reached(r.endedAt.Add(time.Second))
		r.confirm()
		if !r.state.Stored.Until.IsZero() || len(r.queue) > 0 && !r.confirmed.IsZero() {
			t.Errorf("%s: confirmed until %v, and stored until %v", name, r.confirmed, r.state.Stored.Until)
		}
	}
}

func TestChangeIsLateAfterTwoSecondsWithoutAWatch(t *testing.T) {
	for away, want := range map[time.Duration]string{2 * time.Second: "2-3", 2*time.Second + 1: "2-3 late"} {
		simulate(t, nil, func(w *world) {
			must(w.t, w.Flush(w.t.Context()))
			w.Hold(true)
			synctest.Wait()
			w.put(1, "v")
			w.pass(away)
			w.Hold(false)
			w.pass(interval)
			w.has("1-1, 1-2, "+want, nil)
		})
	}
}

func TestCatchUpLastsUntilTheRevisionOfItsLastResponse(t *testing.T) {
	for revision, want := range map[int64]bool{10: false, 11: true} {
		s := &session{Recorder: &Recorder{}, watcher: &watcher{}}
		s.end.Revision, s.catchUpTo, s.clock = 10, 10, s.readClock()
		must(t, s.endResponse(etcd.Response{Revision: revision}, changes.Arrival{Time: s.clock.wall, CatchUp: true}))
		if s.isBehind() != want || !s.heard.IsZero() || !s.advanced.Equal(s.clock.wall) {
			t.Errorf("etcd is at revision %d: behind %t, heard in time at %v, advanced at %v", revision, s.isBehind(), s.heard, s.advanced)
		}
	}
}

func TestWhereAWatchBegins(t *testing.T) {
	const restored = 10 + snapshot.RevisionBump/2 + 1
	for revision, want := range map[int64]struct {
		from int64
		err  error
	}{
		9: {0, errSetBack}, 10: {11, nil}, 11: {10, nil}, 20_010: {10, nil}, 20_011: {0, etcd.ErrLargeBacklog},
		restored - 1: {0, etcd.ErrLargeBacklog}, restored: {restored + 1, nil},
	} {
		s := &session{Recorder: &Recorder{}}
		s.source.EtcdClusterID, s.end.Revision = string(etcd.FormatID(1)), 10
		s.bases.Base, s.config.HasUniqueID = &snapshot.Meta{Revision: 10}, true
		if from, err := s.begin(1, revision, now()); from != want.from || !errors.Is(err, want.err) {
			t.Errorf("etcd is at revision %d: got %d and %v", revision, from, err)
		}
	}
}

func TestNewChainBeginsAfterTheEarlierOnes(t *testing.T) {
	s := &session{Recorder: &Recorder{spool: spool{notBefore: now()}}}
	if _, err := s.begin(1, 10, s.notBefore); err != nil || !s.end.Time.After(s.notBefore) {
		t.Errorf("the chain begins at %v (%v)", s.end.Time, err)
	}
}

func TestSmallestClockStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for step, want := range map[time.Duration]bool{time.Second: false, -time.Second: false, time.Second + 1: true, -time.Second - 1: true} {
			var cause error
			r := &Recorder{disconnect: func(err error) { cause = err }}
			r.clock, r.confirmed = r.readClock(), now()
			r.config.ClockOffset = func() time.Duration { return step }
			if r.checkClock(); errors.Is(cause, errClockStep) != want || r.confirmed.IsZero() != want {
				t.Errorf("a step of %v: got %v, and confirmed until %v", step, cause, r.confirmed)
			}
		}
	})
}

func TestBacklogIsUnknownAfterFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for age, want := range map[time.Duration]bool{5 * time.Second: false, 5*time.Second + 1: true} {
			if s := (&session{Recorder: &Recorder{}, lagChecked: time.Now().Add(-age)}); s.isLagUnknown() != want {
				t.Errorf("after %v: got %t", age, !want)
			}
		}
	})
}

func TestWhenASegmentEnds(t *testing.T) {
	for name, c := range map[string]struct {
		used          int64
		queued        int
		partial, want bool
	}{
		"almost full":       {32<<20 - 1, 0, false, false},
		"full":              {32 << 20, 31, false, true},
		"within a revision": {32 << 20, 0, true, false},
		"the queue is full": {32 << 20, 32, false, false},
	} {
		simulate(t, nil, func(w *world) {
			w.put(1, "v")
			synctest.Wait()
			w.locked(func() {
				w.open.used, w.partial, w.queue = c.used, c.partial, make([]*file, c.queued)
				w.cutIfDue()
				w.queue = w.queue[c.queued:]
				if (w.open == nil) != c.want {
					w.t.Errorf("%s: the segment has ended: %t", name, !c.want)
				}
			})
		})
	}
}

func TestResumeExtendsOnlyTheIdlePeriodOfItsOwnRevision(t *testing.T) {
	simulate(t, nil, func(w *world) {
		for revision, want := range map[int64]bool{1: false, 2: true, 3: false} {
			r := &Recorder{config: w.config, store: w.Store}
			r.config.Tail, r.config.Archive.Recorded = &w.segments()[1], changes.Recorded{Revision: revision, Until: now().Add(time.Hour)}
			if must(w.t, r.resumeTail(w.t.Context())); r.end.Time.After(now()) != want {
				w.t.Errorf("the status has revision %d, and the chain continues at %v", revision, r.end.Time)
			}
		}
	})
}

func TestFirstPartMustBeSound(t *testing.T) {
	for name, change := range map[string]func(*world, *snapshot.Meta){
		"disputed":           func(_ *world, m *snapshot.Meta) { m.DataDisputed = true },
		"not verified":       func(_ *world, m *snapshot.Meta) { m.Verified = nil },
		"an unknown quorum":  func(_ *world, m *snapshot.Meta) { m.Quorum = nil },
		"taken during a gap": func(w *world, m *snapshot.Meta) { w.state.Gap, w.state.GapFound = errDiverged, m.Time },
	} {
		simulate(t, nil, func(w *world) {
			s := w.base()
			w.locked(func() { change(w, &s.Base) })
			if _, err := s.Finish(w.t.Context(), w.stop()); !errors.Is(err, ErrNeedsSnapshot) {
				w.t.Errorf("%s: got %v", name, err)
			}
		})
	}
}
