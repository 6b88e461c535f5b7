package changes

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// putLeased records the next revision, with a lease whose ID is that revision. A ttl of 0 is not recorded.
func (w *world) putLeased(ttl int64) {
	revision := w.position.Revision + 1
	w.write(at(revision), func(s *Writer) {
		e := put(revision)
		e.Kv.Lease = revision
		must(w.t, s.Add([]*mvccpb.Event{e}, Arrival{Time: at(revision)}))
		must(w.t, s.Lease(revision, ttl))
	})
}

func (w *world) recordLease(id, ttl int64) Segment {
	return w.write(w.position.Time.Add(time.Second), func(s *Writer) { must(w.t, s.Lease(id, ttl)) })
}

// takeRecorded stores a snapshot of the latest recorded state.
func (w *world) takeRecorded() {
	f, err := w.build(toLatest)
	must(w.t, err)
	taking := stored.Taking{Store: w.Store, Key: w.Key, Inspector: w.Worker, Now: func() time.Time { return at(f.Revision) }}
	_, err = taking.StoreFile(w.t.Context(), w.meta(f.Revision), f.Path)
	must(w.t, err)
}

func (w *world) leasesOf(f File) map[int64]int64 {
	all := map[int64]int64{}
	must(w.t, (&snapshot.Worker{}).EachLease(w.t.Context(), f.Path, func(id, ttl int64) { all[id] = ttl }))
	return all
}

func TestBuildUsesEveryLifetimeInTheStore(t *testing.T) {
	for name, c := range map[string]struct {
		afterwards         func(*world)
		base, ttl, unknown int64
	}{
		"nothing":         {func(*world) {}, 10, 3600, 1},
		"a shorter lease": {func(w *world) { w.putLeased(30) }, 10, 3600, 1},
		"a longer lease":  {func(w *world) { w.putLeased(86400) }, 10, 86400, 1},
		"a longer lease in an old snapshot": {func(w *world) {
			w.describe(5, func(m *snapshot.Meta) { m.LongestLease = 7200 })
		}, 10, 7200, 1},
		"a later segment": {func(w *world) { w.record(20); w.recordLease(11, 300) }, 10, 300, 0},
		"a damaged later segment": {func(w *world) {
			s := w.recordLease(11, 300)
			w.put(s.Name, make([]byte, s.Size))
		}, 10, 3600, 1},
		"another cluster's segment": {func(w *world) {
			w.source.EtcdClusterID = "c2"
			w.recordLease(11, 300)
		}, 10, 3600, 1},
		"a later snapshot": {func(w *world) {
			s := w.recordLease(11, 300)
			w.record(20)
			w.takeRecorded()
			w.remove(s.Name)
		}, 10, 300, 0},
		"a safety record": {func(w *world) {
			_, err := w.WriteParts(w.t.Context(), Parts{Time: at(21), UndoOf: "restore", Revision: 20, Base: w.take(20), Leases: map[int64]int64{11: 300}})
			must(w.t, err)
			w.remove(snapshot.MetaName(snapshot.SnapshotName(at(20))))
		}, 10, 300, 0},
		"a rewind to before a revocation": {func(w *world) {
			w.recordLease(11, 300)
			w.write(at(12), func(s *Writer) {
				deletion := &mvccpb.Event{Type: mvccpb.Event_DELETE, Kv: &mvccpb.KeyValue{Key: []byte(keyAt(11)), ModRevision: 12}}
				must(w.t, s.Add([]*mvccpb.Event{deletion}, Arrival{Time: at(12)}))
			})
			w.takeRecorded()
		}, 12, 300, 0},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.take(10)
			w.begin(10)
			w.putLeased(0)
			c.afterwards(w)
			f, err := w.build(from(c.base, toRevision(11)))
			must(t, err)
			m, err := w.Save(t.Context(), PointOf(w.meta(10)), f, Derivation{Now: func() time.Time { return at(30) }})
			must(t, err)
			got := w.leasesOf(f)
			if !maps.Equal(got, map[int64]int64{11: c.ttl}) || m.Derived.UnknownLeases != c.unknown || m.Derived.UnknownLeaseTTL != c.unknown*c.ttl {
				t.Errorf("got %v and %+v, want %d seconds and %d unknown", got, m.Derived, c.ttl, c.unknown)
			}
		})
	}
}

func TestDeniedSegmentShortensNoLease(t *testing.T) {
	w := newWorld(t)
	w.take(10)
	w.begin(10)
	w.putLeased(0)
	w.record(20)
	w.Store = withArchived{w.Store, w.recordLease(11, 86400).Name}
	if _, err := w.build(from(10, toRevision(11))); !errors.Is(err, store.ErrDenied) {
		t.Errorf("got %v, want the denial", err)
	}
}

func TestSearchForLifetimesIsBounded(t *testing.T) {
	for size, want := range map[int64]int{500: 1000, 32 << 20: 32} {
		nodes := slices.Repeat([]*node{{Segment: &Segment{Size: size}}}, 2000)
		if got := len(nearest(nodes)); got != want {
			t.Errorf("%d segments of %d bytes are read, want %d", got, size, want)
		}
	}
}

func TestOnlyLastingFailuresSkipLifetimes(t *testing.T) {
	for err, want := range map[error]bool{
		snapshot.ErrChecksum:                  true,
		noRoomError{snapshot.ErrWorker}:       true,
		noRoomError{snapshot.ErrScratchInUse}: false,
		snapshot.ErrWorker:                    false,
		store.ErrUnreachable:                  false,
	} {
		if got := isUnusable(err); got != want {
			t.Errorf("%T %v: got %v", err, err, got)
		}
	}
}
