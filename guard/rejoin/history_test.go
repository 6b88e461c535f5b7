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
