package recorder

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// base stores a first part of the current revision, which has no database.
func (w *world) base() *Saving {
	m := snapshot.Meta{
		Name: snapshot.SnapshotName(now()), Time: now().Truncate(time.Second), Namespace: "shop", Cluster: "orders", EtcdClusterID: string(etcd.FormatID(1)),
		Revision: int64(len(w.values)) + 1, Quorum: &snapshot.Quorum{Answered: true}, Verified: &snapshot.Verified{},
	}
	_, err := w.Store.Put(w.t.Context(), m.Name, strings.NewReader("x"))
	must(w.t, err)
	return &Saving{Recorder: w.Recorder, Base: m}
}

func (w *world) stop() Stop {
	return Stop{Revision: int64(len(w.values)) + 1, UndoOf: "restore", Time: now()}
}

// traced notes the segments that are downloaded, and the listings.
type traced struct {
	store.Store
	calls chan string
}

func (s traced) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	if strings.HasPrefix(name, "changes-") {
		s.calls <- name
	}
	return s.Store.Get(ctx, name)
}

func (s traced) List(ctx context.Context, prefix string) iter.Seq2[store.Info, error] {
	s.calls <- prefix
	return s.Store.List(ctx, prefix)
}

func TestFinishWaitsForNothingAndReadsOnlyTheRest(t *testing.T) {
	simulate(t, nil, func(w *world) {
		s, ctx := w.base(), w.t.Context()
		w.granted = map[int64]int64{7: 300}
		for range 3 {
			w.put(2, "early")
			w.pass(interval)
		}
		must(w.t, s.CatchUp(ctx))
		trace := traced{w, make(chan string, 10)}
		w.SetStore(trace)
		w.put(1, "late")
		w.pass(time.Millisecond) // Flush tells calls apart by their times.
		began := now()
		parts, err := s.Finish(ctx, w.stop())
		must(w.t, err)
		if took := time.Since(began); took != 0 || len(parts.Segments) != 4 || len(trace.calls) != 1 || <-trace.calls != parts.Segments[3].Name {
			w.t.Errorf("took %v and %d more calls for %v", took, len(trace.calls), parts.Segments)
		}
		p, err := w.config.Archive.Named(ctx, parts.Name)
		if m := p.Meta(); err != nil || m.Revision != 9 || m.UndoOf != "restore" || !m.InParts || parts.Leases[7] != 300 {
			w.t.Errorf("got %+v and %v", m, err)
		}
	})
}

func TestFinish(t *testing.T) {
	lateStart := func(w *world, s *Saving, meanwhile func()) {
		w.Close()
		for _, segment := range w.segments() {
			must(w.t, w.Delete(w.t.Context(), segment.Name))
		}
		meanwhile()
		w.config.Base = &s.Base
		w.start()
	}
	for name, c := range map[string]struct {
		meanwhile func(*world, *Saving)
		// refused is in the error. stale is how many writes follow the stop.
		refused string
		stale   int64
	}{
		"nothing was written":           {meanwhile: func(*world, *Saving) {}},
		"the manager restarted":         {meanwhile: func(w *world, _ *Saving) { w.put(1, "v"); w.pass(interval); w.restart(func() { w.put(3, "v") }) }},
		"the recorder starts late":      {meanwhile: func(w *world, s *Saving) { lateStart(w, s, func() { w.put(3, "v") }) }},
		"the recorder starts too late":  {meanwhile: func(w *world, s *Saving) { lateStart(w, s, func() { w.put(3, "v"); w.compacted = 4 }) }, refused: "has a gap: m-0: etcd has compacted"},
		"the backlog is large":          {meanwhile: func(w *world, s *Saving) { lateStart(w, s, func() { w.put(100, halfMegabyte) }) }, refused: "exceed 64 MiB"},
		"a gap":                         {meanwhile: func(w *world, _ *Saving) { w.put(1, "skipped"); w.put(2, "v") }, refused: "has a gap"},
		"a user was added":              {meanwhile: func(w *world, _ *Saving) { w.change(func() { w.authRevision++ }) }, refused: "users or roles have changed"},
		"authentication was enabled":    {meanwhile: func(w *world, _ *Saving) { w.change(func() { w.authEnabled = true }) }, refused: "users or roles have changed"},
		"too many leases":               {meanwhile: func(w *world, _ *Saving) { w.leasesErr = etcd.ErrManyLeases }, refused: "more than 10000 leases"},
		"another cluster":               {meanwhile: func(w *world, _ *Saving) { w.change(func() { w.clusterID = 2 }) }, refused: "of another etcd cluster"},
		"the writes were not stopped":   {meanwhile: func(w *world, _ *Saving) { w.put(2, "v") }, stale: 1, refused: "stopped at revision 3, but etcd is at revision 4"},
		"the base had no quorum":        {meanwhile: func(_ *world, s *Saving) { s.Base.Quorum.Answered = false }, refused: "data of a quorum"},
		"the base was deleted":          {meanwhile: func(w *world, s *Saving) { must(w.t, w.Delete(w.t.Context(), s.Base.Name)) }, refused: "not found"},
		"the chain begins after a base": {meanwhile: func(w *world, _ *Saving) { w.Close(); w.put(2, "v"); w.start() }, refused: "no unbroken recording"},
		"a segment was altered": {meanwhile: func(w *world, _ *Saving) {
			w.put(1, "v")
			w.pass(interval)
			_, err := w.Store.Put(w.t.Context(), w.segments()[2].Name, strings.NewReader("other"))
			must(w.t, err)
		}, refused: "does not have the content that was signed"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(w *world) {
				s := w.base()
				c.meanwhile(w, s)
				s.Recorder = w.Recorder
				stop := w.stop()
				stop.Revision -= c.stale
				parts, err := s.Finish(w.t.Context(), stop)
				all, listErr := w.config.Archive.ListParts(w.t.Context())
				must(w.t, listErr)
				if c.refused == "" && (err != nil || len(all) != 1 || parts.Revision != stop.Revision || parts.Name == s.Base.Name) {
					w.t.Errorf("got %+v and %v", all, err)
				}
				if c.refused != "" && (!errors.Is(err, ErrNeedsSnapshot) || !strings.Contains(err.Error(), c.refused) || len(all) != 0) {
					w.t.Errorf("got %+v and %v, want %q", all, err, c.refused)
				}
			})
		})
	}
}
