package agent

import (
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
)

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestCorruptMemberIsNotReady(t *testing.T) {
	a := upgraded(t, false) // Its member's ID is a.
	dir := filepath.Dir(a.ConfigFile)
	for ids, want := range map[string]error{"b,a": errCorrupt, "ab,ba": nil} {
		writeFile(t, filepath.Join(dir, CorruptMembersFile), ids)
		if err := a.checkNotCorrupt(filepath.Join(dir, "data")); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", ids, err, want)
		}
	}
}

func TestDamagedWAL(t *testing.T) {
	a := upgraded(t, false)
	if got := a.damage(t.Context()); got.Answer != rejoin.No {
		t.Errorf("an intact WAL: %+v", got)
	}
	writeFile(t, filepath.Join(filepath.Dir(a.ConfigFile), "data", "member", "wal", "0000000000000000-0000000000000000.wal"), "this is not what etcd writes")
	if got := a.damage(t.Context()); got.Answer != rejoin.Yes {
		t.Errorf("an overwritten WAL: %+v", got)
	}
}

func TestIsBusy(t *testing.T) {
	for _, c := range []struct {
		file string
		age  time.Duration
		want bool
	}{{"snap/db", 0, true}, {"snap/db.tmp.123", 0, true}, {"wal/0-0.wal", 0, true}, {"snap/db", 2 * busyWithin, false}} {
		dataDir, at := t.TempDir(), time.Now().Add(-c.age)
		path := filepath.Join(dataDir, "member", c.file)
		writeFile(t, path, "")
		if err := os.Chtimes(path, at, at); err != nil || isBusy(dataDir) != c.want {
			t.Errorf("%+v: %t, %v", c, !c.want, err)
		}
	}
}

// A wrong owner or a detached volume says nothing about the data. The test uses a link to itself,
// because root can read a file with any mode.
func TestInaccessibleWALIsNotDamaged(t *testing.T) {
	for _, name := range []string{"0000000000000000-0000000000000000.wal", "0000000000000001-0000000000000002.wal"} {
		a := upgraded(t, false)
		dataDir := filepath.Join(filepath.Dir(a.ConfigFile), "data")
		path := filepath.Join(dataDir, "member", "wal", name)
		if err := errors.Join(os.RemoveAll(path), os.Symlink(name, path)); err != nil {
			t.Fatal(err)
		}
		if got := a.damage(t.Context()); got.Answer != rejoin.Unreadable {
			t.Errorf("%s: the check for damage answers %+v", name, got)
		}
		server := httptest.NewServer(a.diskHandler(t.Context(), false))
		report, err := AskDisk(t.Context(), server.Client(), server.Listener.Addr().String())
		server.Close()
		if err != nil || report.State == rejoin.UnreadableWAL || report.State == rejoin.HasWAL {
			t.Errorf("%s: the disk report is %+v, %v", name, report, err)
		}
		refusal := judgedError{errors.New("refused"), Judgement{Facts: rejoin.Facts{Disk: rejoin.ReadDisk(dataDir)}}}
		if got := ParseResult(TerminationMessage(refusal)); got.Disk == rejoin.UnreadableWAL {
			t.Errorf("%s: the termination message says %+v", name, got)
		}
	}
}
