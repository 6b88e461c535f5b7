package backup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/quorate/quorate/internal/base/disk"
)

// checkEditable fails if a file in dir can be written only once and in order, as on a mounted bucket. A database needs more.
// A directory that takes no file at all passes, because whatever writes there next has a better message.
func checkEditable(dir string) error {
	file, err := os.CreateTemp(dir, workspacePrefix)
	if err != nil {
		return nil
	}
	defer func() { _ = os.Remove(file.Name()) }() // The next workspace removes it otherwise.
	_, err = file.WriteString("ab")
	if errors.Join(err, file.Close()) != nil {
		return nil
	}
	if err := os.Truncate(file.Name(), 1); err != nil {
		return fmt.Errorf("the file system cannot edit files, as a database requires; use a directory on a local disk: %w", err)
	}
	return nil
}

// scratch returns the directory in which the file is built. That is the file's own, if possible, so that no copy is needed.
func (s saveOptions) scratch() string {
	if checkEditable(filepath.Dir(s.path)) != nil {
		return os.TempDir()
	}
	return filepath.Dir(s.path)
}

// deliver is publish for a file that may be on another file system.
func (s saveOptions) deliver(path string) error {
	if err := s.publish(path); !errors.Is(err, syscall.EXDEV) {
		return err
	}
	from, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // It is only read.
	dir := filepath.Dir(s.path)
	_ = disk.Sweep(dir, workspacePrefix) // A killed command leaves an unencrypted part.
	to, err := disk.Temp(dir, workspacePrefix)
	if err != nil {
		return fmt.Errorf("write %s: %w", s.path, err)
	}
	err = disk.WriteTemp(to, func(file *os.File) error {
		_, err := io.Copy(file, from)
		return err
	}, func() error {
		if err := s.checkPath(); err != nil {
			return err
		}
		return disk.Replace(to.Name(), s.path)
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", s.path, err)
	}
	return nil
}
