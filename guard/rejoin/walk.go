package rejoin

import (
	"context"
	"fmt"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// walk reads the records of a member's WAL in order, one at a time.
type walk struct {
	id ID
	to consumer
	// written is set if etcd may write the WAL meanwhile. A broken record in the newest
	// segment then counts as damage only if a second read finds it too.
	written bool

	// crc is the checksum with which the last segment has ended.
	crc uint32
}

// consumer is told what the records hold.
type consumer interface {
	entry(*raftpb.Entry) error
	committed(index uint64)
	snapshot(Position)
}

// segmentsOf lists the segments of a WAL, oldest first, of which there must be one.
func segmentsOf(dataDir string) ([]string, error) {
	paths, err := segmentNames(dataDir)
	if err == nil && len(paths) == 0 {
		err = fmt.Errorf("%s has no segment", filepath.Join(dataDir, "member", "wal"))
	}
	return paths, err
}

func (w *walk) over(ctx context.Context, paths []string) error {
	for i, path := range paths {
		if i > 0 && sequence(path) != sequence(paths[i-1])+1 {
			return fmt.Errorf("a segment is missing between %s and %s", paths[i-1], filepath.Base(path))
		}
		if err := w.segment(ctx, path, i > 0, i == len(paths)-1); err != nil {
			return err
		}
	}
	return nil
}

func (w *walk) segment(ctx context.Context, path string, chained, last bool) error {
	s, err := openSegment(path, longestRecord)
	if err != nil {
		return err
	}
	defer s.close()
	h, err := s.header()
	switch {
	case err != nil:
		return err
	case h.memberID != w.id:
		return fmt.Errorf("%s belongs to member %s, not %s", path, h.memberID, w.id)
	case chained && h.crc != w.crc:
		return fmt.Errorf("%s does not continue the segment before it", path)
	}
	if err := w.records(ctx, s, last); err != nil {
		return err
	}
	w.crc = s.crc
	return nil
}

func (w *walk) records(ctx context.Context, s *segment, last bool) error {
	var rec walpb.Record
	for n := 0; ; n++ {
		if n%1024 == 0 && ctx.Err() != nil {
			return fmt.Errorf("%s at offset %d: %w", s.file.Name(), s.decoder.LastOffset(), context.Cause(ctx))
		}
		at := s.decoder.LastOffset()
		if err := s.next(&rec); err != nil {
			err = s.end(err, last)
			if err != nil && last && w.written && !isBrokenAt(s.file.Name(), at) {
				return nil
			}
			return err
		}
		if err := w.decode(&rec); err != nil {
			return fmt.Errorf("%s at offset %d: %w", s.file.Name(), at, err)
		}
	}
}

// isBrokenAt reads the newest segment again, and reports whether the record at an offset is still
// broken. A record that etcd was writing is complete by now, or is the end of the log.
func isBrokenAt(path string, offset int64) bool {
	s, err := openSegment(path, longestRecord)
	if err != nil { // Nothing confirms the damage.
		return false
	}
	defer s.close()
	var rec walpb.Record
	for s.decoder.LastOffset() <= offset {
		if err := s.next(&rec); err != nil {
			return s.end(err, true) != nil
		}
	}
	return false
}

func (w *walk) decode(rec *walpb.Record) error {
	switch rec.GetType() {
	case wal.EntryType:
		var e raftpb.Entry
		if err := proto.Unmarshal(rec.GetData(), &e); err != nil {
			return fmt.Errorf("read an entry: %w", errGarbled)
		}
		return w.to.entry(&e)
	case wal.StateType:
		var state raftpb.HardState
		if err := proto.Unmarshal(rec.GetData(), &state); err != nil {
			return fmt.Errorf("read a hard state: %w", errGarbled)
		}
		w.to.committed(state.GetCommit())
	case wal.SnapshotType:
		var snapshot walpb.Snapshot
		if err := proto.Unmarshal(rec.GetData(), &snapshot); err != nil {
			return fmt.Errorf("read a snapshot record: %w", errGarbled)
		}
		w.to.snapshot(Position{snapshot.GetTerm(), snapshot.GetIndex()})
	case wal.CrcType:
	default:
		return fmt.Errorf("a record of type %d", rec.GetType())
	}
	return nil
}
