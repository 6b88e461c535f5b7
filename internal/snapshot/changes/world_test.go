package changes

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/internal/testing/workertest"
)

func TestMain(m *testing.M) { workertest.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var epoch = time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)

// at returns the time of a minute. In these tests, revision n arrives at minute n.
func at(minute int64) time.Time { return epoch.Add(time.Duration(minute) * time.Minute) }

func minuteOf(t time.Time) int64 { return int64(t.Sub(epoch) / time.Minute) }

func toTime(minute int64) v1alpha1.RestoreTarget {
	return v1alpha1.RestoreTarget{Time: &metav1.Time{Time: at(minute)}}
}

func toRevision(revision int64) v1alpha1.RestoreTarget {
	return v1alpha1.RestoreTarget{Revision: revision}
}

var toLatest = v1alpha1.RestoreTarget{Latest: true}

func from(minute int64, t v1alpha1.RestoreTarget) v1alpha1.RestoreTarget {
	t.BaseSnapshot = v1alpha1.SnapshotName(snapshot.SnapshotName(at(minute)))
	return t
}

func keyAt(revision int64) string { return fmt.Sprint("/k/", revision) }

// put returns the event that gives the record that sample.Of has at a revision.
func put(revision int64) *mvccpb.Event {
	return &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(keyAt(revision)), Value: []byte("x"), CreateRevision: revision, ModRevision: revision, Version: 1}}
}

// world is a store in a folder, and a recording into it.
type world struct {
	Archive
	t        *testing.T
	dir      string
	source   Source
	position Position
	// compresses applies to new snapshots and segments.
	compresses bool
}

func newWorld(t *testing.T) *world {
	dir := t.TempDir()
	s, err := store.NewFolder(dir)
	must(t, err)
	return &world{t: t, dir: dir, source: Source{"uid", "c1"}, Archive: Archive{
		Store: s, Key: sample.Key("a"), Owner: Owner{Namespace: "shop", Cluster: "orders"}, Known: snapshot.Known{Signed: true}, Worker: &snapshot.Worker{}, Scratch: t.TempDir(),
	}}
}

// begin starts a chain at a revision.
func (w *world) begin(revision int64) { w.position = Position{Revision: revision, Time: at(revision)} }

// write uploads a segment that ends at a time.
func (w *world) write(current time.Time, fill func(*Writer)) Segment {
	w.t.Helper()
	var object bytes.Buffer
	writer, err := newWriter(&object, w.Key, w.Owner, w.source, w.position, w.compresses)
	must(w.t, err)
	fill(writer)
	s, next, err := writer.Close(current)
	must(w.t, err)
	must(w.t, Upload(w.t.Context(), w.Store, s, &object))
	w.position = next
	return s
}

// record uploads a segment up to each of these revisions.
func (w *world) record(lasts ...int64) (all []Segment) {
	w.t.Helper()
	for _, last := range lasts {
		all = append(all, w.write(at(last), func(s *Writer) {
			for r := s.Revision() + 1; r <= last; r++ {
				must(w.t, s.Add([]*mvccpb.Event{put(r)}, Arrival{Time: at(r)}))
			}
		}))
	}
	return all
}

// catchUp uploads the revisions up to last, which all arrive late, at a minute.
func (w *world) catchUp(last, minute int64, current time.Time) {
	w.write(current, func(s *Writer) {
		for r := s.Revision() + 1; r <= last; r++ {
			must(w.t, s.Add([]*mvccpb.Event{put(r)}, Arrival{Time: at(minute), CatchUp: true}))
		}
	})
}

func (w *world) meta(minute int64) snapshot.Meta {
	return snapshot.Meta{
		Name: snapshot.SnapshotName(at(minute)), Time: at(minute), Namespace: w.Owner.Namespace, Cluster: w.Owner.Cluster,
		TalosClusterID: w.Owner.TalosClusterID, EtcdUID: w.source.EtcdUID, EtcdClusterID: w.source.EtcdClusterID,
		Quorum: &snapshot.Quorum{Answered: true}, Compressed: w.compresses,
	}
}

// describe stores the metadata of a snapshot without history, whose revision is its minute, and no database.
func (w *world) describe(minute int64, edits ...func(*snapshot.Meta)) {
	w.t.Helper()
	m := w.meta(minute)
	m.Revision, m.OldestRevision, m.Size, m.PlainSize, m.Sum, m.PlainSum = minute, minute, 1, 1, "s", "s"
	m.Verified = &snapshot.Verified{At: m.Time}
	for _, edit := range edits {
		edit(&m)
	}
	data, err := m.Sign(w.Key)
	must(w.t, err)
	w.put(m.Name, []byte("x"))
	w.put(snapshot.MetaName(m.Name), data)
}

// take stores a real snapshot of a revision.
func (w *world) take(revision int64) snapshot.Meta {
	w.t.Helper()
	m, err := w.store(revision)
	must(w.t, err)
	return m
}

func (w *world) store(revision int64) (snapshot.Meta, error) {
	var keys []string
	for r := int64(2); r <= revision; r++ {
		keys = append(keys, keyAt(r))
	}
	path := filepath.Join(w.t.TempDir(), "snapshot")
	must(w.t, os.WriteFile(path, sample.Of(w.t, keys...), 0o600))
	return stored.Taking{Store: w.Store, Key: w.Key, Inspector: w.Worker, Now: func() time.Time { return at(revision) }}.StoreFile(w.t.Context(), w.meta(revision), path)
}

func (w *world) put(name string, data []byte) {
	w.t.Helper()
	_, err := w.Store.Put(w.t.Context(), name, bytes.NewReader(data))
	must(w.t, err)
}

func (w *world) get(name string) []byte {
	w.t.Helper()
	data, _, err := store.ReadSmall(w.t.Context(), w.Store, name)
	must(w.t, err)
	return data
}

func (w *world) remove(name string) { must(w.t, w.Store.Delete(w.t.Context(), name)) }

func (w *world) index() *Index {
	w.t.Helper()
	var index *Index
	must(w.t, w.UseIndex(w.t.Context(), func(x *Index) error {
		index = x
		return nil
	}))
	return index
}

// ranges describes the ranges as minutes and revisions.
func (w *world) ranges() string {
	var all []string
	for _, r := range w.index().Ranges() {
		all = append(all, fmt.Sprintf("%d-%d r%d-%d", minuteOf(r.From), minuteOf(r.To), r.FromRevision, r.ToRevision))
	}
	return strings.Join(all, ", ")
}

// resolve describes a target's point as its revision, its base's minute and the number of segments, or returns the error's text.
func (w *world) resolve(target v1alpha1.RestoreTarget) string {
	p, err := w.Resolve(w.t.Context(), target)
	if err = cmp.Or(err, p.CheckUndo(target, 0)); err != nil {
		return err.Error()
	}
	return fmt.Sprintf("r%d=%d+%d", p.Revision, minuteOf(p.Base.Time), len(p.Segments))
}

func (w *world) build(target v1alpha1.RestoreTarget) (File, error) {
	p, err := w.Resolve(w.t.Context(), target)
	if err != nil {
		return File{}, err
	}
	f, err := w.Build(w.t.Context(), p)
	if err == nil {
		w.t.Cleanup(func() { must(w.t, f.Erase()) })
	}
	return f, err
}
