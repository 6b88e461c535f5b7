package rejoin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// History is what a stopped member's WAL says about the membership and the terms.
type History struct {
	// Snapshot is the index of the last snapshot, or 0. etcd replays the entries after it.
	Snapshot uint64
	// Commit and Last are the indexes of the last entry that is recorded as committed, and of the last entry.
	Commit, Last uint64
	// Highest exceeds Last if a new leader has replaced entries with fewer ones.
	Highest uint64
	// Changes are the proposed membership changes in their order, with some from before the snapshot.
	Changes []Change
	// Terms has the first entry that was read of each term.
	Terms []Position
}

// Change is an entry that proposes a membership change. etcd may have rejected it.
type Change struct {
	Index  uint64
	Type   raftpb.ConfChangeType
	Member ID
	// Context has the member as JSON, if the entry adds or updates one.
	Context string
}

// ReadHistory reads the WAL of a stopped member from the segment of its last snapshot on, or all of it if whole is set.
func ReadHistory(ctx context.Context, dataDir string, id ID, whole bool) (History, error) {
	r, err := readReplay(ctx, dataDir, id, false, whole)
	if err != nil {
		return History{}, err
	}
	if slices.ContainsFunc(r.snapshots, func(index uint64) bool { return index > r.commit }) {
		return History{}, errors.New("a snapshot from the leader is not committed yet")
	}
	r.history.Snapshot, r.history.Commit = r.from(), r.commit
	return r.history, nil
}

// TermOf returns the term of an entry after the snapshot, or 0 if there is no such entry.
func (h *History) TermOf(index uint64) (term uint64) {
	for _, first := range h.Terms {
		if first.Index <= index && index <= h.Last {
			term = first.Term
		}
	}
	return term
}

// add appends an entry, which replaces all from its index on.
func (h *History) add(e *raftpb.Entry) error {
	index := e.GetIndex()
	if index <= h.Last {
		h.Changes = slices.DeleteFunc(h.Changes, func(c Change) bool { return c.Index >= index })
		h.Terms = slices.DeleteFunc(h.Terms, func(p Position) bool { return p.Index >= index })
	}
	h.Last, h.Highest = index, max(h.Highest, index)
	if len(h.Terms) == 0 || h.Terms[len(h.Terms)-1].Term != e.GetTerm() {
		h.Terms = append(h.Terms, Position{Term: e.GetTerm(), Index: index})
	}
	changes, err := changesIn(e)
	if err != nil {
		return fmt.Errorf("entry %d: %w", index, err)
	}
	h.Changes = append(h.Changes, changes...)
	return nil
}

// changesIn returns the membership changes that an entry proposes. Other types of entry change only names and URLs.
func changesIn(e *raftpb.Entry) (changes []Change, err error) {
	switch e.GetType() {
	case raftpb.EntryConfChange:
		var c raftpb.ConfChange
		err = proto.Unmarshal(e.GetData(), &c)
		changes = append(changes, Change{Index: e.GetIndex(), Type: c.GetType(), Member: ID(c.GetNodeId()), Context: string(c.GetContext())})
	case raftpb.EntryConfChangeV2:
		var joint raftpb.ConfChangeV2
		err = proto.Unmarshal(e.GetData(), &joint)
		for _, c := range joint.GetChanges() {
			changes = append(changes, Change{Index: e.GetIndex(), Type: c.GetType(), Member: ID(c.GetNodeId())})
		}
	}
	return changes, err
}
