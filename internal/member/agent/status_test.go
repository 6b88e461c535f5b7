package agent

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/quorate/quorate/guard/rejoin/tombstone"
)

func TestHasWrongVoters(t *testing.T) {
	dir := t.TempDir()
	data, err := withMembership(nil, tombstone.Membership{Members: []tombstone.Member{{ID: 10}, {ID: 11}, {ID: 12, IsLearner: true}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(datadir.ToSnapDir(dir), 0o700); err != nil {
		t.Fatal(err)
	}
	if got, err := hasWrongVoters(dir); got || err != nil {
		t.Fatalf("want no finding without a snapshot: %v", err)
	}
	for i, c := range []struct { // Each snapshot supersedes the previous one.
		voters, learners []uint64
		want             bool
	}{
		{[]uint64{10}, nil, true},
		{[]uint64{11, 10}, []uint64{12}, false},
		{[]uint64{10, 11}, nil, true},
		{[]uint64{10, 11, 12}, nil, true},
		{[]uint64{10, 11, 13}, []uint64{12}, true},
	} {
		at := &raftpb.SnapshotMetadata{Index: new(uint64(i + 1)), Term: new(uint64(2)), ConfState: &raftpb.ConfState{Voters: c.voters, Learners: c.learners}}
		if err := snap.New(zap.NewNop(), datadir.ToSnapDir(dir)).SaveSnap(&raftpb.Snapshot{Data: data, Metadata: at}); err != nil {
			t.Fatal(err)
		}
		if got, err := hasWrongVoters(dir); got != c.want || err != nil {
			t.Errorf("voters %v and learners %v: got %t, %v; want %t", c.voters, c.learners, got, err, c.want)
		}
	}
}

func TestUnreadableSnapshotLeavesTheVotersUnchecked(t *testing.T) {
	for name, c := range map[string]struct {
		path string
		size int
	}{
		"empty":          {"member/snap/1.snap", 0},
		"damaged":        {"member/snap/1.snap", 100},
		"too large":      {"member/snap/1.snap", maxCheckedSnapshot + 1},
		"cannot be read": {"member/snap/1.snap/file", 0},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, c.path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, make([]byte, c.size), 0o600)); err != nil {
			t.Fatal(err)
		}
		if got, err := hasWrongVoters(dir); got || err == nil {
			t.Errorf("%s: got %t, %v; want an error and no finding", name, got, err)
		}
	}
}

func TestAgentWithoutConfigurationReportsUncheckedVoters(t *testing.T) {
	a, answer := &Agent{obstacles: &obstacles{}}, httptest.NewRecorder()
	a.statusHandler(true).ServeHTTP(answer, httptest.NewRequest(http.MethodGet, statusPath, nil))
	if !strings.Contains(answer.Body.String(), "votersUnchecked") {
		t.Errorf("got %s", answer.Body)
	}
}

func TestFailedCorrectionReachesTheTerminationMessage(t *testing.T) {
	a := &Agent{}
	if message := a.SuccessMessage(); message != "" {
		t.Errorf("got %q without a failure", message)
	}
	a.uncorrected = errDisagree
	if got := ParseCorrectionFailure(a.SuccessMessage()); got != errDisagree.Error() {
		t.Errorf("got %q, want %q", got, errDisagree)
	}
}
