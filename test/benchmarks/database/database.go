// Package database generates large etcd databases for the benchmarks. Writing them directly is much faster than filling an etcd.
package database

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// KeyPrefix is followed by 32 hexadecimal digits in each key of RandomValues.
const KeyPrefix = "/registry/secrets/"

// Source returns a new key and its value with each call. Two sources of one kind return the same sequence.
type Source func() (key string, value []byte)

// RandomValues returns values of one size that cannot be compressed. The names of the keys are in no order.
func RandomValues(size int) Source {
	stream, count := rand.NewChaCha8([32]byte{}), 0
	return func() (string, []byte) {
		name, value := sha256.Sum256(fmt.Append(nil, count)), make([]byte, size)
		count++
		_, _ = stream.Read(value) // It never fails.
		return fmt.Sprintf("%s%x", KeyPrefix, name[:16]), value
	}
}

// Write writes a member's database file of this size, and returns its number of keys. Each key has one revision.
func Write(path string, mib int, next Source) (keys int, _ error) {
	const etcdFillPercent = 0.9
	return write(path, layout{maxBytes: int64(mib) << 20, maxKeys: math.MaxInt, fillPercent: etcdFillPercent}, next)
}

// WriteSnapshot writes a snapshot of about this size, with random values.
func WriteSnapshot(path string, mib, keys int) error {
	const overhead = 220 // of an entry, with the unused end of its page
	if _, err := write(path, layout{maxBytes: math.MaxInt64, maxKeys: keys, fillPercent: 1}, RandomValues(mib<<20/keys-overhead)); err != nil {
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

// layout says at which limit a database ends, and how full its pages are.
type layout struct {
	maxBytes    int64
	maxKeys     int
	fillPercent float64
}

func write(path string, l layout, next Source) (keys int, _ error) {
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true})
	if err != nil {
		return 0, err
	}
	var size int64
	addBatch := func(tx *bolt.Tx) error {
		for _, name := range []string{"key", "meta", "members", "members_removed", "cluster"} {
			if _, err := tx.CreateBucketIfNotExists([]byte(name)); err != nil {
				return err
			}
		}
		bucket := tx.Bucket([]byte("key"))
		bucket.FillPercent = l.fillPercent
		// Pages take more room than their values, so the batches shrink towards the end.
		for room := min(16<<20, (l.maxBytes-size)/2); room > 0 && keys < l.maxKeys; keys++ {
			key, value := next()
			if err := put(bucket, int64(keys+2), key, value); err != nil {
				return err
			}
			room -= int64(len(value))
		}
		return nil
	}
	for err == nil && size < l.maxBytes && keys < l.maxKeys {
		err = errors.Join(db.Update(addBatch), db.View(func(tx *bolt.Tx) error { size = tx.Size(); return nil }))
	}
	return keys, errors.Join(err, db.Close(), os.Truncate(path, size))
}

func put(bucket *bolt.Bucket, revision int64, key string, value []byte) error {
	entry, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte(key), CreateRevision: revision, ModRevision: revision, Version: 1, Value: value})
	if err != nil {
		return err
	}
	return bucket.Put(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...), entry)
}
