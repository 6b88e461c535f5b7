package rejoin

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/guard/rejoin/witness"
)

// NeedsNewEntries tells whether a release of etcd, such as 3.7.3, crashes on entries of
// the log that 3.5 wrote. One that is not known does not.
func NeedsNewEntries(release string) bool {
	var major, minor int
	n, _ := fmt.Sscanf(release, "%d.%d", &major, &minor)
	return n == 2 && (major > 3 || major == 3 && minor >= 7)
}

// ReadOldEntries tells whether etcd would read an entry of 3.5 again as it starts: Yes with
// the last one's index, No, or Unreadable. 3.5 writes what members publish of themselves in
// the encoding of its v2 API, which 3.7 no longer knows. They count until etcd has written
// a snapshot of the log behind them. running is set if etcd runs on the disk meanwhile.
//
// It reads one record at a time, and stops with ctx. The segments before the newest snapshot
// are left out, of which a busy etcd keeps some hundred megabytes.
func ReadOldEntries(ctx context.Context, dataDir string, id ID, running bool) Witness {
	r, err := readReplay(ctx, dataDir, id, running, false)
	if err != nil {
		return Witness{Answer: Unreadable, Why: err.Error()}
	}
	return r.witness()
}

// readReplay leaves out the segments before the last snapshot, unless whole is set.
func readReplay(ctx context.Context, dataDir string, id ID, running, whole bool) (r replay, err error) {
	err = witness.Guarded(func() error {
		paths, err := segmentsOf(dataDir)
		if err != nil {
			return err
		}
		newest := newestSnapshot(dataDir)
		if from := segmentOf(paths, newest+1); from > 0 && !whole {
			err := (&walk{id: id, to: &r, written: running}).over(ctx, paths[from:])
			if err != nil || r.from() == newest {
				return err
			}
			r = replay{} // etcd ended before it had recorded that snapshot, and takes an older one
		}
		return (&walk{id: id, to: &r, written: running}).over(ctx, paths)
	})
	return r, err
}

// newestSnapshot is the entry that the newest snapshot file is of; 0 without one. They are
// named <term>-<index>.snap in hex.
func newestSnapshot(dataDir string) (index uint64) {
	paths, err := filepath.Glob(filepath.Join(dataDir, "member", "snap", "*.snap"))
	if err != nil || len(paths) == 0 {
		return 0
	}
	var term uint64
	if _, err := fmt.Sscanf(filepath.Base(slices.Max(paths)), "%016x-%016x.snap", &term, &index); err != nil {
		return 0
	}
	return index
}

// segmentOf is the last segment that can hold the entry of an index.
func segmentOf(paths []string, index uint64) (at int) {
	for i, path := range paths {
		if firstIndex(path) <= index {
			at = i
		}
	}
	return at
}

// replay is what etcd reads again as it starts.
type replay struct {
	commit uint64
	// snapshots and old are the indexes of snapshots and of entries that 3.5 wrote, rising.
	// Of the committed ones the last is kept alone, which bounds both.
	snapshots, old []uint64
	history        History
}

func (r *replay) committed(index uint64) {
	r.commit = index
	r.trim()
}

func (r *replay) snapshot(at Position) {
	r.snapshots = append(r.snapshots, at.Index)
	if r.history.TermOf(at.Index) != at.Term { // A leader's snapshot replaces what was not committed here.
		r.history.Changes = slices.DeleteFunc(r.history.Changes, func(c Change) bool { return r.commit < c.Index && c.Index <= at.Index })
	}
	r.trim()
}

// entry takes an entry. One at an index that was there before replaces all from that index
// on, as a new leader does with what was not committed.
func (r *replay) entry(e *raftpb.Entry) error {
	if err := r.history.add(e); err != nil {
		return err
	}
	r.old = slices.DeleteFunc(r.old, func(index uint64) bool { return index >= e.GetIndex() })
	if e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 && proto.Unmarshal(e.GetData(), &etcdserverpb.InternalRaftRequest{}) != nil {
		r.old = append(r.old, e.GetIndex())
	}
	r.trim()
	return nil
}

func (r *replay) trim() {
	r.snapshots, r.old = r.fromLastCommitted(r.snapshots), r.fromLastCommitted(r.old)
}

func (r *replay) fromLastCommitted(indexes []uint64) []uint64 {
	for len(indexes) > 1 && indexes[1] <= r.commit {
		indexes = indexes[1:]
	}
	return indexes
}

// from is the entry of the last snapshot that etcd takes for valid: one that is committed.
func (r *replay) from() uint64 {
	if len(r.snapshots) > 0 && r.snapshots[0] <= r.commit {
		return r.snapshots[0]
	}
	return 0
}

func (r *replay) witness() Witness {
	from := r.from()
	if n := len(r.old); n > 0 && r.old[n-1] > from {
		return Witness{Answer: Yes, Why: fmt.Sprintf("entry %d, and the last snapshot is of entry %d", r.old[n-1], from)}
	}
	return Witness{Answer: No, Why: fmt.Sprintf("none after the snapshot of entry %d", from)}
}

// changeOf tells whether an entry removes or adds the member; known is false if it
// does neither. Promotion is an addition here: it adds the learner as a voter.
func changeOf(e *raftpb.Entry, id ID) (removed, known bool, err error) {
	changes, err := changesIn(e)
	for _, c := range changes {
		if c.Member == id && c.Type != raftpb.ConfChangeUpdateNode {
			removed, known = c.Type == raftpb.ConfChangeRemoveNode, true
		}
	}
	return removed, known, err
}
