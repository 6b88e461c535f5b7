package disk

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/windows"
)

// TryLock locks a file against other processes, or tells that one of them has it. The lock
// ends with the process.
func TryLock(file *os.File) (bool, error) {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	err := windows.LockFileEx(windows.Handle(file.Fd()), flags, 0, 1, 0, &windows.Overlapped{})
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return false, nil
	}
	return err == nil, err
}

// claim has nothing to do: nobody can remove a file that is open.
func claim(*os.File) bool { return true }

func removeUnclaimed(path string) error {
	err := os.Remove(path)
	if errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return err
}

// owned and writable are left to the folder that a file lies in: what is in a user's profile,
// such as the folder for temporary files, is nobody else's.
func owned(fs.FileInfo) bool    { return true }
func writable(fs.FileInfo) bool { return false }
