package changes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/store"
)

// packedStore has real segments in one file, so that the store takes none of the measured memory.
type packedStore struct {
	store.Store
	t    *testing.T
	file *os.File
	// Segment i is a line with its name, and its content, from offsets[i] to offsets[i+1].
	offsets []int64
}

func (s *packedStore) read(i int) (store.Info, []byte) {
	data := make([]byte, s.offsets[i+1]-s.offsets[i])
	if _, err := s.file.ReadAt(data, s.offsets[i]); err != nil {
		s.t.Error(err)
	}
	name, content, _ := bytes.Cut(data, []byte("\n"))
	return store.Info{Name: string(name), Size: int64(len(content))}, content
}

func (s *packedStore) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	if !strings.HasPrefix(name, "changes-") {
		return s.Store.Get(ctx, name)
	}
	after, err := strconv.Atoi(strings.Split(name, "-")[6])
	info, content := s.read(after - 10)
	return io.NopCloser(bytes.NewReader(content)), info, err
}

func (w *world) pack(segments int64) *packedStore {
	file, err := os.Create(filepath.Join(w.t.TempDir(), "segments"))
	must(w.t, err)
	w.t.Cleanup(func() { must(w.t, file.Close()) })
	packed := &packedStore{Store: w.Store, t: w.t, file: file, offsets: []int64{0}}
	w.begin(10)
	for i := range segments {
		var object bytes.Buffer
		writer, err := NewWriter(&object, w.Key, w.Owner, w.source, w.position)
		must(w.t, err)
		must(w.t, writer.Add([]*mvccpb.Event{put(11 + i)}, Arrival{Time: at(11 + i)}))
		s, next, err := writer.Close(at(11 + i))
		must(w.t, err)
		w.position = next
		written, err := fmt.Fprintf(file, "%s\n%s", s.Name, &object)
		must(w.t, err)
		packed.offsets = append(packed.offsets, packed.offsets[i]+int64(written))
	}
	return packed
}

// surveyStore does what the backup controller does with a listing.
func surveyStore(ctx context.Context, a Archive, source Source, cutoff time.Time) (Retention, error) {
	l, err := a.ListSegments(ctx)
	if err := cmp.Or(err, a.listSnapshots(ctx, &l)); err != nil {
		return Retention{}, err
	}
	x := NewIndex(a.Owner, l, Recorded{})
	x.NextCheck()
	if tail, _ := x.Newest(source); tail.Base == nil || len(x.Ranges()) != 1 || len(x.Problems()) != 0 {
		return Retention{}, fmt.Errorf("ranges %v, problems %v", x.Ranges(), x.Problems())
	}
	return x.Retain(cutoff), nil
}

// TestSegmentsBenchmark compares 50,000 segments with 200,000, and measures four backups at once under the chart's GOMEMLIMIT.
func TestSegmentsBenchmark(t *testing.T) {
	if os.Getenv("QUORATE_BENCH_SEGMENTS") == "" {
		t.Skip("takes minutes; run make bench-segments")
	}
	const few, many, limitMiB = 50_000, 200_000, 512
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limitMiB << 20 * 86 / 100))
	w, ctx := newWorld(t), t.Context()
	w.take(10)
	packed := w.pack(many)
	archiveOf := func(segments int) Archive {
		a := w.Archive
		a.Store = &longStore{Store: packed, count: segments, object: func(i int) store.Info {
			info, _ := packed.read(i)
			return info
		}}
		return a
	}
	prune := func(a Archive, segments int) error {
		r, err := surveyStore(ctx, a, w.source, at(int64(segments)+5))
		if err != nil {
			return err
		}
		deleted, err := a.Expire(ctx, r)
		if err == nil && deleted != segments-10 {
			err = fmt.Errorf("deleted %d of %d segments", deleted, segments)
		}
		return err
	}
	// Each figure is the mean of the rounds. A single short run depends on when the garbage collector starts.
	measure := func(name string, rounds int, do func(a Archive, segments int) error) {
		var wall, cpu [2]float64
		for range rounds {
			for i, segments := range []int{few, many} {
				runtime.GC()
				began, used := time.Now(), cpuSeconds(t)
				must(t, do(archiveOf(segments), segments))
				wall[i] += time.Since(began).Seconds() / float64(rounds)
				cpu[i] += (cpuSeconds(t) - used) / float64(rounds)
			}
		}
		t.Logf("%s: %.2f s and %.2f s (ratio %.1f); CPU %.2f s and %.2f s (ratio %.1f)", name, wall[0], wall[1], wall[1]/wall[0], cpu[0], cpu[1], cpu[1]/cpu[0])
	}
	measure("list", 3, func(a Archive, _ int) error {
		_, err := surveyStore(ctx, a, w.source, epoch)
		return err
	})
	measure("restore", 1, func(a Archive, segments int) error {
		p, err := a.Resolve(ctx, toLatest)
		must(t, err)
		f, err := a.Build(ctx, p)
		must(t, err)
		if f.Keys != int64(segments)+9 {
			t.Errorf("%d segments gave %d keys", segments, f.Keys)
		}
		return f.Erase()
	})
	t.Logf("peak so far: %d MiB", peakMiB(t))
	w.describe(few)
	w.describe(many)
	measure("prune", 3, prune)

	errs := make([]error, 4)
	parallel.For(len(errs), func(i int) { errs[i] = prune(archiveOf(many), many) })
	must(t, errors.Join(errs...))
	t.Logf("peak after four backups have listed and pruned at once: %d of %d MiB", peakMiB(t), limitMiB)
	if peakMiB(t) > limitMiB {
		t.Fail()
	}
}

func usageOf(t *testing.T, who int) (usage syscall.Rusage) {
	must(t, syscall.Getrusage(who, &usage))
	return usage
}

func peakMiB(t *testing.T) int { return int(usageOf(t, syscall.RUSAGE_SELF).Maxrss >> 10) }

// cpuSeconds includes the snapshot workers.
func cpuSeconds(t *testing.T) float64 {
	own, workers := usageOf(t, syscall.RUSAGE_SELF), usageOf(t, syscall.RUSAGE_CHILDREN)
	return time.Duration(own.Utime.Nano() + own.Stime.Nano() + workers.Utime.Nano() + workers.Stime.Nano()).Seconds()
}
