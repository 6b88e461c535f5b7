package tombstone_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/quorate/quorate/guard/rejoin/tombstone"
	"github.com/quorate/quorate/guard/rejoin/witness"
)

func TestDamaged(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dataDir := t.TempDir()
	path := filepath.Join(dataDir, "member", "snap", "db")
	check(os.MkdirAll(filepath.Dir(path), 0o700))
	db, err := bbolt.Open(path, 0o600, nil)
	check(err)
	check(db.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucket([]byte("key"))
		for i := 0; i < 1000 && err == nil; i++ {
			err = bucket.Put(fmt.Appendf(nil, "%04d", i), make([]byte, 100))
		}
		return err
	}))
	if got := tombstone.Damaged(t.Context(), dataDir); got.Answer != witness.Unreadable {
		t.Errorf("a locked database: %+v", got)
	}
	check(db.Close())
	intact, err := os.ReadFile(path)
	check(err)
	page := os.Getpagesize()
	overwritten := func(from, to int) []byte {
		content := bytes.Clone(intact)
		copy(content[from*page:], bytes.Repeat([]byte{0xa5}, (to-from)*page))
		return content
	}
	for name, c := range map[string]struct {
		content []byte
		want    witness.Answer
	}{
		"intact":          {intact, witness.No},
		"empty":           {nil, witness.No},
		"both meta pages": {overwritten(0, 2), witness.Yes},
		"one leaf page":   {overwritten(10, 11), witness.Yes},
		"truncated":       {intact[:8*page], witness.Yes},
	} {
		check(os.WriteFile(path, c.content, 0o600))
		if got := tombstone.Damaged(t.Context(), dataDir); got.Answer != c.want {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}
