package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/snapshot"
)

// Compact carries out the compaction that Restore has scheduled. Otherwise etcd indexes the history at its first start,
// and then reads all keys a second time in order to delete it. Each transaction writes about piece bytes, and
// committed is called with the time that it took. After an error, the database must not be used.
func Compact(ctx context.Context, path string, piece int64, committed func(took time.Duration)) error {
	db, err := open(path)
	if err != nil {
		return err
	}
	db.NoFreelistSync = true // The list can be long, so only the last transaction saves it.
	c := &compaction{piece: piece, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, superseded: map[[2]uint64]struct{}{}}
	for err == nil && !c.done {
		var obsolete [][]byte
		err = db.View(func(tx *bolt.Tx) (err error) {
			obsolete, err = c.next(tx)
			return err
		})
		if err == nil && len(obsolete) > 0 {
			began := time.Now()
			err = db.Update(func(tx *bolt.Tx) error { return deleteRevisions(tx, obsolete) })
			committed(time.Since(began))
		}
		err = errors.Join(err, context.Cause(ctx))
	}
	db.NoFreelistSync = false
	if err == nil {
		err = db.Update(func(tx *bolt.Tx) error {
			meta := tx.Bucket(metaBucket)
			return meta.Put(finishedName, bytes.Clone(meta.Get(scheduledName)))
		})
	}
	return errors.Join(err, db.Close())
}

// maxScan is how many revisions are read between two checks of the context.
const maxScan = 100_000

// compaction goes from the last revision to the first, so the first one that it sees of each key is the current one.
type compaction struct {
	piece int64
	// from is the earliest revision that has been read.
	from []byte
	done bool
	// superseded has 128-bit hashes of the keys whose earlier revisions are obsolete. A key that was written
	// only once takes no memory.
	superseded map[[2]uint64]struct{}
	seeds      [2]maphash.Seed
}

// next returns more of the obsolete revisions.
func (c *compaction) next(tx *bolt.Tx) (obsolete [][]byte, _ error) {
	cursor := tx.Bucket(keyBucket).Cursor()
	k, v := cursor.Last()
	if c.from != nil {
		cursor.Seek(c.from) // If it was deleted, this finds a later revision. The last one always stays.
		k, v = cursor.Prev()
	}
	// A deletion rewrites the records that share its page, unless the previous deletion has done so.
	var dirty, sinceDeletion int64
	pageSize := int64(tx.DB().Info().PageSize)
	for scanned := 0; k != nil && scanned < maxScan && dirty < c.piece; scanned++ {
		if c.from != nil && bytes.Compare(k, c.from) >= 0 {
			return nil, fmt.Errorf("%w: bucket %q is out of order", snapshot.ErrDamaged, keyBucket)
		}
		change, err := changeOf(k, v)
		if err != nil {
			return nil, err
		}
		sinceDeletion += int64(len(k) + len(v))
		if c.isObsolete(change) {
			obsolete = append(obsolete, bytes.Clone(k))
			dirty, sinceDeletion = dirty+min(sinceDeletion, pageSize+4*int64(len(v))), 0
		}
		c.from = append(c.from[:0], k...)
		k, v = cursor.Prev()
	}
	c.done = k == nil
	return obsolete, nil
}

func (c *compaction) isObsolete(change change) bool {
	key := [2]uint64{maphash.Bytes(c.seeds[0], change.name), maphash.Bytes(c.seeds[1], change.name)}
	_, superseded := c.superseded[key]
	if !superseded && (change.deletes || change.version != 1) { // Only a deletion can come before version 1.
		c.superseded[key] = struct{}{}
	}
	return superseded || change.deletes
}

func deleteRevisions(tx *bolt.Tx, revisions [][]byte) error {
	keys := tx.Bucket(keyBucket)
	for _, revision := range revisions {
		if err := keys.Delete(revision); err != nil {
			return err
		}
	}
	return nil
}
