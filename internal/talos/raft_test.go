package talos

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// raftSnapshotFile has etcd write a snapshot that lists the voters 1 and 0xb2, and the learner 3.
func raftSnapshotFile(t *testing.T, counted ...uint64) []byte {
	t.Helper()
	var members []*membership.Member
	for _, id := range []types.ID{1, 0xb2, 3} {
		members = append(members, &membership.Member{ID: id, RaftAttributes: membership.RaftAttributes{IsLearner: id == 3}})
	}
	dir, log := t.TempDir(), zap.NewNop()
	if err := snap.New(log, dir).SaveSnap(&raftpb.Snapshot{
		Data:     etcdserver.GetMembershipInfoInV2Format(log, membership.NewClusterFromMembers(log, 1, members)),
		Metadata: &raftpb.SnapshotMetadata{Term: new(uint64(2)), Index: new(uint64(9)), ConfState: &raftpb.ConfState{Voters: counted}},
	}); err != nil {
		t.Fatal(err)
	}
	file, err := os.ReadFile(filepath.Join(dir, "0000000000000002-0000000000000009.snap"))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestVotersOfARaftSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		counted []uint64
		wrong   bool
	}{
		"the same voters":           {[]uint64{0xb2, 1}, false},
		"a lost addition":           {[]uint64{1}, true},
		"a lost removal":            {[]uint64{1, 4, 0xb2}, true},
		"a lost replacement":        {[]uint64{1, 4}, true},
		"a learner that is counted": {[]uint64{1, 3, 0xb2}, true},
	} {
		got, err := parseVoters(raftSnapshotFile(t, c.counted...))
		if err != nil || got.AreWrong() != c.wrong || !reflect.DeepEqual(got.Listed, []uint64{1, 0xb2}) {
			t.Errorf("%s: got %+v, %v; want wrong voters: %t", name, got, err, c.wrong)
		}
	}
}

// Talos ends a file that it cannot read further as if the file were complete.
func TestIncompleteRaftSnapshotIsAnError(t *testing.T) {
	file := raftSnapshotFile(t, 1)
	for length := range file {
		if got, err := parseVoters(file[:length]); err == nil {
			t.Fatalf("%d of %d bytes give %+v", length, len(file), got)
		}
	}
}
