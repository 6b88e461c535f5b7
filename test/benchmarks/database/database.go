// Package database generates large snapshots for the benchmarks.
package database

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// KeyPrefix is followed by 32 hexadecimal digits in each key.
const KeyPrefix = "/registry/secrets/"

// WriteSnapshot writes a snapshot of about this size directly, which is much faster than filling an etcd.
// The names of the keys are in no order, and the values cannot be compressed.
func WriteSnapshot(path string, mib, keys int) error {
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, NoFreelistSync: true})
	if err != nil {
		return err
	}
	const overhead = 220 // of an entry, with the unused end of its page
	value := make([]byte, mib<<20/keys-overhead)
	batch := max(1, 32<<20/len(value))
	for first := 0; first < keys && err == nil; first += batch {
		err = db.Update(func(tx *bolt.Tx) error {
			for _, name := range []string{"key", "meta", "members", "members_removed", "cluster"} {
				if _, err := tx.CreateBucketIfNotExists([]byte(name)); err != nil {
					return err
				}
			}
			return putKeys(tx.Bucket([]byte("key")), first, min(keys, first+batch), value)
		})
	}
	var size int64
	if err := errors.Join(err, db.View(func(tx *bolt.Tx) error { size = tx.Size(); return nil }), db.Close(), os.Truncate(path, size)); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	sum := sha256.New()
	if _, err = io.Copy(sum, file); err == nil {
		_, err = file.Write(sum.Sum(nil))
	}
	return errors.Join(err, file.Close())
}

func putKeys(b *bolt.Bucket, from, to int, value []byte) error {
	b.FillPercent = 1
	for i := from; i < to; i++ {
		_, _ = rand.Read(value) // It never fails.
		revision, name := int64(i+2), sha256.Sum256(fmt.Append(nil, i))
		entry, err := proto.Marshal(&mvccpb.KeyValue{Key: fmt.Appendf(nil, "%s%x", KeyPrefix, name[:16]), CreateRevision: revision, ModRevision: revision, Version: 1, Value: value})
		if err != nil {
			return err
		}
		if err := b.Put(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...), entry); err != nil {
			return err
		}
	}
	return nil
}
