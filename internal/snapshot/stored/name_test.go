package stored

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

var (
	tick      = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)
	contested = snapshot.SnapshotName(tick)
)

// sharedPrefix is one writer's view of objects in memory. It lets the other writer run around each use of the contested name.
type sharedPrefix struct {
	store.Store
	objects       map[string][]byte
	isConditional bool
	yield         func(isWriting bool) bool
}

func (s sharedPrefix) pause(name string, isWriting bool) {
	if s.yield != nil && (name == contested || name == snapshot.MetaName(contested)) {
		s.yield(isWriting)
	}
}

func (s sharedPrefix) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return store.Info{}, err
	}
	s.pause(name, true)
	if s.isConditional && s.objects[name] != nil {
		return store.Info{}, store.ErrExists
	}
	s.objects[name] = data
	defer s.pause(name, false)
	return s.Stat(ctx, name)
}

// PutIfAbsent ignores the condition, as some servers do.
func (s sharedPrefix) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return s.Put(ctx, name, r)
}

func (s sharedPrefix) Stat(_ context.Context, name string) (store.Info, error) {
	data, ok := s.objects[name]
	if !ok {
		return store.Info{}, store.ErrNotFound
	}
	return store.Info{Name: name, Size: int64(len(data)), Version: store.Version(snapshot.SumOf(data))}, nil
}

func (s sharedPrefix) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	if name == contested { // The metadata is read only in the last checks, which count as one step.
		defer s.pause(name, false)
	}
	info, err := s.Stat(ctx, name)
	return io.NopCloser(bytes.NewReader(s.objects[name])), info, err
}

func (s sharedPrefix) Remove(ctx context.Context, name string, v store.Version) error {
	if info, _ := s.Stat(ctx, name); info.Version != v {
		return store.ErrChanged
	}
	delete(s.objects, name)
	return nil
}

// writer is one cluster's backup.
type writer struct {
	key  *snapshot.Key
	path string
}

func newWriter(t *testing.T, filling byte) writer {
	t.Helper()
	database := bytes.Repeat([]byte{filling}, 4096)
	sum := sha256.Sum256(database)
	w := writer{newKey(t), filepath.Join(t.TempDir(), "snapshot")}
	if err := os.WriteFile(w.path, append(database, sum[:]...), 0o600); err != nil {
		t.Fatal(err)
	}
	return w
}

func (w writer) store(ctx context.Context, s store.Store) (snapshot.Meta, error) {
	return Taking{Store: s, Key: w.key, Inspector: found{}, Now: time.Now}.StoreFile(ctx, snapshot.Meta{Name: contested, Time: tick}, w.path)
}

func (w writer) open(ctx context.Context, s store.Store, name string) error {
	meta, err := (&Beside{Store: s, Key: w.key}).Meta(ctx, name)
	if err != nil {
		return err
	}
	return WriteDescribed(ctx, s, w.key, meta, io.Discard)
}

// race lets two writers take turns in an order, and then lets each finish. It returns the orders that branch off after the given one.
func race(t *testing.T, writers [2]writer, isConditional bool, order []int) (branches [][]int) {
	t.Helper()
	prefix := sharedPrefix{objects: map[string][]byte{}, isConditional: isConditional}
	var runs [2]struct {
		next                           func() (bool, bool)
		meta                           snapshot.Meta
		err                            error
		isWriting, isDone, isOutlasted bool
	}
	for i, w := range writers {
		runs[i].next, _ = iter.Pull(func(yield func(bool) bool) {
			view := prefix
			view.yield = yield
			runs[i].meta, runs[i].err = w.store(t.Context(), view)
			runs[i].isDone, runs[i].isOutlasted = true, runs[1-i].isWriting
		})
	}
	for turn := 0; !runs[0].isDone || !runs[1].isDone; turn++ {
		switch {
		case turn < len(order):
		case runs[0].isDone:
			order = append(order, 1)
		case runs[1].isDone:
			order = append(order, 0)
		default:
			branches = append(branches, append(slices.Clone(order), 1))
			order = append(order, 0)
		}
		run := &runs[order[turn]]
		run.isWriting, _ = run.next()
	}
	for i, run := range runs {
		if !isConditional && errors.Is(run.err, store.ErrUnreachable) {
			continue // The other writer has replaced the metadata, and then removed its own. The backup reports that and retries.
		}
		if run.err != nil || !run.meta.Time.Equal(tick) {
			t.Fatalf("order %v: writer %d has stored a snapshot of %s: %v", order, i, run.meta.Time, run.err)
		}
		// Without conditions, nothing stops a request that is still in transit when the other writer makes its last check.
		if err := writers[i].open(t.Context(), prefix, run.meta.Name); err != nil && (isConditional || !run.isOutlasted) {
			t.Fatalf("order %v: writer %d cannot open %s: %v", order, i, run.meta.Name, err)
		}
	}
	return branches
}

