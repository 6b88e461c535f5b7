package changes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestReplayAndRewindGiveTheSnapshotOfThatRevision(t *testing.T) {
	w := newWorld(t)
	want := newWorld(t).take(25)
	w.take(1)
	w.take(40)
	w.begin(1)
	w.record(20, 30)
	for _, base := range []int64{1, 40} {
		f, err := w.build(from(base, toRevision(25)))
		must(t, err)
		if _, err := w.Worker.Inspect(t.Context(), f.Path); err != nil || f.Revision != 25 || f.Keys != 24 || f.Digest != want.Digest {
			t.Errorf("from %d: got %+v, %v; want the digest %s", base, f.Inspection, err, want.Digest)
		}
	}
}

// other is an event that differs from put's in its value.
func other(revision int64) []*mvccpb.Event {
	e := put(revision)
	e.Kv.Value = []byte("y")
	return []*mvccpb.Event{e}
}

func TestBuildChecksWhatItReads(t *testing.T) {
	for _, c := range []struct {
		name   string
		tamper func(*world, []Segment)
		want   string
	}{
		{"nothing", func(*world, []Segment) {}, ""},
		{"a changed byte", func(w *world, s []Segment) {
			data := w.get(s[1].Name)
			data[len(data)-30]++
			w.put(s[1].Name, data)
		}, "does not have the content that was signed"},
		{"swapped contents", func(w *world, s []Segment) {
			a, b := w.get(s[1].Name), w.get(s[2].Name)
			w.put(s[1].Name, b)
			w.put(s[2].Name, a)
		}, "does not have the content that was signed"},
		{"forged by one who knows the recipient", func(w *world, s []Segment) {
			w.position = s[1].end(snapshot.EventSum{})
			forged := w.write(at(40), func(s *Writer) {
				for r := int64(31); r <= 40; r++ {
					must(t, s.Add(other(r), Arrival{Time: at(r)}))
				}
			})
			w.put(s[2].Name, w.get(forged.Name))
			w.remove(forged.Name)
		}, "does not have the content that was signed"},
		{"an identical overlap", func(w *world, s []Segment) { w.position = s[0].end(snapshot.EventSum{}); w.record(23, 35) }, ""},
		{"a differing overlap", func(w *world, s []Segment) {
			w.position = s[0].end(snapshot.EventSum{})
			w.write(at(21), func(s *Writer) { must(t, s.Add(other(21), Arrival{Time: at(21)})) })
		}, "disagrees with another one about revisions 21 to 21"},
		{"a base with another history", func(w *world, _ []Segment) {
			w.write(at(42), func(s *Writer) { must(t, s.Add(append(other(41), put(42)), Arrival{Time: at(42)})) })
			w.take(41)
		}, "they differ at revision 41"},
		{"a swapped base", func(w *world, _ []Segment) {
			// The sizes of two samples may differ, and the listing would already show that.
			swapped := w.take(9)
			w.describe(10, func(m *snapshot.Meta) { m.Size, m.PlainSize = swapped.Size, swapped.PlainSize })
			w.put(snapshot.SnapshotName(at(10)), w.get(swapped.Name))
		}, "its checksum does not match its metadata"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			w.take(10)
			w.begin(10)
			c.tamper(w, w.record(20, 30, 40))
			f, err := w.build(toLatest)
			if c.want == "" {
				if err != nil || f.Revision != 40 {
					t.Fatalf("got revision %d, %v", f.Revision, err)
				}
				return
			}
			if !errors.Is(err, ErrBroken) && !errors.Is(err, snapshot.ErrDamaged) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
			if left, _ := os.ReadDir(w.Scratch); len(left) > 0 {
				t.Errorf("left in scratch space: %v", left)
			}
		})
	}
}

// cutOff is a store whose downloads fail after some bytes, as when the server closes each new connection.
type cutOff struct {
	store.Store
	after int64
}

func (s cutOff) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	object, info, err := s.Store.Get(ctx, name)
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(io.LimitReader(object, s.after), iotest.ErrReader(fmt.Errorf("%w: %w", store.ErrUnreachable, io.EOF))), object}, info, err
}

// The controller takes a broken segment out of its chain, which an outage must never cause.
func TestFailedDownloadIsNoDamage(t *testing.T) {
	w := newWorld(t)
	w.begin(10)
	s := w.record(5000)[0]
	for _, after := range []int64{0, 50, 1000, s.Size - 1} {
		a := w.Archive
		a.Store = cutOff{w.Store, after}
		if _, err := a.Resume(t.Context(), s); !errors.Is(err, store.ErrUnreachable) || errors.Is(err, ErrBroken) {
			t.Errorf("after %d of %d bytes: %v", after, s.Size, err)
		}
	}
}

// distant is a store with a long round trip.
type distant struct{ store.Store }

func (s distant) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	<-time.After(500 * time.Millisecond)
	return s.Store.Get(ctx, name)
}

func TestSmallSegmentsCountAsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.begin(1)
		p := Point{Segments: w.record(2, 3, 4, 5, 6), Revision: 6}
		w.Store = distant{w.Store}
		ctx, cancel := progress.WithTimeout(t.Context(), time.Second)
		defer cancel()
		must(t, errors.Join(w.extract(ctx, p, io.Discard), context.Cause(ctx)))
	})
}

// overtaken is a store in which another writer finishes while a snapshot is uploaded or read back.
type overtaken struct {
	store.Store
	beforePut, afterGet func()
}

func (s overtaken) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	if s.beforePut == nil {
		return s.Store.Put(ctx, name, r)
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(r, first); err != nil {
		return store.Info{}, err
	}
	s.beforePut()
	return s.Store.Put(ctx, name, io.MultiReader(bytes.NewReader(first), r))
}

