package worker

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/snapshot"
)

// leafElementSize is what bolt stores for a record besides its key and its value, in bytes.
const leafElementSize = 16

// shrink copies a snapshot without its history. etcd compares its quota with the size of the file, which no deletion reduces.
func shrink(job snapshot.Job, progress io.Writer) (snapshot.Inspection, error) {
	return edit(job.Out, progress, func(e *editor) (after snapshot.Inspection, _ error) {
		var before snapshot.Inspection
		err := readingKeys(job.Path, func(tx *bolt.Tx, keys *bolt.Bucket) error { return e.copyLive(tx, keys, &before) })
		if err != nil {
			return after, err
		}
		err = e.db.View(func(tx *bolt.Tx) error {
			return describe(tx, tx.Bucket(keyBucket), &after, progress, func(liveKey) error { return nil })
		})
		if err == nil && after.Digest != before.Digest {
			err = fmt.Errorf("%w: the copy has other keys than the snapshot", snapshot.ErrWorker)
		}
		return after, err
	})
}

// copyLive writes what a compaction at the last revision would leave of a database, and describes the original.
func (e *editor) copyLive(tx *bolt.Tx, keys *bolt.Bucket, original *snapshot.Inspection) error {
	live := &sorter{dir: sortDir(tx), memory: sortMemory / 2, compare: bytes.Compare}
	defer live.close()
	if err := describe(tx, keys, original, e.progress, func(k liveKey) error { return live.add(k.revision, nil) }); err != nil {
		return err
	}
	err := tx.ForEach(func(name []byte, b *bolt.Bucket) error {
		put := func(k, v []byte) error {
			if _, err := e.progress.Write(v); err != nil {
				return err
			}
			return e.put(name, k, v)
		}
		err := e.begin(name) // etcd also needs the empty buckets.
		if err != nil {
			return err
		}
		if bytes.Equal(name, keyBucket) {
			err = live.each(func(revision []byte) error { return put(revision, b.Get(revision)) })
		} else {
			err = b.ForEach(put)
		}
		return errors.Join(err, e.commit())
	})
	if err != nil {
		return err
	}
	last := appendRevision(nil, max(original.Revision, 1), 0)
	return errors.Join(e.put(metaBucket, scheduledName, last), e.put(metaBucket, finishedName, last), e.commit())
}

// sizeBesideKeys returns how many bytes the records of all other buckets take.
func sizeBesideKeys(tx *bolt.Tx) (size int64, err error) {
	err = tx.ForEach(func(name []byte, b *bolt.Bucket) error {
		if bytes.Equal(name, keyBucket) {
			return nil
		}
		return b.ForEach(func(k, v []byte) error {
			size += int64(leafElementSize + len(k) + len(v))
			return nil
		})
	})
	return size, err
}
