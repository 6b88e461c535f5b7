package disk_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/internal/base/disk"
)

// Whoever reads a file that is replaced keeps what it has opened, and the next one reads
// what is new.
func TestReplaceWhileOthersRead(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "a")
	if err := errors.Join(os.WriteFile(name, []byte("old"), 0o600), os.Mkdir(filepath.Join(dir, "below"), 0o700)); err != nil {
		t.Fatal(err)
	}
	old, err := disk.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	for _, fresh := range []string{filepath.Join(dir, "b"), filepath.Join(dir, "below", "c")} {
		if err := os.WriteFile(fresh, []byte(fresh), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := disk.Replace(fresh, name); err != nil {
			t.Fatal(err)
		}
		if is, err := os.ReadFile(name); err != nil || string(is) != fresh {
			t.Errorf("the next one reads %q, %v; want %q", is, err, fresh)
		}
		if _, err := os.Stat(fresh); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s has its old name, too: %v", fresh, err)
		}
	}
	if is, err := io.ReadAll(old); err != nil || string(is) != "old" {
		t.Errorf("the first one reads %q, %v", is, err)
	}
	if err := errors.Join(os.Remove(name), old.Close(), disk.SyncFolder(dir)); err != nil {
		t.Error(err)
	}
	if _, err := disk.Open(name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("open a file that is gone: %v", err)
	}
}
