//go:build unix

package disk

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// TryLock locks a file against other processes, or tells that one of them has it. The lock
// ends with the process.
func TryLock(file *os.File) (bool, error) { return tryLock(file, unix.LOCK_EX) }

func tryLock(file *os.File, how int) (bool, error) {
	err := unix.Flock(int(file.Fd()), how|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) || errors.Is(err, unix.EINTR) {
		return false, nil
	}
	return err == nil, err
}

// claim tells whether the file is this process's. On a disk without locks it is, and stays.
// The lock is a shared one: whoever reads the file as a database has one too.
func claim(file *os.File) bool {
	if locked, err := tryLock(file, unix.LOCK_SH); !locked && err == nil {
		return false
	}
	is, err := file.Stat()
	named, gone := os.Stat(file.Name())
	return errors.Join(err, gone) == nil && os.SameFile(is, named)
}

func removeUnclaimed(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR|unix.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil // it is gone, or another user's
	}
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // nothing was written to it
	if locked, err := TryLock(file); !locked || err != nil {
		return err
	}
	return os.Remove(path)
}

// owned tells whether a file is this user's.
func owned(info fs.FileInfo) bool {
	is, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(is.Uid) == os.Geteuid()
}

// writable tells whether others can write to a file.
func writable(info fs.FileInfo) bool { return info.Mode().Perm()&0o022 != 0 }
