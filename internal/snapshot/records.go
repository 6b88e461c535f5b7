package snapshot

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"os"
)

// Record is one version of a key, with the fields of etcd's KeyValue.
type Record struct {
	Key, Value                                  []byte
	CreateRevision, ModRevision, Version, Lease int64
	// Size is the length of the value in bytes, also if Value is left out.
	Size int64
	// Deleted marks a deletion in a history. It has only Key and ModRevision.
	Deleted bool
}

// Query selects records. The zero value selects all keys at the last revision, with their values.
type Query struct {
	// Key selects one key. If it is empty, Prefix selects the keys that begin with it. Both may be binary.
	Prefix, Key string `json:"-"`
	// Revision is the revision to read at, or 0 for the last one.
	Revision int64 `json:"revision,omitempty"`
	// KeysOnly leaves out the values. Digests replaces each value with its SHA-256.
	KeysOnly bool `json:"keysOnly,omitempty"`
	Digests  bool `json:"digests,omitempty"`
	// History selects every write and deletion up to Revision that the file still has, oldest first.
	// Up to Revisions.First, compaction has removed most of them.
	History bool `json:"history,omitempty"`
	// AllVersions selects the same records as History, but sorted by key, and those of one key newest first.
	AllVersions bool `json:"allVersions,omitempty"`
	// Held, if it is not nil, is set before the first record.
	Held *Revisions `json:"-"`
}

// Revisions are those at which a snapshot can be read, both ends included.
type Revisions struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

// Has reports whether a revision can be read. Revision 0 stands for the last one.
func (r Revisions) Has(revision int64) bool {
	return revision == 0 || r.First <= revision && revision <= r.Last
}

func (r Revisions) String() string {
	if r.First == r.Last {
		return fmt.Sprintf("only revision %d", r.Last)
	}
	return fmt.Sprintf("revisions %d to %d", r.First, r.Last)
}

// ErrRevision matches every RevisionError.
var ErrRevision = errors.New("the snapshot does not hold the revision")

// RevisionError means that a revision is compacted, or later than the snapshot.
type RevisionError struct {
	Revision int64
	Held     Revisions
}

func (e *RevisionError) Error() string {
	if e.Revision > e.Held.Last {
		return fmt.Sprintf("revision %d is later than the snapshot, which holds %s", e.Revision, e.Held)
	}
	return fmt.Sprintf("revision %d was compacted; the snapshot holds %s", e.Revision, e.Held)
}

// Is implements errors.Is.
func (e *RevisionError) Is(target error) bool { return target == ErrRevision }

// Records returns the records that a query selects, sorted by key unless it asks for a history. The caller
// may keep them. No record comes from a file whose checksum is wrong. An error, such as a RevisionError, ends the
// sequence. A child process runs until then, and a share (see WithShare) allows one at a time.
func (w *Worker) Records(ctx context.Context, path string, q Query) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		info, err := os.Stat(path)
		if err != nil {
			yield(Record{}, fmt.Errorf("read the snapshot: %w: %w", ErrWorker, err))
			return
		}
		in := recordReader{query: q, limit: info.Size(), yield: yield}
		job := Job{Do: JobRecords, Path: path, Query: q, Match: []byte(cmp.Or(q.Key, q.Prefix)), Exact: q.Key != ""}
		if err := cmp.Or(w.run(ctx, job, in.take), in.err); err != nil && !in.stopped {
			yield(Record{}, err)
		}
	}
}

// recordReader joins the frames of a child into records.
type recordReader struct {
	query Query
	yield func(Record, error) bool
	// limit is the size of the file, which no record exceeds.
	limit   int64
	pieces  []byte
	stopped bool
	err     error
}

func (r *recordReader) take(kind FrameKind, data []byte) bool {
	switch kind {
	case FrameRevisions:
		r.err = r.setHeld(data)
	case FramePiece:
		r.pieces = append(r.pieces, data...)
		if int64(len(r.pieces)) > r.limit {
			r.err = errGarbled
		}
	case FrameRecord:
		if r.pieces != nil {
			data, r.pieces = append(r.pieces, data...), nil
		}
		var record Record
		record, r.err = DecodeRecord(data)
		if r.err == nil {
			r.stopped = !r.yield(record, nil)
		}
	}
	return r.err == nil && !r.stopped
}

func (r *recordReader) setHeld(data []byte) error {
	var held Revisions
	if json.Unmarshal(data, &held) != nil {
		return errGarbled
	}
	if r.query.Held != nil {
		*r.query.Held = held
	}
	if !held.Has(r.query.Revision) {
		return &RevisionError{Revision: r.query.Revision, Held: held}
	}
	return nil
}

// Append encodes the record as it travels from the child. The value comes last, and has no length.
func (r Record) Append(to []byte) []byte {
	to = append(binary.AppendUvarint(to, uint64(len(r.Key))), r.Key...)
	deleted := int64(0)
	if r.Deleted {
		deleted = 1
	}
	for _, n := range [...]int64{r.CreateRevision, r.ModRevision, r.Version, r.Lease, r.Size, deleted} {
		to = binary.AppendUvarint(to, uint64(n))
	}
	return append(to, r.Value...)
}

// DecodeRecord reverses Append. The record points into data.
func DecodeRecord(data []byte) (r Record, _ error) {
	length, n := binary.Uvarint(data)
	if n <= 0 || length > uint64(len(data)-n) {
		return Record{}, errGarbled
	}
	r.Key, data = data[n:][:length:length], data[n:][length:]
	var deleted int64
	for _, field := range [...]*int64{&r.CreateRevision, &r.ModRevision, &r.Version, &r.Lease, &r.Size, &deleted} {
		value, n := binary.Uvarint(data)
		if n <= 0 {
			return Record{}, errGarbled
		}
		*field, data = int64(value), data[n:]
	}
	r.Deleted = deleted != 0
	if len(data) > 0 {
		r.Value = data
	}
	return r, nil
}
