package worker

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/testing/sample"
)

// This fails if a new version of etcdutl writes records that Restore does not carry over.
func TestRestoreEqualsEtcdutl(t *testing.T) {
	path, ours, theirs := filepath.Join(t.TempDir(), "snapshot"), t.TempDir(), t.TempDir()
	f := Founder{Name: "main-0", PeerURL: "http://127.0.0.1:2380", Token: "token"}
	if err := errors.Join(os.WriteFile(path, sample.Plain(t), 0o600), f.runEtcdutl(path, theirs, 1000)); err != nil {
		t.Fatal(err)
	}
	before, _ := os.Stat(path)
	if _, err := f.Restore(path, ours, 0, 1000); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(recordsOf(t, theirs), recordsOf(t, ours)); diff != "" {
		t.Errorf("the databases differ (-etcdutl +Restore):\n%s", diff)
	}
	if after, err := os.Stat(datadir.ToBackendFileName(ours)); err != nil || !os.SameFile(before, after) {
		t.Errorf("the database was not restored in place: %v", err)
	}
}

func recordsOf(t *testing.T, dataDir string) (records []string) {
	t.Helper()
	err := reading(datadir.ToBackendFileName(dataDir), func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			return b.ForEach(func(k, v []byte) error { records = append(records, fmt.Sprintf("%s %q %q", name, k, v)); return nil })
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	return records
}
