package agent

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/tombstone"
)

func TestPlanRaftSnapshot(t *testing.T) {
	const add, addLearner, remove = raftpb.ConfChangeAddNode, raftpb.ConfChangeAddLearnerNode, raftpb.ConfChangeRemoveNode
	change := func(index uint64, kind raftpb.ConfChangeType, id rejoin.ID) rejoin.Change {
		return rejoin.Change{Index: index, Type: kind, Member: id}
	}
	type changes = []rejoin.Change
	type members = []tombstone.Member
	two, three, withLearner := members{{ID: 2}, {ID: 1}}, members{{ID: 1}, {ID: 2}, {ID: 3}}, members{{ID: 1}, {ID: 2}, {ID: 3, IsLearner: true}}
	// The last snapshot is of entry 10 and has the voters 1 and 2. Term 2 begins at entry 15, and the log ends at entry 30.
	// The database is at entry 20 unless a case has another index.
	for name, c := range map[string]struct {
		changes        changes
		members        members
		removed        rejoin.ID
		index, highest uint64
		want           string
	}{
		"no change":                         {members: two, want: "nothing"},
		"a change before the snapshot":      {changes: changes{change(10, add, 2)}, members: two, want: "nothing"},
		"a change that is not applied":      {changes: changes{change(21, add, 3)}, members: two, want: "nothing"},
		"a database at the snapshot":        {members: two, index: 10, want: "nothing"},
		"a database before the snapshot":    {members: three, index: 9, want: "nothing"},
		"a database at a wrong snapshot":    {members: members{{ID: 1}}, removed: 2, index: 10, want: "delete this pod once more"},
		"a rejected voter":                  {changes: changes{change(11, add, 3)}, members: two, want: "entry 11 of term 1: [1 2] []"},
		"a removal that the database lacks": {changes: changes{change(11, remove, 2)}, members: two, want: "disagree on member 2"},
		"a learner":                         {changes: changes{change(20, addLearner, 3)}, members: withLearner, want: "entry 20 of term 2: [1 2] [3]"},
		"a rejected learner":                {changes: changes{change(11, addLearner, 3)}, members: two, want: "entry 11 of term 1: [1 2] []"},
		"a replacement": {
			changes: changes{change(11, remove, 2), change(12, addLearner, 3), change(13, add, 3)},
			members: members{{ID: 1}, {ID: 3}}, removed: 2, want: "entry 13 of term 1: [1 3] []",
		},
		"a snapshot that kept a removed voter": {members: members{{ID: 1}}, removed: 2, want: "entry 11 of term 1: [1] []"},
		"a snapshot that lost a voter":         {changes: changes{change(5, add, 3)}, members: three, want: "entry 11 of term 1: [1 2 3] []"},
		"a stale member in the database":       {members: three, want: "disagree on member 3"},
		"a voter that the database lacks":      {members: members{{ID: 1}}, want: "disagree on member 2"},
		"a promotion that the database lacks":  {changes: changes{change(11, addLearner, 3), change(12, add, 3)}, members: withLearner, want: "disagree on member 3"},
		"an addition that the database lacks":  {changes: changes{change(11, addLearner, 3), change(12, add, 3)}, members: two, want: "disagree on member 3"},
		"a database of another term":           {members: two, index: 14, want: "lacks the database's last entry"},
		"a database beyond the log":            {members: two, index: 31, want: "lacks the database's last entry"},
		"a change at the end":                  {changes: changes{change(30, add, 3)}, members: three, index: 30, want: "entry 30 of term 2: [1 2 3] []"},
		"replaced entries after that change":   {changes: changes{change(30, add, 3)}, members: three, index: 30, highest: 31, want: "would bring back entries"},
	} {
		history := rejoin.History{Snapshot: 10, Last: 30, Highest: cmp.Or(c.highest, 30), Changes: c.changes, Terms: []rejoin.Position{{Term: 1, Index: 1}, {Term: 2, Index: 15}}}
		stored := tombstone.Membership{Index: cmp.Or(c.index, 20), Term: 2, Members: c.members, Removed: []rejoin.ID{c.removed}}
		at, needed, err := planRaftSnapshot(&raftpb.ConfState{Voters: []uint64{2, 1}}, history, stored)
		got := "nothing"
		if needed {
			got = fmt.Sprintf("entry %d of term %d: %v %v", at.GetIndex(), at.GetTerm(), at.ConfState.Voters, at.ConfState.Learners)
		} else if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