func TestTwoWritersOfOneNameKeepTheirSnapshots(t *testing.T) {
	writers := [2]writer{newWriter(t, 1), newWriter(t, 2)}
	for name, isConditional := range map[string]bool{"with conditional writes": true, "without conditional writes": false} {
		t.Run(name, func(t *testing.T) {
			orders := [][]int{{0}} // The writers are alike, so one of them may always begin.
			for i := 0; i < len(orders); i++ {
				orders = append(orders, race(t, writers, isConditional, orders[i])...)
			}
			t.Logf("%d orders", len(orders))
		})
	}
}

func TestNoObjectOfAnotherWriterIsReplaced(t *testing.T) {
	w := newWriter(t, 1)
	for _, name := range []string{contested, snapshot.MetaName(contested), snapshot.PartsName(contested)} {
		s := sharedPrefix{objects: map[string][]byte{name: []byte("theirs")}}
		meta, err := w.store(t.Context(), s)
		if err != nil || meta.Name != snapshot.SnapshotName(tick.Add(time.Second)) || string(s.objects[name]) != "theirs" || len(s.objects) != 3 {
			t.Errorf("beside %s: stored %s among %d objects, %v", name, meta.Name, len(s.objects), err)
		}
	}
}

func TestSnapshotGivesWayToARecord(t *testing.T) {
	s := sharedPrefix{objects: map[string][]byte{}, isConditional: true}
	s.yield = func(bool) bool {
		s.objects[snapshot.PartsName(contested)] = []byte("theirs")
		return true
	}
	if meta, err := newWriter(t, 1).store(t.Context(), s); err != nil || meta.Name == contested {
		t.Errorf("stored %s, %v", meta.Name, err)
	}
}

func TestSearchForANameEnds(t *testing.T) {
	s := sharedPrefix{objects: map[string][]byte{}}
	for n := range time.Duration(60) {
		s.objects[snapshot.SnapshotName(tick.Add(n*time.Second))] = []byte("theirs")
	}
	if _, err := newWriter(t, 1).store(t.Context(), s); !errors.Is(err, store.ErrExists) {
		t.Errorf("got %v, want %v", err, store.ErrExists)
	}
}

// cachedAbsence is a store behind a cache, which remembers that metadata did not exist.
type cachedAbsence struct{ sharedPrefix }

func (s cachedAbsence) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	if _, isMeta := snapshot.OfMeta(name); isMeta {
		return nil, store.Info{}, store.ErrNotFound
	}
	return s.sharedPrefix.Get(ctx, name)
}

func TestMissingMetadataCausesNoFurtherUploads(t *testing.T) {
	s := cachedAbsence{sharedPrefix{objects: map[string][]byte{}}}
	if _, err := newWriter(t, 1).store(t.Context(), s); !errors.Is(err, store.ErrUnreachable) || len(s.objects) != 2 {
		t.Errorf("got %v and %d objects, want %v and one snapshot", err, len(s.objects), store.ErrUnreachable)
	}
}
