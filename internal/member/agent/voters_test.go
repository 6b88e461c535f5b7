package agent

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/guard/rejoin"
)

func TestVotersAfter(t *testing.T) {
	history := rejoin.History{Snapshot: 5, Changes: []rejoin.Change{
		{Index: 5, Type: raftpb.ConfChangeAddNode, Member: 9}, // etcd has rejected it, so the snapshot lacks it.
		{Index: 6, Type: raftpb.ConfChangeRemoveNode, Member: 1},
		{Index: 7, Type: raftpb.ConfChangeAddNode, Member: 3},
		{Index: 8, Type: raftpb.ConfChangeAddNode, Member: 3},
		{Index: 9, Type: raftpb.ConfChangeAddLearnerNode, Member: 4},
	}}
	if got := votersAfter([]uint64{1, 2}, history); !slices.Equal(got, []uint64{2, 3}) {
		t.Errorf("the voters are %v, want 2 and 3", got)
	}
}
