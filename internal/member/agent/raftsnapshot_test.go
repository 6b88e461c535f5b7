package agent

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/v2store"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/tombstone"
)

func TestSnapshotKeepsKeysOfTheV2API(t *testing.T) {
	store := v2store.New("/0", "/1")
	for _, path := range []string{"/1/setting", "/0/members/a/attributes"} {
		if _, err := store.Create(path, false, "old", false, v2store.TTLOptionSet{}); err != nil {
			t.Fatal(err)
		}
	}
	before, err := store.Save()
	if err != nil {
		t.Fatal(err)
	}
	after, err := withMembership(before, tombstone.Membership{Members: []tombstone.Member{{ID: 0xb}}, Removed: []rejoin.ID{0xa}})
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]bool{"/1/setting": true, "/0/members/a": false, "/0/members/b/raftAttributes": true, "/0/removed_members/a": true} {
		if strings.Contains(string(after), `"`+path+`"`) != want {
			t.Errorf("the snapshot has %s: %t, want %t", path, !want, want)
		}
	}
}

// The WAL has three entries, of which only the first is recorded as committed.
func TestWrittenSnapshotKeepsTheVoteAndTheEntries(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, torn := range []bool{false, true} {
		dir, one, two, three := t.TempDir(), new(uint64(1)), new(uint64(2)), new(uint64(3))
		check(os.MkdirAll(datadir.ToSnapDir(dir), 0o700))
		writeFile(t, datadir.ToBackendFileName(dir), "")
		w, err := wal.Create(zap.NewNop(), datadir.ToWALDir(dir), nil)
		check(err)
		check(w.Save(&raftpb.HardState{Term: two, Vote: three, Commit: one}, []*raftpb.Entry{{Index: one, Term: one}, {Index: two, Term: one}, {Index: three, Term: two}}))
		if torn {
			check(w.Save(nil, []*raftpb.Entry{{Index: new(uint64(4)), Term: two, Data: []byte(strings.Repeat("x", 4096))}}))
		}
		check(w.Close())
		if torn {
			check(os.Truncate(filepath.Join(datadir.ToWALDir(dir), "0000000000000000-0000000000000000.wal"), 1024))
		}

		history := rejoin.History{Commit: 1, Last: 3, Terms: []rejoin.Position{{Term: 1, Index: 1}, {Term: 2, Index: 3}}}
		check(writeRaftSnapshot(dir, history, &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: two, Term: one, ConfState: &raftpb.ConfState{Voters: []uint64{3}}}}))

		_, err = readRaftSnapshot(dir, 2)
		check(err)
		w, err = wal.Open(zap.NewNop(), datadir.ToWALDir(dir), &walpb.Snapshot{Index: two, Term: one})
		check(err)
		_, state, entries, err := w.ReadAll()
		check(errors.Join(err, w.Close()))
		if state.GetTerm() != 2 || state.GetVote() != 3 || state.GetCommit() != 2 || len(entries) != 1 {
			t.Errorf("torn %t: after the snapshot, the WAL has the state %v and the entries %v", torn, state, entries)
		}
	}
}
