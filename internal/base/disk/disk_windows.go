package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/windows"
)

// Open opens a file for reading. Others can replace or delete it meanwhile, which
// os.Open does not let them do here.
func Open(path string) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	const others = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	file, err := windows.CreateFile(name, windows.GENERIC_READ, others, nil, windows.OPEN_EXISTING, windows.FILE_ATTRIBUTE_NORMAL, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(file), path), nil
}

// GiveToDirOwner does nothing, because a new file inherits the permissions of its directory.
func GiveToDirOwner(*os.File) {}

// How long Replace waits for whoever has the file open, which may be a virus scanner.
const (
	busyWait  = 2 * time.Second
	busyPause = 20 * time.Millisecond
)

// Replace moves a file, which is in the folder of to or below it, to that name, in place
// of one that has it. The file must be closed. A Root's Rename replaces what others have
// open where the file system can, and os.Rename does not.
func Replace(from, to string) error {
	dir := filepath.Dir(to)
	below, err := filepath.Rel(dir, from)
	if err != nil {
		return err
	}
	folder, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	for end := time.Now().Add(busyWait); ; time.Sleep(busyPause) {
		err := folder.Rename(below, filepath.Base(to))
		busy := errors.Is(err, windows.ERROR_ACCESS_DENIED) || errors.Is(err, windows.ERROR_SHARING_VIOLATION)
		if !busy || time.Now().After(end) {
			return errors.Join(err, folder.Close())
		}
	}
}

// SyncFolder does nothing: NTFS keeps a journal of names, and no folder can be synced.
func SyncFolder(string) error { return nil }
