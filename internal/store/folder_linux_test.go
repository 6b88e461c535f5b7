package store_test

import (
	"errors"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/store"
)

func TestFolderListsAnUnreadableFile(t *testing.T) {
	t.Chdir(t.TempDir())
	expect(t, "write", errors.Join(os.Chmod(".", 0o755), os.WriteFile("etcd-old.db", []byte("old"), 0)), nil)
	s := claim(t, ".", "node", 0)
	if os.Geteuid() == 0 { // Root can read every file, so this thread acts as the user nobody.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		expect(t, "become nobody", unix.Setfsuid(65534), nil)
		defer func() { expect(t, "become root", unix.Setfsuid(0), nil) }()
	}
	_, err := s.Stat(t.Context(), "etcd-old.db")
	expect(t, "stat", err, store.ErrDenied)
	var size int64
	for info, err := range s.List(t.Context(), "etcd-") {
		expect(t, "list", err, nil)
		size += info.Size
	}
	if size != 3 {
		t.Errorf("listed %d bytes, want 3", size)
	}
}
