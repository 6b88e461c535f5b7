package worker

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/quorate/quorate/internal/snapshot"
)

func collect(t *testing.T, w *snapshot.Worker, path string, q snapshot.Query) (all []snapshot.Record, _ error) {
	for r, err := range w.Records(t.Context(), path, q) {
		if err != nil {
			return all, err
		}
		all = append(all, r)
	}
	return all, nil
}

func TestRecords(t *testing.T) {
	path := snapshotOf(t, func(kv mvcc.KV) {
		put(kv, "/b", "1")
		put(kv, "/a\xff", "")
		put(kv, "/b", "22")
		put(kv, "/bb", "3")
		kv.DeleteRange([]byte("/b"), []byte("/c"))
	})
	record := func(key, value string, created, modified, version int64) snapshot.Record {
		return snapshot.Record{Key: []byte(key), Value: append([]byte(nil), value...), Size: int64(len(value)), CreateRevision: created, ModRevision: modified, Version: version}
	}
	a, b1, b2, bb := record("/a\xff", "", 3, 3, 1), record("/b", "1", 2, 2, 1), record("/b", "22", 2, 4, 2), record("/bb", "3", 5, 5, 1)
	bare, digested, digest := b2, b2, sha256.Sum256(b2.Value)
	bare.Value, digested.Value = nil, digest[:]
	for _, tt := range []struct {
		query snapshot.Query
		want  []snapshot.Record
	}{
		{snapshot.Query{}, []snapshot.Record{a}},
		{snapshot.Query{Revision: 1}, nil},
		{snapshot.Query{Revision: 3}, []snapshot.Record{a, b1}},
		{snapshot.Query{Prefix: "/a\xff"}, []snapshot.Record{a}},
		{snapshot.Query{Prefix: "/a\xfe"}, nil},
		{snapshot.Query{Prefix: "/b", Revision: 5}, []snapshot.Record{b2, bb}},
		{snapshot.Query{Key: "/b", Revision: 5, KeysOnly: true}, []snapshot.Record{bare}},
		{snapshot.Query{Key: "/b", Revision: 5, Digests: true}, []snapshot.Record{digested}},
		{snapshot.Query{History: true, Revision: 4}, []snapshot.Record{b1, a, b2}},
		{snapshot.Query{History: true, Key: "/b"}, []snapshot.Record{b1, b2, {Key: []byte("/b"), ModRevision: 6, Deleted: true}}},
	} {
		if got, err := collect(t, &snapshot.Worker{}, path, tt.query); err != nil || !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%+v:\ngot  %+v, %v\nwant %+v", tt.query, got, err, tt.want)
		}
	}
}

func TestRecordsOutsideTheRevisions(t *testing.T) {
	w := &snapshot.Worker{}
	compactedAt := func(revision int64) string {
		return snapshotOf(t, func(kv mvcc.KV) {
			put(kv, "/a", "1")
			put(kv, "/b", "1")
			kv.DeleteRange([]byte("/a"), nil)
			done, err := kv.Compact(traceutil.TODO(), revision)
			must(t, err)
			<-done
		})
	}
	// A reseal schedules a compaction without running it, and leaves a record without a key.
	resealed := filepath.Join(t.TempDir(), "resealed")
	_, err := w.Reseal(t.Context(), compactedAt(2), resealed, 100)
	must(t, err)
	for _, tt := range []struct {
		path     string
		revision int64
		want     string
	}{
		{compactedAt(3), 2, "revision 2 was compacted; the snapshot holds revisions 3 to 4"},
		{compactedAt(3), 3, "2 keys"},
		{compactedAt(3), 5, "revision 5 is later than the snapshot, which holds revisions 3 to 4"},
		{compactedAt(4), 4, "1 keys"},
		{resealed, 4, "revision 4 was compacted; the snapshot holds only revision 104"},
		{resealed, 104, "1 keys"},
		{snapshotOf(t, func(mvcc.KV) {}), 1, "0 keys"},
	} {
		all, err := collect(t, w, tt.path, snapshot.Query{Revision: tt.revision})
		got := fmt.Sprintf("%d keys", len(all))
		if err != nil {
			got = err.Error()
		}
		if got != tt.want || err != nil && !errors.Is(err, snapshot.ErrRevision) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

func TestRecordsWithLargeValues(t *testing.T) {
	value := make([]byte, 17<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	sizes := []int{snapshot.MaxFrame, snapshot.MaxFrame + 1, len(value), 1}
	path := snapshotOf(t, func(kv mvcc.KV) {
		for i, size := range sizes {
			put(kv, fmt.Sprint(i), string(value[:size]))
		}
	})
	got, err := collect(t, &snapshot.Worker{}, path, snapshot.Query{})
	must(t, err)
	for i, size := range sizes {
		if !bytes.Equal(got[i].Value, value[:size]) {
			t.Errorf("a value of %d bytes came back changed, with %d", size, len(got[i].Value))
		}
	}
}

// The scan runs beside the checksum, so it meets damage that no other job sees.
func TestNoRecordComesFromADamagedFile(t *testing.T) {
	path := snapshotOf(t, many(300))
	whole, err := os.ReadFile(path)
	must(t, err)
	r := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		damaged, at := bytes.Clone(whole), r.IntN(len(whole)/4096)*4096+r.IntN(40)
		damaged[at] ^= 0xff
		must(t, os.WriteFile(path, damaged, 0o600))
		if got, err := collect(t, &snapshot.Worker{}, path, snapshot.Query{}); len(got) > 0 || !errors.Is(err, snapshot.ErrChecksum) {
			t.Errorf("with byte %d changed: %d records, %v", at, len(got), err)
		}
	}
}

func TestRecordsAreSortedInSortDir(t *testing.T) {
	const keys = 2 * sortMemory / 10_000
	path := snapshotOf(t, func(kv mvcc.KV) {
		for i := range keys {
			put(kv, fmt.Sprintf("%010000d", keys-i), "v")
		}
	})
	dir := filepath.Join(t.TempDir(), "sort")
	if _, err := collect(t, &snapshot.Worker{SortDir: dir}, path, snapshot.Query{}); !errors.Is(err, snapshot.ErrWorker) {
		t.Errorf("without the directory: %v", err)
	}
	must(t, os.Mkdir(dir, 0o700))
	got, err := collect(t, &snapshot.Worker{SortDir: dir}, path, snapshot.Query{})
	must(t, err)
	if len(got) != keys {
		t.Fatalf("got %d keys, want %d", len(got), keys)
	}
	for i, r := range got {
		if string(r.Key) != fmt.Sprintf("%010000d", i+1) || string(r.Value) != "v" {
			t.Fatalf("record %d is that of revision %d", i, r.ModRevision)
		}
	}
}
