package agent

import (
	"errors"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/guard/rejoin"
)

// A recovery chooses its founder by the last entry, not by the commit index or by the term of a later election.
func TestDiskReportHasTheEndOfTheLog(t *testing.T) {
	a := upgraded(t, false)
	w, err := wal.Open(nil, filepath.Join(filepath.Dir(a.ConfigFile), "data", "member", "wal"), &walpb.Snapshot{})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, _, err := w.ReadAll(); err != nil {
		t.Fatal(err)
	}
	entries := []*raftpb.Entry{{Term: new(uint64(5)), Index: new(uint64(2))}}
	if err := errors.Join(w.Save(&raftpb.HardState{Term: new(uint64(7)), Commit: new(uint64(1))}, entries), w.Close()); err != nil {
		t.Fatal(err)
	}
	for _, running := range []bool{false, true} {
		server := httptest.NewServer(a.diskHandler(t.Context(), running))
		report, err := AskDisk(t.Context(), server.Client(), server.Listener.Addr().String())
		server.Close()
		if err != nil || report.State != rejoin.HasWAL || report.Term != 5 || report.Index != 2 {
			t.Errorf("running=%t: got %+v, %v, want a log that ends at entry 2 of term 5", running, report, err)
		}
		if report.Name != "main-0" || report.Token != "t" || report.ClusterID != 0xc {
			t.Errorf("running=%t: got %+v, want main-0 of cluster c with token t", running, report)
		}
	}
}

func TestSELinuxLevelOf(t *testing.T) {
	for label, want := range map[string]string{
		"system_u:system_r:container_t:s0:c12,c34\x00": "s0:c12,c34",
		"system_u:system_r:container_t:s0:c1,c2\n":     "s0:c1,c2",
		"system_u:system_r:spc_t:s0-s0:c0.c1023\x00":   "s0-s0:c0.c1023",
		"system_u:system_r:pod_t:s0\x00":               "",
		"cri-containerd.apparmor.d (enforce)\n":        "",
		"kernel\x00":                                   "",
		"":                                             "",
	} {
		if got := seLinuxLevelOf([]byte(label)); got != want {
			t.Errorf("%q: got %q, want %q", label, got, want)
		}
	}
}
