package changes

import (
	"context"
	"maps"
	"os"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/snapshot"
)

// overwrite records a segment that writes 1 MiB to one key so many times.
func (w *world) overwrite(times int64) Segment {
	last, value := w.position.Revision+times, make([]byte, 1<<20)
	return w.write(at(last), func(s *Writer) {
		for r := s.Revision() + 1; r <= last; r++ {
			e := put(r)
			e.Kv.Key, e.Kv.Value = []byte("/large"), value
			must(w.t, s.Add([]*mvccpb.Event{e}, Arrival{Time: at(r)}))
		}
	})
}

// measuring is a worker that remembers the size of its largest replay.
type measuring struct {
	snapshot.Worker
	largest int64
}

func (m *measuring) Rebuild(ctx context.Context, path, entries string, revision int64) (snapshot.Inspection, error) {
	if info, err := os.Stat(entries); err == nil {
		m.largest = max(m.largest, info.Size())
	}
	return m.Worker.Rebuild(ctx, path, entries, revision)
}

func TestLongReplayKeepsOnlyLiveData(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	w, worker := newWorld(t), &measuring{}
	w.Worker = worker
	w.take(10)
	w.begin(10)
	// One lifetime comes a round after its key, one a round before, and one has no key.
	w.putLeased(0)
	w.recordLease(80, 200)
	w.recordLease(999, 400)
	for _, times := range []int64{32, 32, 4} {
		w.overwrite(times)
	}
	w.recordLease(11, 300)
	w.putLeased(0)
	f, err := w.build(toLatest)
	must(t, err)
	if f.Size > 4<<20 || worker.largest > 65<<20 {
		t.Errorf("the result has %d bytes, and the largest replay had %d", f.Size, worker.largest)
	}
	if got := w.leasesOf(f); !maps.Equal(got, map[int64]int64{11: 300, 80: 200}) || f.UnknownLeases != 0 {
		t.Errorf("the leases are %v, with %d unknown", got, f.UnknownLeases)
	}
	p, err := w.Resolve(t.Context(), toLatest)
	must(t, err)
	path, erase, err := w.Open(t.Context(), p)
	must(t, err)
	whole, err := w.Worker.Inspect(t.Context(), path)
	must(t, erase())
	if err != nil || whole.Compacted != 0 || whole.Digest != f.Digest || whole.Revision != f.Revision {
		t.Errorf("with its history, the point is %+v, %v; without, %+v", whole, err, f.Inspection)
	}
}

func TestMergeDropsOnlyALargeHistory(t *testing.T) {
	for overwrites, oldest := range map[int64]int64{4: 1, 12: 22} {
		w := newWorld(t)
		base := w.take(10)
		w.begin(10)
		s := w.overwrite(overwrites)
		r, err := w.WriteParts(t.Context(), Parts{Time: at(30), UndoOf: "restore", Revision: s.Last, Base: base, Segments: []Part{{s.Name, s.Size}}, Leases: map[int64]int64{7: 300}})
		must(t, err)
		m, err := w.Merge(t.Context(), r, time.Now)
		if err != nil || m.OldestRevision != oldest || m.PlainSize > 8<<20 || m.LongestLease != 300 {
			t.Errorf("after %d overwrites: %+v, %v", overwrites, m, err)
		}
	}
}

func TestIsWorthShrinking(t *testing.T) {
	for name, c := range map[string]struct {
		size, live, base int64 // in MiB
		want             bool
	}{
		"a replay on a nearly full database": {2200, 1700, 1750, true},
		"a rewind to before a flood":         {2000, 10, 2000, true},
		"a short replay":                     {1760, 1500, 1750, false},
		"a replay that only adds keys":       {2200, 2190, 1750, false},
	} {
		if got := isWorthShrinking(c.size<<20, c.live<<20, c.base<<20); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
