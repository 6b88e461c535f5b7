package worker

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/snapshot"
)

// setRecord writes one record into a snapshot.
func setRecord(t *testing.T, path string, bucket, key, value []byte) {
	t.Helper()
	must(t, removeChecksum(path))
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	must(t, err)
	e := &editor{db: db}
	must(t, errors.Join(e.put(bucket, key, value), e.commit(), e.close()))
	_, _, err = seal(path)
	must(t, err)
}

func entriesOf(t *testing.T, entries ...snapshot.Entry) string {
	t.Helper()
	var all bytes.Buffer
	for _, e := range entries {
		must(t, e.Write(&all))
	}
	path := filepath.Join(t.TempDir(), "entries")
	must(t, os.WriteFile(path, all.Bytes(), 0o600))
	return path
}

func putEntry(t *testing.T, revision int64, key string, value []byte, leaseID int64) snapshot.Entry {
	t.Helper()
	data, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte(key), Value: value, CreateRevision: revision, ModRevision: revision, Version: 1, Lease: leaseID})
	must(t, err)
	return snapshot.Entry{Kind: snapshot.EntryPut, Number: revision, Data: data}
}

func TestRebuildKeepsTheLeasesOfLiveKeys(t *testing.T) {
	const kept, revoked, granted, unknown, late, reused, reusedLater, negative = 1, 2, 3, 4, 5, 6, 7, -8
	path := snapshotOf(t, func(kv mvcc.KV) { kv.Put([]byte("kept"), nil, kept) })
	for _, id := range []int64{kept, revoked, reused, reusedLater} {
		value, err := proto.Marshal(&leasepb.Lease{ID: id, TTL: 100, RemainingTTL: 1})
		must(t, err)
		setRecord(t, path, leaseBucket, binary.BigEndian.AppendUint64(nil, uint64(id)), value)
	}
	ttl := func(kind snapshot.EntryKind, id int64, seconds uint64) snapshot.Entry {
		return snapshot.Entry{Kind: kind, Number: id, Data: binary.BigEndian.AppendUint64(nil, seconds)}
	}
	entries := []snapshot.Entry{ttl(snapshot.EntryLease, granted, 200), ttl(snapshot.EntryLease, reused, 300), ttl(snapshot.EntryLease, negative, 600)}
	for _, id := range []int64{granted, unknown, late, reused, reusedLater, negative} {
		entries = append(entries, putEntry(t, 3, fmt.Sprint(id), nil, id))
	}
	const ofAPIServer = 9
	for _, id := range []int64{ofAPIServer, granted, unknown} {
		entries = append(entries, putEntry(t, 3, fmt.Sprint("/registry/masterleases/", id), nil, id))
	}
	entries = append(entries, ttl(snapshot.EntryLaterLease, late, 400), ttl(snapshot.EntryLaterLease, reusedLater, 500))
	_, err := (&snapshot.Worker{}).Rebuild(t.Context(), path, entriesOf(t, entries...), 3)
	must(t, err)
	got := map[int64]int64{}
	must(t, reading(path, func(tx *bolt.Tx) error {
		return tx.Bucket(leaseBucket).ForEach(func(_, v []byte) error {
			var l leasepb.Lease
			err := proto.Unmarshal(v, &l)
			if got[l.ID] = l.TTL; l.RemainingTTL != 0 {
				t.Errorf("lease %d has a checkpoint", l.ID)
			}
			return err
		})
	}))
	if want := map[int64]int64{kept: 100, granted: 200, unknown: 3600, late: 400, reused: 300, reusedLater: 100, negative: 600, ofAPIServer: 60}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRebuildRefuses(t *testing.T) {
	for _, c := range []struct {
		name     string
		replayed []int64
		revision int64
		want     error
	}{
		{"the revision of an unfinished compaction", nil, 5, nil},
		{"below an unfinished compaction", nil, 4, snapshot.ErrRevision},
		{"beyond the snapshot", nil, 10, snapshot.ErrRevision},
		{"a skipped first revision", []int64{11}, 11, snapshot.ErrDiverged},
		{"a skipped revision", []int64{10, 12}, 12, snapshot.ErrDiverged},
		{"a repeated revision", []int64{10, 11, 10}, 11, snapshot.ErrDiverged},
		{"too few changes", []int64{10}, 11, snapshot.ErrDiverged},
	} {
		path, file := snapshotOf(t, small), ""
		setRecord(t, path, metaBucket, scheduledName, appendRevision(nil, 5, 0))
		var entries []snapshot.Entry
		for _, revision := range c.replayed {
			entries = append(entries, putEntry(t, revision, "k", nil, 0))
			file = entriesOf(t, entries...)
		}
		if _, err := (&snapshot.Worker{}).Rebuild(t.Context(), path, file, c.revision); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
	}
}

// One revision spans several transactions of the worker, and one value exceeds a transaction.
func TestRebuildInBatches(t *testing.T) {
	w, path := &snapshot.Worker{}, snapshotOf(t, small)
	before, err := w.Inspect(t.Context(), path)
	must(t, err)
	entries := []snapshot.Entry{putEntry(t, 10, "large", make([]byte, 15<<20), 0)}
	for i := range 3000 {
		entries = append(entries, putEntry(t, 11, fmt.Sprint(i), bytes.Repeat([]byte{byte(i)}, 3000), 0))
	}
	replayed, err := w.Rebuild(t.Context(), path, entriesOf(t, entries...), 11)
	must(t, err)
	if again, err := w.Inspect(t.Context(), path); err != nil || again.Sum != replayed.Sum || again.Keys != before.Keys+3001 {
		t.Errorf("replayed %+v, and inspected %+v, %v", replayed, again, err)
	}
	must(t, reading(path, func(tx *bolt.Tx) error {
		for i, e := range entries[1:] {
			if !bytes.Equal(tx.Bucket(keyBucket).Get(appendRevision(nil, 11, int64(i))), e.Data) {
				return fmt.Errorf("event %d of revision 11 differs", i)
			}
		}
		return nil
	}))
	if rewound, err := w.Rebuild(t.Context(), path, "", before.Revision); err != nil || rewound.Digest != before.Digest {
		t.Errorf("rewound to %+v, %v; want %+v", rewound, err, before)
	}
}

func TestDigestCoversLiveRecordsOnly(t *testing.T) {
	digest := func(first, second string, id lease.LeaseID) string {
		found, err := (&snapshot.Worker{}).Inspect(t.Context(), snapshotOf(t, func(kv mvcc.KV) {
			kv.Put([]byte("k"), []byte(first), lease.NoLease)
			kv.Put([]byte("k"), []byte(second), id)
		}))
		must(t, err)
		return found.Digest
	}
	usual := digest("a", "b", 1)
	if history, value, leased := digest("x", "b", 1), digest("a", "c", 1), digest("a", "b", 2); history != usual || value == usual || leased == usual {
		t.Errorf("the digest is %s; with another history %s, value %s and lease %s", usual, history, value, leased)
	}
}
