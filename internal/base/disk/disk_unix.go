//go:build unix

package disk

import (
	"errors"
	"os"
	"path/filepath"
)

// Open opens a file for reading. Others can replace or delete it meanwhile.
func Open(path string) (*os.File, error) { return os.Open(path) }

// Replace moves a file, which is in the folder of to or below it, to that name, in place
// of one that has it. It returns once the name is on disk.
func Replace(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(to))
}

// SyncFolder returns once the names in a folder are on disk.
func SyncFolder(dir string) error {
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}
