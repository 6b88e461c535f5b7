package integrity

import (
	"testing"

	"github.com/quorate/quorate/guard"
)

func TestVoteNeedsAHashOfAllThatMayBeCopied(t *testing.T) {
	for hashed, want := range map[int64]int{99: 0, 100: 1, latest: 1} {
		s, last := healthy(), &Memory{revision: hashed}
		rememberRevisions(s, last, []guard.DataSample{{ID: 1, After: 100}})
		rememberRevisions(s, last, []guard.DataSample{{ID: 1, After: 200}})
		recordIndependent(s, last, &s.Etcd.Status.Repair, []uint64{1})
		if got := historyOf(s).Independent; len(got) != want {
			t.Errorf("after a hash of revision %d, the members %v have a vote", hashed, got)
		}
	}
}

func TestOnlyConfirmedDataEndsADispute(t *testing.T) {
	identical := guard.DataVerdict{Identical: true}
	for name, c := range map[string]struct {
		finding guard.DataFinding
		want    bool
	}{
		"no result":          {guard.DataFinding{}, true},
		"two copies agree":   {guard.DataFinding{DataVerdict: identical, Agreeing: []uint64{2, 3}}, true},
		"all were confirmed": {guard.DataFinding{DataVerdict: identical, Confirmed: []uint64{1, 2, 3}}, false},
	} {
		s := healthy()
		dispute(s)
		if got := withFinding(s, c.finding).DataDisputed; got != c.want {
			t.Errorf("%s: DataDisputed is %t", name, got)
		}
	}
}

func TestDisputeLastsWhileTwoVotersAreLeft(t *testing.T) {
	for voters, want := range map[int]bool{1: false, 2: true} {
		s := healthy()
		dispute(s)
		s.View.Members[1].Healthy = false
		s.View.Members = s.View.Members[:voters]
		forgetOutdated(s, &Memory{}, &s.Etcd.Status.Repair)
		if got := s.Etcd.Status.Repair.DataDisputed; got != want {
			t.Errorf("%d voters: DataDisputed is %t", voters, got)
		}
	}
}
