package disk

import (
	"errors"
	"fmt"
	"os"
)

// ErrShared: a folder for secrets is another user's, or others could write into it.
var ErrShared = errors.New("it is not private to the current user")

// Private makes a folder for this user alone. One that is there already is used only if it is
// this user's, and nobody else can have put anything into it: what a process finds in its
// folder after a restart it goes by.
func Private(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() || !owned(info) {
		return shared(dir)
	}
	if info.Mode().Perm() == 0o700 {
		return nil
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return err
	}
	left, err := os.ReadDir(dir)
	if len(left) > 0 && writable(info) {
		return shared(dir)
	}
	return err
}

func shared(dir string) error {
	return fmt.Errorf("directory %s cannot be used: %w; remove it or choose another directory", dir, ErrShared)
}
