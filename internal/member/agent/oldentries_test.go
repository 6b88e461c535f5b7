package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/tombstone"
)

// innocent are the witnesses of a member that nobody has removed.
type innocent struct{}

func (innocent) Membership(context.Context, string) (tombstone.Membership, error) {
	return tombstone.Membership{}, nil
}

func (innocent) Damaged(context.Context, string) rejoin.Witness {
	return rejoin.Witness{Answer: rejoin.No}
}

func (innocent) Applied(context.Context, string) rejoin.Witness {
	return rejoin.Witness{Answer: rejoin.Yes}
}

func (innocent) Tombstone(context.Context, string, rejoin.ID) rejoin.Witness {
	return rejoin.Witness{Answer: rejoin.No}
}

func (innocent) Log(context.Context, string, rejoin.ID) rejoin.Witness {
	return rejoin.Witness{Answer: rejoin.No}
}

// upgraded is the agent of a member whose log has entries of etcd 3.5, or none.
func upgraded(t *testing.T, old bool) *Agent {
	t.Helper()
	dir := t.TempDir()
	metadata, err := proto.Marshal(&etcdserverpb.Metadata{NodeID: new(uint64(0xa)), ClusterID: new(uint64(0xc))})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir, "data", "member"), 0o700); err != nil {
		t.Fatal(err)
	}
	w, err := wal.Create(nil, filepath.Join(dir, "data", "member", "wal"), metadata)
	if err != nil {
		t.Fatal(err)
	}
	entry := &raftpb.Entry{Index: new(uint64(1)), Term: new(uint64(1))}
	if old {
		entry.Data = []byte("\b\a\x12\x03PUT\x1a\n/0/version\"\x053.5.0") // as 3.5 writes the cluster version
	}
	if err := errors.Join(w.Save(&raftpb.HardState{Term: new(uint64(1)), Commit: new(uint64(1))}, []*raftpb.Entry{entry}), w.Close()); err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(dir, "guard.yaml")
	content := fmt.Sprintf("dataDir: %s/data\npeerURLs: [\"http://127.0.0.1:1\"]\nclientURLs: [\"http://127.0.0.1:1\"]\ncluster: {token: t, id: c, replicas: 1}\n", dir)
	if err := os.WriteFile(config, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return &Agent{ConfigFile: config, Name: "main-0", EtcdConfig: filepath.Join(dir, "etcd.yaml"), Witnesses: innocent{}, Log: slog.New(slog.DiscardHandler)}
}

// Only the release that would crash is refused, and only where there is something to crash on.
func TestOldEntriesAreRefused(t *testing.T) {
	for _, c := range []struct {
		release string
		old     bool
		want    int
	}{{"", true, ExitOK}, {"3.6.16", true, ExitOK}, {"3.7.3", false, ExitOK}, {"3.7.3", true, ExitOldEntries}} {
		a := upgraded(t, c.old)
		a.Release = c.release
		err := a.Prepare(t.Context())
		if Code(err) != c.want {
			t.Errorf("%+v: exit code %d: %v", c, Code(err), err)
		}
		if _, written := os.Stat(a.EtcdConfig); (written == nil) != (c.want == ExitOK) {
			t.Errorf("%+v: etcd's configuration: %v", c, written)
		}
		want := "ErrOldEntries: the log has entries written by etcd 3.5: etcd 3.7.3 would crash on them (entry 1, and the last snapshot is of entry 0); nothing is damaged: start the 3.6 version that ran before, and let it write a snapshot of its log first, which takes more writes than its --snapshot-count (10000 by default)"
		if err != nil && Reason(err) != want {
			t.Errorf("got  %s\nwant %s", Reason(err), want)
		}
	}
}

// The controller asks the agent that runs beside etcd. What is no yes and no no is an error.
func TestOldEntriesAreTold(t *testing.T) {
	ask := func(a *Agent) (rejoin.Witness, error) {
		server := httptest.NewServer(a.routes(t.Context()))
		defer server.Close()
		return AskOldEntries(t.Context(), server.Client(), server.Listener.Addr().String())
	}
	for old, want := range map[bool]rejoin.Witness{
		true:  {Answer: rejoin.Yes, Why: "entry 1, and the last snapshot is of entry 0"},
		false: {Answer: rejoin.No, Why: "none after the snapshot of entry 0"},
	} {
		if got, err := ask(upgraded(t, old)); err != nil || got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	log := func(a *Agent) string { return filepath.Join(filepath.Dir(a.ConfigFile), "data", "member", "wal") }
	empty, damaged := upgraded(t, true), upgraded(t, true)
	if err := errors.Join(os.RemoveAll(log(empty)), os.Truncate(filepath.Join(log(damaged), "0000000000000000-0000000000000000.wal"), 30)); err != nil {
		t.Fatal(err)
	}
	if got, err := ask(empty); err != nil || got.Answer != rejoin.No {
		t.Errorf("without a log: %q, %v", got, err)
	}
	if got, err := ask(damaged); err == nil || !strings.HasPrefix(err.Error(), "the agent cannot read the volume: ") {
		t.Errorf("with a damaged log: %q, %v", got, err)
	}
	older := httptest.NewServer(http.NotFoundHandler())
	defer older.Close()
	if got, err := AskOldEntries(t.Context(), older.Client(), older.Listener.Addr().String()); err == nil || !strings.HasSuffix(err.Error(), "returned HTTP status 404: its member has not started, or the agent is an older version") {
		t.Errorf("an agent that does not know the question: %q, %v", got, err)
	}
}
