//go:build unix

package disk

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// Open opens a file for reading. Others can replace or delete it meanwhile.
func Open(path string) (*os.File, error) { return os.Open(path) }

// GiveToDirOwner gives a file that root has just created to the owner of its directory, or to the group that may write there, who could
// otherwise not open it. It does nothing on a file system that does not allow that.
func GiveToDirOwner(file *os.File) {
	if os.Geteuid() != 0 {
		return
	}
	dir, err := os.Stat(filepath.Dir(file.Name()))
	if err != nil {
		return
	}
	switch owner := dir.Sys().(*syscall.Stat_t); {
	case owner.Uid != 0:
		_ = file.Chown(int(owner.Uid), int(owner.Gid))
	case owner.Gid != 0 && dir.Mode()&0o020 != 0 && file.Chown(0, int(owner.Gid)) == nil:
		_ = file.Chmod(0o660)
	}
}

// Replace moves a file, which is in the folder of to or below it, to that name, in place
// of one that has it. It returns once the name is on disk.
func Replace(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(to))
}

// SyncFolder returns once the names in a folder are on disk. Where the file system cannot sync a folder, as on CIFS,
// nothing more can be done for them, so that is no error.
func SyncFolder(dir string) error {
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	err = folder.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	return errors.Join(err, folder.Close())
}
