package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// dirSuffix turns the name of a lock file into that of its directory.
const dirSuffix = ".d"

// TempDir creates a directory for this user alone, whose name begins with prefix, until remove is called. It also
// removes the directories that killed processes have left: each has a lock file beside it while it is in use.
func TempDir(parent, prefix string) (dir string, remove func() error, _ error) {
	_ = Sweep(parent, prefix)        // What is left does not stop this process.
	entries, _ := os.ReadDir(parent) // Temp reports the error.
	for _, e := range entries {
		lock, isOurs := strings.CutSuffix(e.Name(), dirSuffix)
		if !isOurs || !e.IsDir() || !strings.HasPrefix(lock, prefix) {
			continue
		}
		_, gone := os.Lstat(filepath.Join(parent, lock))
		if info, err := e.Info(); err == nil && owned(info) && errors.Is(gone, fs.ErrNotExist) {
			_ = os.RemoveAll(filepath.Join(parent, e.Name()))
		}
	}
	lock, err := Temp(parent, prefix)
	if err != nil {
		return "", nil, err
	}
	release := func() error {
		err := lock.Close()
		_ = os.Remove(lock.Name()) // Another process may have swept it by now.
		return err
	}
	dir = lock.Name() + dirSuffix
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", nil, errors.Join(err, release())
	}
	return dir, func() error { return errors.Join(os.RemoveAll(dir), release()) }, nil
}
