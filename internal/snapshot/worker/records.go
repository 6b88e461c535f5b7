package worker

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/snapshot"
)

// records writes the revisions that a snapshot holds, and then the records that a job selects. It scans the file
// while the checksum is computed, so that the disk is read once, and writes nothing until verified returns nil.
func records(job snapshot.Job, memory int, out *bufio.Writer, progress io.Writer, verified func() error) error {
	return readingKeys(job.Path, func(tx *bolt.Tx, b *bolt.Bucket) error {
		held, err := revisions(tx, b)
		if err != nil {
			return err
		}
		found := &sorter{dir: sortDir(tx), memory: memory, compare: byKeyNewestFirst}
		if job.Query.History {
			found.compare = bytes.Compare
		}
		defer found.close()
		if held.Has(job.Query.Revision) {
			err = scan(b, memory, progress, selector(job, cmp.Or(job.Query.Revision, held.Last), found))
		}
		if err := cmp.Or(verified(), err); err != nil {
			return err
		}
		if err := send(out, snapshot.FrameRevisions, held); err != nil {
			return err
		}
		return writeRecords(b, job.Query, found, out)
	})
}

// revisions returns those at which etcd would answer a read. A compaction counts once it is scheduled, and may
// have removed the last change. An empty database is at revision 1.
func revisions(tx *bolt.Tx, keys *bolt.Bucket) (snapshot.Revisions, error) {
	last, err := lastChange(keys)
	first := max(1, compacted(tx))
	return snapshot.Revisions{First: first, Last: max(first, last)}, err
}

// selector adds the changes that a job selects to a sorter: each as its revision, followed by its record.
// Values stay in the file until they are written.
func selector(job snapshot.Job, revision int64, found *sorter) func(k, v []byte) error {
	var encoded []byte
	return func(k, v []byte) error {
		c, err := changeOf(k, v)
		if err != nil || c.main > revision || len(c.name) == 0 || !bytes.HasPrefix(c.name, job.Match) || job.Exact && len(c.name) != len(job.Match) {
			return err
		}
		r := snapshot.Record{Key: c.name, ModRevision: c.main, Deleted: c.deletes}
		if !c.deletes {
			r.CreateRevision, r.Version, r.Lease, r.Size = int64(c.created), int64(c.version), int64(c.lease), int64(len(c.value))
			if job.Query.Digests {
				digest := sha256.Sum256(c.value)
				r.Value = digest[:]
			}
		}
		encoded = r.Append(encoded[:0])
		return found.add(k[:revisionSize], encoded)
	}
}

// keyOf returns the key of what selector has added.
func keyOf(sorted []byte) []byte {
	length, n := binary.Uvarint(sorted[revisionSize:])
	return sorted[revisionSize+n:][:length]
}

func byKeyNewestFirst(a, b []byte) int {
	if order := bytes.Compare(keyOf(a), keyOf(b)); order != 0 {
		return order
	}
	return bytes.Compare(b[:revisionSize], a[:revisionSize])
}

func writeRecords(b *bolt.Bucket, q snapshot.Query, found *sorter, out io.Writer) error {
	var last []byte
	return found.each(func(sorted []byte) error {
		r, err := snapshot.DecodeRecord(sorted[revisionSize:])
		if err != nil {
			return err
		}
		superseded := bytes.Equal(r.Key, last)
		if last = append(last[:0], r.Key...); !q.History && !q.AllVersions && (superseded || r.Deleted) {
			return nil
		}
		if q.KeysOnly || q.Digests || r.Size == 0 {
			return writePieces(out, snapshot.FrameRecord, sorted[revisionSize:])
		}
		f, err := fieldsOf(b.Get(sorted[:revisionSize]))
		if err != nil || int64(len(f.value)) != r.Size {
			return fmt.Errorf("%w: the value at revision %d cannot be found", snapshot.ErrDamaged, r.ModRevision)
		}
		return errors.Join(writePieces(out, snapshot.FramePiece, sorted[revisionSize:]), writePieces(out, snapshot.FrameRecord, f.value))
	})
}

// writePieces writes data of any length. Its last frame has the given kind.
func writePieces(out io.Writer, kind snapshot.FrameKind, data []byte) error {
	for ; len(data) > snapshot.MaxFrame; data = data[snapshot.MaxFrame:] {
		if err := snapshot.WriteFrame(out, snapshot.FramePiece, data[:snapshot.MaxFrame]); err != nil {
			return err
		}
	}
	return snapshot.WriteFrame(out, kind, data)
}
