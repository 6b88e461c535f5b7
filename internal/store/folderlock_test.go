//go:build unix

package store_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/store"
)

// Another process holds the lock: whoever writes waits, and no longer than it may.
func TestFolderWaitsForTheLock(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	file, err := os.Create(filepath.Join(dir, ".lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }() // nothing is written to it
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	_, err = s.Create(ctx, "a", []byte("x"))
	if want := "create object a: unreachable: another process holds the store's lock: context deadline exceeded"; err == nil || err.Error() != want {
		t.Errorf("said %v, want %s", err, want)
	}
	if !errors.Is(err, store.ErrUnreachable) {
		t.Errorf("it is no ErrUnreachable: %v", err)
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_UN); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Create(t.Context(), "a", []byte("x")); err != nil {
		t.Errorf("after the lock is free: %v", err)
	}
}
