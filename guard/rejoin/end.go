package rejoin

import (
	"context"
	"fmt"
	"math"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/guard/rejoin/witness"
)

// Position is a place in raft's log.
type Position struct{ Term, Index uint64 }

func (p Position) after(q Position) bool {
	return p.Term > q.Term || p.Term == q.Term && p.Index > q.Index
}

// ReadEnd returns the position of the last entry in a member's log, committed or not. A torn last
// record is the log's end. running is set if etcd runs on the disk meanwhile.
func ReadEnd(ctx context.Context, dataDir string, id ID, running bool) (Position, error) {
	e := ending{after: math.MaxUint64}
	err := e.read(ctx, dataDir, &walk{id: id, to: &e, written: running})
	return e.last, err
}

// ReadEntries returns the entries of a stopped member's log from the one after applied to the
// last one, committed or not. It fails if one is missing.
func ReadEntries(ctx context.Context, dataDir string, id ID, applied uint64) ([]*raftpb.Entry, error) {
	e := ending{after: applied}
	if err := e.read(ctx, dataDir, &walk{id: id, to: &e}); err != nil {
		return nil, err
	}
	// The indexes rise, so the count tells whether there is a gap.
	if applied+uint64(len(e.entries)) < e.last.Index {
		return nil, fmt.Errorf("the database ends at entry %d and the log at entry %d, but only %d entries lie between them", applied, e.last.Index, len(e.entries))
	}
	return e.entries, nil
}

// ending follows a log to its end, and keeps the entries after an index.
type ending struct {
	after   uint64
	entries []*raftpb.Entry
	last    Position
	// received is the last snapshot. etcd takes it for valid once it is committed.
	received Position
	commit   uint64
}

func (e *ending) read(ctx context.Context, dataDir string, w *walk) error {
	return witness.Guarded(func() error {
		paths, err := segmentsOf(dataDir)
		if err != nil {
			return err
		}
		return w.over(ctx, paths[min(segmentOf(paths, e.after), max(0, len(paths)-tailSegments)):])
	})
}

// entry replaces all from its index on, as a new leader does with what was not committed.
func (e *ending) entry(next *raftpb.Entry) error {
	for len(e.entries) > 0 && e.entries[len(e.entries)-1].GetIndex() >= next.GetIndex() {
		e.entries = e.entries[:len(e.entries)-1]
	}
	e.last = Position{next.GetTerm(), next.GetIndex()}
	if e.last.Index > e.after {
		e.entries = append(e.entries, next)
	}
	return nil
}

func (e *ending) snapshot(at Position) {
	e.received = at
	e.committed(e.commit)
}

// committed lets a snapshot that the leader sent take the place of the log.
func (e *ending) committed(index uint64) {
	e.commit = index
	if e.received.Index <= index && e.received.after(e.last) {
		e.last, e.entries = e.received, nil
	}
}
