package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Temp makes a file by a random name that begins with prefix, for this user alone. It keeps its
// name, so that whoever looks after the disk sees what it takes. Sweep leaves it alone while
// this process has it open.
func Temp(dir, prefix string) (*os.File, error) {
	for {
		file, err := os.CreateTemp(dir, prefix) // mode 0600
		if err != nil {
			return nil, err
		}
		if claim(file) {
			return file, nil
		}
		_, _ = file.Close(), os.Remove(file.Name()) // somebody swept it before it was claimed
	}
}

// CompanionSuffix follows the name of a file of Temp in that of a file which Sweep leaves alone as long as the first one exists.
const CompanionSuffix = ".companion"

// Sweep removes the files that Temp made of processes that have ended.
func Sweep(dir, prefix string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		if holder, ok := strings.CutSuffix(e.Name(), CompanionSuffix); ok {
			if _, err := os.Lstat(filepath.Join(dir, holder)); err == nil { // It sorts first, so it has been swept.
				continue
			}
		}
		if e.Type().IsRegular() && strings.HasPrefix(e.Name(), prefix) {
			errs = append(errs, removeUnclaimed(filepath.Join(dir, e.Name())))
		}
	}
	return errors.Join(errs...)
}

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
