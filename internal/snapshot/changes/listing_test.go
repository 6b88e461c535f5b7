package changes

import (
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// longStore adds a chain of segments to a store, without keeping their names. Segment i has revision 11+i.
type longStore struct {
	store.Store
	// The segments from deleted up to count exist.
	deleted, count int
	object         func(i int) store.Info
}

func (s *longStore) List(ctx context.Context, prefix string) iter.Seq2[store.Info, error] {
	if !strings.HasPrefix(prefix, "changes-") {
		return s.Store.List(ctx, prefix)
	}
	return func(yield func(store.Info, error) bool) {
		for i := s.deleted; i < s.count; i++ {
			if !yield(s.object(i), nil) {
				return
			}
		}
	}
}

func (s *longStore) Delete(_ context.Context, name string) error {
	if name != s.object(s.deleted).Name {
		return fmt.Errorf("%s is not the oldest segment", name)
	}
	s.deleted++
	return nil
}

func TestMoreThan50000Segments(t *testing.T) {
	w := newWorld(t)
	for _, minute := range []int64{10, 110, 15_000, 30_000, 45_000} {
		w.describe(minute)
	}
	source := w.source.id()
	w.Store = &longStore{Store: w.Store, count: 50_100, object: func(i int) store.Info {
		r := int64(10 + i)
		s := Segment{After: r, Last: r + 1, From: at(r), Exact: at(r), Until: at(r + 1), source: source, previous: fmt.Sprintf("%012d", i), sum: fmt.Sprintf("%012d%014d", i+1, 0)}
		s.sign(w.Owner, w.Key)
		return store.Info{Name: s.Name}
	}}
	x := w.index()
	if p, err := w.ResolveIn(t.Context(), x, from(10, toLatest)); err != nil || len(p.Segments) != 50_100 {
		t.Errorf("%d segments to replay: %v", len(p.Segments), err)
	}
	// Without the later bases, the window would never pass one, and nothing would expire again.
	r := x.Retain(at(200))
	if deleted, err := w.Expire(t.Context(), r); err != nil || deleted != 100 || len(r.Needed) != 4 {
		t.Errorf("deleted %d segments, and needs %v: %v", deleted, r.Needed, err)
	}
}

func TestMoreSegmentsThanAListingHolds(t *testing.T) {
	defer func(many, most int) { manySegments, maxSegments = many, most }(manySegments, maxSegments)
	manySegments, maxSegments = 5, 10
	w := newWorld(t)
	w.describe(10)
	w.describe(35)
	w.begin(10)
	for r := int64(11); r <= 40; r++ {
		w.record(r)
	}
	for want, target := range map[string]v1alpha1.RestoreTarget{"r40=35+5": toLatest, "r15=10+5": toRevision(15), "r37=35+2": toTime(37)} {
		if got := w.resolve(target); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if r := w.index().Retain(at(33)); r.HasExpired() || len(r.Needed) != 2 {
		t.Errorf("the window begins before the listing's first base, but the retention is %+v", r)
	}
	if deleted, err := w.Expire(t.Context(), w.index().Retain(at(37))); err != nil || deleted != 25 || w.ranges() != "35-40 r35-40" {
		t.Errorf("deleted %d segments, and left %s: %v", deleted, w.ranges(), err)
	}
}

func TestRevisionFloor(t *testing.T) {
	w := newWorld(t)
	has := func(want int64) {
		t.Helper()
		if got, err := w.RevisionFloor(t.Context()); err != nil || got != want {
			t.Errorf("got %d and %v, want %d", got, err, want)
		}
	}
	usual(w)
	w.Owner.EtcdUID = "successor"
	w.describe(90, func(m *snapshot.Meta) { m.EtcdUID = "" })
	w.describe(91, func(m *snapshot.Meta) { m.Cluster = "other" })
	has(40)
	w.describe(50)
	w.remove(snapshot.SnapshotName(at(50)))
	has(50)
	w.Store = withArchived{w.Store, snapshot.MetaName(snapshot.SnapshotName(at(10)))}
	has(50)
}

type withArchived struct {
	store.Store
	name string
}

func (s withArchived) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	if name == s.name {
		return nil, store.Info{}, store.ErrDenied
	}
	return s.Store.Get(ctx, name)
}

func TestEarlierEtcdEndsAtAGapWithoutASnapshot(t *testing.T) {
	w := newWorld(t)
	usual(w)
	w.begin(50)
	w.record(60)
	w.Owner.EtcdUID = "successor"
	if got := w.index().EarlierEtcds(); len(got) != 1 || got[0].Revision != 40 || !got[0].PrecedesGap {
		t.Errorf("got %+v", got)
	}
}

func TestLongIndexKeepsItsTurnWhileInUse(t *testing.T) {
	defer func(many int) { manySegments = many }(manySegments)
	manySegments = 1
	w := newWorld(t)
	usual(w)
	must(t, w.UseIndex(t.Context(), func(*Index) error {
		if len(etcdRestoreTurn) != 1 {
			t.Error("another long listing could begin while the index is in use")
		}
		return nil
	}))
	if len(etcdRestoreTurn) != 0 {
		t.Error("the turn was not released")
	}
}
