package worker

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/snapshot"
)

const (
	// batchSize is what one transaction may hold in memory, in bytes, and entryCost what bolt needs for each of its entries.
	batchSize = 4 << 20
	entryCost = 128
)

// rebuild moves a snapshot to another revision, in place. It reports the leases with unknown lifetimes to out.
func rebuild(job snapshot.Job, out, progress io.Writer) (found snapshot.Inspection, err error) {
	if err := removeChecksum(job.Path); err != nil {
		return found, fmt.Errorf("%w: %w", snapshot.ErrWorker, err)
	}
	return edit(job.Path, progress, func(e *editor) (snapshot.Inspection, error) { return e.rebuild(job, out) })
}

// edit changes a database, makes a snapshot of it, and adds the size and the checksum to what change returns.
func edit(path string, progress io.Writer, change func(*editor) (snapshot.Inspection, error)) (found snapshot.Inspection, err error) {
	// The options are etcd's, except that nothing is synced: seal does that once.
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: lockTimeout, NoSync: true, NoGrowSync: true, NoFreelistSync: true, FreelistType: bolt.FreelistMapType})
	if err != nil {
		return found, fmt.Errorf("%w: open the database: %w", blamed(err), err)
	}
	e := &editor{db: db, progress: progress}
	var length int64
	found, err = change(e)
	if err == nil {
		err = db.View(func(tx *bolt.Tx) error { length = tx.Size(); return nil })
	}
	if err = errors.Join(err, e.close()); err != nil {
		return found, err
	}
	if err = os.Truncate(path, length); err == nil {
		found.Size, found.Sum, err = seal(path)
	}
	if err != nil {
		return found, fmt.Errorf("%w: write the checksum: %w", snapshot.ErrWorker, err)
	}
	return found, nil
}

// editor changes a database in transactions of a bounded size.
type editor struct {
	db       *bolt.DB
	progress io.Writer
	tx       *bolt.Tx
	bucket   *bolt.Bucket
	// arena holds the values of the transaction, which bolt does not copy.
	arena   []byte
	pending int
}

// rebuild returns what is in the result.
func (e *editor) rebuild(job snapshot.Job, out io.Writer) (found snapshot.Inspection, err error) {
	var held snapshot.Revisions
	var known leases
	defer known.close()
	err = e.db.View(func(tx *bolt.Tx) (err error) {
		keys := tx.Bucket(keyBucket)
		if keys == nil {
			return fmt.Errorf("%w: not an etcd database", snapshot.ErrDamaged)
		}
		held, err = revisions(tx, keys)
		return cmp.Or(err, known.open(tx))
	})
	switch {
	case err != nil:
	case job.Entries != "":
		err = e.replay(job.Entries, held, &known)
	case !held.Has(job.Revision):
		err = &snapshot.RevisionError{Revision: job.Revision, Held: held}
	default:
		err = e.rewind(job.Revision)
	}
	if err != nil {
		return found, err
	}
	err = e.db.View(func(tx *bolt.Tx) error {
		return describe(tx, tx.Bucket(keyBucket), &found, e.progress, func(k liveKey) error {
			found.LiveSize += leafElementSize + revisionSize + k.size
			return known.need(k)
		})
	})
	if err != nil {
		return found, err
	}
	if max(found.Revision, 1) != job.Revision {
		return found, fmt.Errorf("%w: the result ends at revision %d", snapshot.ErrDiverged, found.Revision)
	}
	if err := known.write(e, &found, out); err != nil {
		return found, err
	}
	err = e.db.View(func(tx *bolt.Tx) error {
		size, err := sizeBesideKeys(tx)
		found.LiveSize += size
		return err
	})
	return found, err
}

// replay appends every event, because etcd counts a key's records to find its version.
func (e *editor) replay(path string, held snapshot.Revisions, known *leases) error {
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("%w: %w", snapshot.ErrWorker, err)
	}
	defer func() { _ = file.Close() }() // It is only read.
	var main, sub int64
	key := make([]byte, 0, tombstoneSize)
	for entry, err := range snapshot.Entries(io.TeeReader(file, e.progress), sizeOf(path)) {
		if err != nil {
			return err
		}
		if !entry.IsEvent() {
			if err := known.record(entry); err != nil {
				return err
			}
			continue
		}
		if entry.Number < max(main, held.Last) || entry.Number > max(main, held.Last)+1 {
			return fmt.Errorf("%w: revision %d follows revision %d", snapshot.ErrDiverged, entry.Number, max(main, held.Last))
		}
		if sub++; entry.Number != main {
			main, sub = entry.Number, 0
		}
		if key = appendRevision(key[:0], main, sub); entry.Kind == snapshot.EntryDelete {
			key = append(key, 't')
		}
		if main > held.Last {
			err = e.put(keyBucket, key, entry.Data)
		} else if main > held.First { // Compaction removes records of its own revision too.
			err = e.compare(key, entry.Data, main)
		}
		if err != nil {
			return err
		}
	}
	return e.commit()
}

func appendRevision(to []byte, main, sub int64) []byte {
	return binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(to, uint64(main)), '_'), uint64(sub))
}

func (e *editor) compare(key, value []byte, revision int64) error {
	if err := e.begin(keyBucket); err != nil {
		return err
	}
	if !bytes.Equal(e.bucket.Get(key), value) {
		return fmt.Errorf("%w: they differ at revision %d", snapshot.ErrDiverged, revision)
	}
	return nil
}

// rewind removes the records after a revision.
func (e *editor) rewind(revision int64) error {
	for from := appendRevision(nil, revision+1, 0); ; {
		if err := e.begin(keyBucket); err != nil {
			return err
		}
		var later [][]byte
		c := e.bucket.Cursor()
		for k, v := c.Seek(from); k != nil && e.pending < batchSize; k, v = c.Next() {
			later, e.pending = append(later, k), e.pending+entryCost+len(v)
			if _, err := e.progress.Write(v); err != nil {
				return err
			}
		}
		for _, k := range later {
			if err := e.bucket.Delete(k); err != nil {
				return editError(err)
			}
		}
		if err := e.commit(); err != nil || len(later) == 0 {
			return err
		}
	}
}

// begin starts a transaction on a bucket, unless one is open.
func (e *editor) begin(bucket []byte) (err error) {
	if e.tx != nil {
		return nil
	}
	e.tx, err = e.db.Begin(true)
	if err != nil {
		return editError(err)
	}
	e.bucket, err = e.tx.CreateBucketIfNotExists(bucket)
	if err != nil {
		return editError(err)
	}
	e.bucket.FillPercent = 1 // Entries come in order, so no page needs room for later ones.
	return nil
}

func (e *editor) put(bucket, key, value []byte) error {
	if err := e.begin(bucket); err != nil {
		return err
	}
	e.arena = append(e.arena, value...)
	if err := e.bucket.Put(key, e.arena[len(e.arena)-len(value):]); err != nil {
		return editError(err)
	}
	e.pending += entryCost + len(value)
	if e.pending < batchSize {
		return nil
	}
	return e.commit()
}

func (e *editor) commit() error {
	if e.tx == nil {
		return nil
	}
	err := e.tx.Commit()
	e.tx, e.bucket, e.arena, e.pending = nil, nil, e.arena[:0], 0
	return editError(err)
}

func (e *editor) close() error {
	if e.tx != nil {
		_ = e.tx.Rollback() // The error that left it open is the one to report.
	}
	return editError(e.db.Close())
}

func editError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: write the database: %w", blamed(err), err)
}

// sizeOf returns the size of a file, or 0 if there is none.
func sizeOf(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}
