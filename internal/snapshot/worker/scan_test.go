package worker

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/snapshot"
)

// scattered returns a database whose pages are in another order than its keys, and in three levels.
func scattered(t *testing.T) (path string, entries int) {
	path = t.TempDir() + "/db"
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	must(t, err)
	for range 20 {
		must(t, db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists(keyBucket)
			for i := 0; i < 100 && err == nil; i++ {
				entries++
				err = b.Put([]byte(rand.Text()[:revisionSize]), make([]byte, 1000+i*i))
			}
			return err
		}))
	}
	must(t, db.Close())
	return path, entries
}

// A file that is larger than the page cache can only be read fast from its start to its end.
func TestScanReadsTheFileOnceAndInOrder(t *testing.T) {
	path, entries := scattered(t)
	content, err := os.ReadFile(path)
	must(t, err)
	var read bytes.Buffer
	seen, position := map[string]bool{}, 0
	must(t, readingKeys(path, func(_ *bolt.Tx, b *bolt.Bucket) error {
		return scan(b, 1000, &read, func(k, _ []byte) error {
			at := bytes.Index(content[position:read.Len()], k)
			if at < 0 {
				t.Fatalf("key %s is before the previous one in the file, or has not been read ahead", k)
			}
			seen[string(k)], position = true, position+at
			return nil
		})
	}))
	if len(seen) != entries || read.Len() > len(content) {
		t.Errorf("saw %d of %d entries, and read %d of %d bytes", len(seen), entries, read.Len(), len(content))
	}
}

func TestScanRefusesABrokenTree(t *testing.T) {
	path, _ := scattered(t)
	content, err := os.ReadFile(path)
	must(t, err)
	var root int
	must(t, readingKeys(path, func(_ *bolt.Tx, b *bolt.Bucket) error { root = int(b.Root()); return nil }))
	child := func(page []byte, i int) []byte { return page[pageHeaderSize+i*branchElementSize+8:][:8] }
	for name, harm := range map[string]func(page []byte){
		"a cycle":              func(page []byte) { copy(child(page, 0), page) },
		"one child twice":      func(page []byte) { copy(child(page, 0), child(page, 1)) },
		"a child beyond EOF":   func(page []byte) { binary.NativeEndian.PutUint64(child(page, 1), 1<<60) },
		"too many children":    func(page []byte) { binary.NativeEndian.PutUint16(page[10:], 60000) },
		"an endless overflow":  func(page []byte) { binary.NativeEndian.PutUint32(page[12:], 1<<31) },
		"a key beyond the end": func(page []byte) { binary.NativeEndian.PutUint32(page[pageHeaderSize:], 1<<31) },
	} {
		broken := bytes.Clone(content)
		harm(broken[root*os.Getpagesize():])
		must(t, os.WriteFile(path, broken, 0o600))
		err := readingKeys(path, func(_ *bolt.Tx, b *bolt.Bucket) error {
			return scan(b, sortMemory, io.Discard, func(_, _ []byte) error { return nil })
		})
		if !errors.Is(err, snapshot.ErrDamaged) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