// PutIfAbsent ignores the condition, as some servers do.
func (s overtaken) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return s.Put(ctx, name, r)
}

func (s overtaken) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	object, info, err := s.Store.Get(ctx, name)
	if _, is := snapshot.ParseName(name); is && s.afterGet != nil {
		s.afterGet()
	}
	return object, info, err
}

// A name is chosen before the upload, which no listing shows. A restore must not find another state under it.
func TestSlowerWriterKeepsAFinishedSnapshot(t *testing.T) {
	for _, during := range []string{"upload", "verification"} {
		w := newWorld(t)
		var first snapshot.Meta
		finish := sync.OnceFunc(func() { first = w.take(10) })
		s := overtaken{Store: w.Store, beforePut: finish}
		if during == "verification" {
			s = overtaken{Store: w.Store, afterGet: finish}
		}
		path := filepath.Join(t.TempDir(), "snapshot")
		must(t, os.WriteFile(path, sample.Of(t, "/other"), 0o600))
		slower, err := stored.Taking{Store: s, Key: w.Key, Inspector: w.Worker, Now: time.Now}.StoreFile(t.Context(), w.meta(10), path)
		must(t, err)
		for _, m := range []snapshot.Meta{first, slower} {
			p, err := w.Named(t.Context(), m.Name)
			must(t, err)
			if err := stored.WriteDescribed(t.Context(), w.Store, w.Key, p.Base, io.Discard); err != nil || p.Base.Digest != m.Digest {
				t.Errorf("during the %s: %s has revision %d instead of %d, %v", during, m.Name, p.Revision, m.Revision, err)
			}
		}
	}
}

func TestDerive(t *testing.T) {
	w := newWorld(t)
	base := w.take(10)
	w.begin(10)
	w.record(20)
	d := Derivation{Token: "op-1", Now: func() time.Time { return at(10).Add(time.Second) }}
	p, err := w.Resolve(t.Context(), toRevision(15))
	must(t, err)
	made, err := w.Derive(t.Context(), p, d)
	must(t, err)
	if made.Name == base.Name || made.Schema != 2 || base.Schema != 1 || made.Revision != 15 || *made.Derived != (snapshot.Derived{From: base.Name, Token: "op-1", Time: at(15)}) {
		t.Errorf("derived %+v, %+v", made, made.Derived)
	}
	for token, want := range map[string]string{"op-1": made.Name, "op-2": "", "": ""} {
		if got, ok, err := w.Find(t.Context(), token); err != nil || got.Name != want || ok != (want != "") {
			t.Errorf("token %q: found %q, %v; want %q", token, got.Name, err, want)
		}
	}
	if same, err := w.Derive(t.Context(), Point{Base: base, Revision: 10}, d); err != nil || same.Name != base.Name {
		t.Errorf("for the base's own revision: %s, %v", same.Name, err)
	}
}

func TestVerify(t *testing.T) {
	for _, faulty := range []bool{false, true} {
		w := newWorld(t)
		w.take(10)
		w.begin(10)
		w.write(at(11), func(s *Writer) {
			must(t, s.Add(map[bool][]*mvccpb.Event{false: {put(11)}, true: other(11)}[faulty], Arrival{Time: at(11)}))
		})
		next := w.take(15)
		if c, ok := w.index().NextCheck(); ok {
			t.Errorf("a check before the segments reach the snapshot: %v", c)
		}
		w.record(20)
		c, ok := w.index().NextCheck()
		if !ok || c.Against.Name != next.Name {
			t.Fatalf("the check is %v, %v", c, ok)
		}
		x := w.index()
		x.snapshots[len(x.snapshots)-1].UndoOf = "restore"
		if c, ok := x.NextCheck(); ok {
			t.Errorf("a check against a safety snapshot: %v", c)
		}
		if err := w.Verify(t.Context(), c); faulty && !errors.Is(err, ErrBroken) || !faulty && err != nil {
			t.Errorf("faulty %v: %v", faulty, err)
		}
	}
}

func TestWriter(t *testing.T) {
	w := newWorld(t)
	w.take(10)
	w.begin(10)
	var want snapshot.EventSum
	s := w.write(at(5), func(s *Writer) {
		second := put(12)
		second.Kv.Key = []byte("/second")
		must(t, errors.Join(AddEvent(&want, put(12)), AddEvent(&want, second)))
		must(t, s.Add([]*mvccpb.Event{put(11), put(12)}, Arrival{Time: at(20), Partial: true}))
		must(t, s.Add([]*mvccpb.Event{second}, Arrival{Time: at(15)})) // The clock was set back.
		for _, revision := range []int64{12, 14} {
			if err := s.Add([]*mvccpb.Event{put(revision)}, Arrival{Time: at(21)}); !errors.Is(err, ErrBroken) {
				t.Errorf("revision %d after 12: %v", revision, err)
			}
		}
		must(t, s.Add([]*mvccpb.Event{put(13)}, Arrival{Time: at(22), Partial: true}))
	})
	if s.Last != 12 || !s.Until.Equal(at(20)) || bytes.Contains(w.get(s.Name), []byte("/second")) {
		t.Errorf("got %+v", s)
	}
	if resumed, err := w.Resume(t.Context(), s); err != nil || resumed != w.position || resumed.Sum != want {
		t.Errorf("resumed at %+v, %v; want %+v", resumed, err, w.position)
	}
	w.record(30)
	if f, err := w.build(toLatest); err != nil || f.Keys != 30 {
		t.Errorf("after an incomplete revision: %d keys, %v", f.Keys, err)
	}
	if tail, ok := w.index().Newest(w.source); !ok || tail.Last != 30 || tail.Base.Revision != 10 || tail.Segments != 2 {
		t.Errorf("the tail is %+v", tail)
	}
}
