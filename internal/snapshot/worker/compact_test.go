package worker

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/testing/sample"
)

func TestCompactEqualsEtcd(t *testing.T) {
	for seed := range uint64(6) {
		r := rand.New(rand.NewPCG(seed, 0))
		plain := sample.After(t, func(kv mvcc.KV) {
			key := func() []byte { return fmt.Appendf(nil, "key-%03d", r.IntN(10<<seed)) }
			for range 500 {
				txn := kv.Write(traceutil.TODO())
				if r.IntN(5) == 0 {
					from := key()
					txn.DeleteRange(from, append(from[:6:6], '9'))
				} else {
					txn.Put(key(), make([]byte, r.IntN(3000)), lease.NoLease)
				}
				txn.End()
			}
		})
		ours, theirs := restoreTwice(t, plain), restoreTwice(t, plain)
		commits := 0
		if err := Compact(t.Context(), datadir.ToBackendFileName(ours), 32<<10, func(time.Duration) { commits++ }); err != nil || commits < 5 {
			t.Fatalf("seed %d: %d commits: %v", seed, commits, err)
		}
		resumeCompaction(t, datadir.ToBackendFileName(theirs))
		if diff := cmp.Diff(recordsOf(t, theirs), recordsOf(t, ours)); diff != "" {
			t.Errorf("seed %d: the databases differ (-etcd +Compact):\n%.2000s", seed, diff)
		}
		err := reading(datadir.ToBackendFileName(ours), func(tx *bolt.Tx) (err error) {
			for failure := range tx.Check() { // It compares the saved list of free pages with the pages in use.
				err = errors.Join(err, failure)
			}
			return err
		})
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// restoreTwice returns a data directory whose database also has the mark of an earlier restore.
func restoreTwice(t *testing.T, plain []byte) string {
	path, first, second := filepath.Join(t.TempDir(), "snapshot"), t.TempDir(), t.TempDir()
	f := Founder{Name: "main-0", PeerURL: "http://127.0.0.1:2380"}
	written := os.WriteFile(path, plain, 0o600)
	_, once := f.Restore(path, first, 0, 1000)
	_, twice := f.Restore(datadir.ToBackendFileName(first), second, 0, 1000)
	if err := errors.Join(written, once, twice); err != nil {
		t.Fatal(err)
	}
	return second
}

func resumeCompaction(t *testing.T, path string) {
	db := backend.NewDefaultBackend(zap.NewNop(), path, backend.WithMmapSize(0))
	kv := mvcc.NewStore(zap.NewNop(), db, &lease.FakeLessor{}, mvcc.StoreConfig{})
	queued, _ := kv.Compact(traceutil.TODO(), kv.Rev()) // It is refused, and its channel closes after the resumed one.
	<-queued
	if err := errors.Join(kv.Close(), db.Close()); err != nil {
		t.Fatal(err)
	}
}
