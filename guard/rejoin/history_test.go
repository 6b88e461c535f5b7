package rejoin

import (
	"fmt"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func TestHistoryForgetsReplacedEntries(t *testing.T) {
	var h History
	write := func(term, index uint64, e *raftpb.Entry) {
		e.Term, e.Index = &term, &index
		must(t, h.add(e))
	}
	write(1, 1, add(me))
	write(1, 2, request(1))
	write(2, 3, request(1))
	write(2, 4, add(me+1))
	write(3, 3, request(1))
	if len(h.Changes) != 1 || h.Changes[0] != (Change{Index: 1, Type: raftpb.ConfChangeAddNode, Member: me}) || h.Last != 3 || h.Highest != 4 {
		t.Errorf("got %+v", h)
	}
	if got := fmt.Sprint(h.TermOf(1), h.TermOf(2), h.TermOf(3), h.TermOf(4)); got != "1 1 3 0" {
		t.Errorf("the terms are %s, want 1 1 3 0", got)
	}
}

// A former leader has proposed entry 2 and never committed it. No later record overwrites that entry.
func TestHistoryForgetsWhatALeadersSnapshotReplaces(t *testing.T) {
	for at, want := range map[Position]int{{Term: 1, Index: 3}: 2, {Term: 2, Index: 3}: 1, {Term: 2, Index: 100}: 1} {
		var r replay
		for i, e := range []*raftpb.Entry{add(me), add(me + 1), request(1)} {
			e.Term, e.Index = new(uint64(1)), new(uint64(i+1))
			must(t, r.entry(e))
		}
		r.committed(1)
		r.snapshot(at)
		if len(r.history.Changes) != want {
			t.Errorf("a snapshot of %+v leaves %+v, want %d changes", at, r.history.Changes, want)
		}
	}
}
