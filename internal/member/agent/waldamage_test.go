package agent

import (
	"bytes"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/guard/rejoin"
)

func TestDamagedRecordInTheNewestSegment(t *testing.T) {
	a := upgraded(t, true)
	path := filepath.Join(filepath.Dir(a.ConfigFile), "data", "member", "wal", "0000000000000000-0000000000000000.wal")
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, path, string(bytes.Replace(content[:4096], []byte("3.5.0"), []byte("3.5.1"), 1)))
	if got := a.damage(t.Context()); got.Answer != rejoin.Yes {
		t.Errorf("the check for damage answers %+v", got)
	}
	if got := a.oldEntries(t.Context()); got.Answer != rejoin.Unreadable {
		t.Errorf("the check for old entries answers %+v", got)
	}
	server := httptest.NewServer(a.diskHandler(t.Context(), true))
	defer server.Close()
	if report, err := AskDisk(t.Context(), server.Client(), server.Listener.Addr().String()); err != nil || report.State != rejoin.UnreadableWAL {
		t.Errorf("the disk report is %+v, %v", report, err)
	}
}

func TestWALThatIsBeingWrittenIsNotDamaged(t *testing.T) {
	a := upgraded(t, false)
	w, err := wal.Open(nil, filepath.Join(filepath.Dir(a.ConfigFile), "data", "member", "wal"), &walpb.Snapshot{})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, _, err := w.ReadAll(); err != nil {
		t.Fatal(err)
	}
	w.SetUnsafeNoFsync()
	var writer sync.WaitGroup
	defer writer.Wait()
	done := make(chan struct{})
	writer.Go(func() {
		defer close(done)
		var err error
		for index := uint64(2); index < 20_000 && err == nil; index++ {
			entry := &raftpb.Entry{Index: new(index), Term: new(uint64(1)), Data: bytes.Repeat([]byte("x"), int(index%700))}
			err = w.Save(&raftpb.HardState{Term: new(uint64(1)), Commit: new(index)}, []*raftpb.Entry{entry})
		}
		if err := errors.Join(err, w.Close()); err != nil {
			t.Error(err)
		}
	})
	for {
		if got := a.damage(t.Context()); got.Answer != rejoin.No {
			t.Fatalf("the check for damage answers %+v", got)
		}
		select {
		case <-done:
			return
		default:
		}
	}
}
