package changes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

// inParts stores a snapshot of revision 9 as one of revision 4 and two segments.
func (w *world) inParts() Parts {
	w.t.Helper()
	w.begin(2)
	r := Parts{Time: at(10), UndoOf: "restore", Revision: 9, Base: w.take(4), Leases: map[int64]int64{7: 300}}
	for _, s := range w.record(3, 6, 9)[1:] {
		r.Segments = append(r.Segments, Part{s.Name, s.Size})
	}
	r, err := w.WriteParts(w.t.Context(), r)
	must(w.t, err)
	return r
}

// opens checks that a reader who knows only the store and the key gets all writes.
func (w *world) opens(r Parts, isMerged bool) {
	w.t.Helper()
	a := Archive{Store: w.Store, Key: w.Key, Worker: w.Worker, Scratch: w.Scratch}
	p, err := a.Named(w.t.Context(), r.Name)
	must(w.t, err)
	path, erase, err := a.Open(w.t.Context(), p)
	must(w.t, err)
	found, err := w.Worker.Inspect(w.t.Context(), path)
	must(w.t, errors.Join(err, erase()))
	if m := p.Meta(); found.Revision != 9 || found.Keys != 8 || m.InParts == isMerged || m.Name != r.Name || m.UndoOf != "restore" || !m.Fresh() || m.Verified == nil {
		w.t.Errorf("got %+v for %+v", found, m)
	}
}

func atNoon() time.Time { return at(720) }

// removeParts deletes all that a merge has made unnecessary.
func (w *world) removeParts(r Parts) {
	for _, s := range r.Segments {
		w.remove(s.Name)
	}
	w.remove(snapshot.MetaName(r.Base.Name))
	w.remove(r.Base.Name)
	must(w.t, w.DeleteRecord(w.t.Context(), r))
}

func TestPartsOpenBeforeAndAfterTheMerge(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	r := w.inParts()
	w.opens(r, false)
	early, err := w.Named(ctx, r.Name)
	must(t, err)
	m, err := w.Merge(ctx, r, atNoon)
	if err != nil || m.Schema != snapshot.MetaSchema || m.Derived != nil || m.Keys != 8 || !m.Time.Equal(at(10)) {
		t.Fatalf("got %+v and %v", m, err)
	}
	w.removeParts(r)
	w.opens(r, true)
	f, err := w.Build(ctx, early)
	if err != nil || f.Sum != m.PlainSum {
		t.Fatalf("a reader that began before the merge got %+v and %v", f, err)
	}
	must(t, f.Erase())
	if again, err := w.Merge(ctx, r, atNoon); err != nil || again.Sum != m.Sum {
		t.Errorf("a second merge gave %+v and %v", again, err)
	}
	var left []string
	for object, err := range w.Store.List(ctx, "") {
		must(t, err)
		left = append(left, object.Name)
	}
	if len(left) != 3 { // The first segment is no part.
		t.Errorf("left %q", left)
	}
}

// interrupted calls a function before the nth upload takes effect, after its content was read.
type interrupted struct {
	store.Store
	n    *int
	then func() error
}

func (s interrupted) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	data, err := io.ReadAll(r)
	if *s.n--; err == nil && *s.n == 0 {
		err = s.then()
	}
	if err != nil {
		return store.Info{}, err
	}
	return s.Store.Put(ctx, name, strings.NewReader(string(data)))
}

// PutIfAbsent ignores the condition, as some servers do.
func (s interrupted) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return s.Put(ctx, name, r)
}

func TestMergeIsInterrupted(t *testing.T) {
	for _, other := range []string{"dies", "is overtaken", "is overwritten"} {
		for upload := 1; upload <= 2; upload++ {
			t.Run(fmt.Sprint(other, " at upload ", upload), func(t *testing.T) {
				w, ctx := newWorld(t), t.Context()
				r, slow := w.inParts(), w.Archive
				slow.Store = interrupted{w.Store, new(upload), func() error {
					switch other {
					case "dies":
						return store.ErrUnreachable
					case "is overwritten":
						w.put(r.Name, []byte("the upload of a process that then died"))
						return nil
					}
					_, err := w.merge(ctx, r, atNoon) // As another process would.
					w.removeParts(r)
					return err
				}}
				m, err := slow.Merge(ctx, r, atNoon)
				if other == "dies" && err != nil {
					w.opens(r, false)
					m, err = w.Merge(ctx, r, atNoon)
				}
				if must(t, err); snapshot.SumOf(w.get(r.Name)) != m.Sum {
					t.Error("the metadata describes another object")
				}
				w.opens(r, true)
			})
		}
	}
}

func TestNameOfPartsIsTaken(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	r := w.inParts()
	if next, err := w.WriteParts(ctx, r); err != nil || !next.Time.Equal(r.Time.Add(time.Second)) {
		t.Errorf("got %s and %v", next.Name, err)
	}
	if m := w.take(10); m.Name != snapshot.SnapshotName(r.Time.Add(2*time.Second)) {
		t.Errorf("another snapshot of that second is named %s", m.Name)
	}
	w.describe(10)
	if _, err := w.Merge(ctx, r, atNoon); !errors.Is(err, store.ErrExists) || string(w.get(r.Name)) != "x" {
		t.Errorf("the merge over another snapshot: %v", err)
	}
}

func TestDamagedPartsAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(*world, Parts)
		want   error
	}{
		"a missing segment": {func(w *world, r Parts) { w.remove(r.Segments[1].Name) }, ErrBroken},
		"a missing base":    {func(w *world, r Parts) { w.remove(r.Base.Name) }, store.ErrNotFound},
		"a missing record":  {func(w *world, r Parts) { must(w.t, w.DeleteRecord(w.t.Context(), r)) }, store.ErrNotFound},
		"another key":       {func(w *world, _ Parts) { w.Key = sample.Key("b") }, snapshot.ErrUnproved},
		"an edited record": {func(w *world, r Parts) {
			name := snapshot.PartsName(r.Name)
			w.put(name, []byte(strings.Replace(string(w.get(name)), `"revision":9`, `"revision":8`, 1)))
		}, snapshot.ErrUnproved},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			r := w.inParts()
			c.damage(w, r)
			p, err := w.Named(t.Context(), r.Name)
			if err == nil {
				_, _, err = w.Open(t.Context(), p)
			}
			if !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

func TestRetentionKeepsParts(t *testing.T) {
	w := newWorld(t)
	w.inParts()
	w.record(12)
	w.describe(20)
	all, err := w.ListParts(t.Context())
	must(t, err)
	kept := w.index().Retain(at(30))
	if len(all) != 1 {
		t.Fatalf("got %+v and %+v", all, kept)
	}
	kept.Keep(all...)
	if len(w.expire(kept)) != 1 || !kept.Needed[all[0].Base.Name] {
		t.Errorf("got %+v", kept)
	}
	if expired := w.expire(w.index().Retain(at(30))); len(expired) != 3 {
		t.Errorf("without the record, %v expired", expired)
	}
	w.Owner.Cluster = "other"
	if all, err := w.ListParts(t.Context()); err != nil || len(all) != 0 {
		t.Errorf("another owner has %+v and %v", all, err)
	}
}

func TestTargetsStartFromParts(t *testing.T) {
	w := newWorld(t)
	w.inParts()
	w.record(12)
	for revision, target := range map[int64]v1alpha1.RestoreTarget{7: from(10, toRevision(7)), 9: from(10, toRevision(9)), 12: from(10, toLatest)} {
		if f, err := w.build(target); err != nil || f.Revision != revision || f.Keys != revision-1 {
			t.Errorf("revision %d: got %+v and %v", revision, f, err)
		}
	}
}

func TestMergesInOneProcessUploadOnceForAllRecipients(t *testing.T) {
	w := newWorld(t)
	escrow, err := age.GenerateX25519Identity()
	must(t, err)
	bare := w.Archive
	w.Key, err = w.Key.WithRecipients("recipients", escrow.Recipient().String())
	must(t, err)
	r, uploads := w.inParts(), 0
	bare.Store = interrupted{w.Store, &uploads, nil}
	must(t, errors.Join(parallel.Map([]int{1, 2}, func(int) error { _, err := bare.Merge(t.Context(), r, atNoon); return err })...))
	if _, err := age.Decrypt(bytes.NewReader(w.get(r.Name)), escrow); err != nil || uploads != -2 {
		t.Errorf("got %v after %d uploads", err, -uploads)
	}
}

func TestRecordOfANewerVersion(t *testing.T) {
	w := newWorld(t)
	r := w.inParts()
	signature, err := w.Key.Signature([]byte(`{"schema":2}`), snapshot.PartsKind, r.Name)
	must(t, err)
	w.put(snapshot.PartsName(r.Name), fmt.Appendf(nil, `{"schema":2,"signature":%q}`, signature))
	if _, err := w.ListParts(t.Context()); !errors.Is(err, snapshot.ErrNewerMeta) {
		t.Errorf("retention would delete its parts: %v", err)
	}
	if got := w.resolve(toLatest); got != "r9=4+2" {
		t.Errorf("got %s", got)
	}
}

func TestLatestRefusesAFirstPartWhoseDataWasReplaced(t *testing.T) {
	p := Point{Base: snapshot.Meta{Name: "part", Revision: 100}, Revision: 100}
	p.Base.MarkFirstPart("rewind")
	for current, isRefused := range map[int64]bool{0: false, 1: false, 100 + snapshot.RevisionBump: true} {
		if err := p.CheckUndo(v1alpha1.RestoreTarget{Latest: true}, current); errors.Is(err, ErrTarget) != isRefused {
			t.Errorf("with the cluster at revision %d: got %v", current, err)
		}
		if err := p.CheckUndo(v1alpha1.RestoreTarget{Latest: true, BaseSnapshot: "part"}, current); err != nil {
			t.Errorf("with the cluster at revision %d, the named part is refused: %v", current, err)
		}
	}
}
