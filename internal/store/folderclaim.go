package store

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/format"
)

var (
	// ErrFull says that a directory's disk has no room for an object.
	ErrFull = errors.New("the disk is full")
	// ErrClaimed says that another process writes to a directory under the same name.
	ErrClaimed = errors.New("another process writes there under the same name")
)

// ClaimFolder opens an existing directory for a backup, until release is called or the process ends. Only one process
// at a time can have a writer's name, which must be valid in a file name. No write leaves the disk less than minFree bytes.
// An object's time is that of its arrival in the directory, even if a copy has kept the modification time.
func ClaimFolder(dir, writer string, minFree int64) (_ Store, release func() error, _ error) {
	f := &folder{dir: dir, writer: writer, minFree: minFree}
	lock, err := f.openLock(lockName + "-" + writer)
	if err != nil {
		return nil, nil, fmt.Errorf("write to directory %s: %w", dir, err)
	}
	isLocked, err := disk.TryLock(lock)
	if isLocked {
		f.claim, err = lock.Stat()
		err = errors.Join(err, f.removeOwnTemps())
	} else if err == nil {
		err = ErrClaimed
	}
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("write to directory %s: %w", dir, err), lock.Close())
	}
	return f, func() error {
		_ = lock.Close() // Nothing was written, and the lock ends in any case. An rclone mount reports an error.
		return nil
	}, nil
}

// checkClaim fails if another directory has taken the path, in which new segments would follow no snapshot.
func (f *folder) checkClaim() error {
	if f.claim == nil {
		return nil
	}
	current, err := os.Stat(f.path(f.claim.Name()))
	err = f.missing(err)
	if errors.Is(err, os.ErrNotExist) || err == nil && !os.SameFile(f.claim, current) {
		return fmt.Errorf("%w: directory %s or its file %s was replaced; check that its disk is mounted, and restart the command",
			ErrSettings, f.dir, f.claim.Name())
	}
	return err
}

// ownTempPrefix ends with a character that no writer's name has.
func (f *folder) ownTempPrefix() string { return tempPrefix + f.writer + "+" }

// removeOwnTemps frees the space of a killed predecessor at once. Sweep follows only a snapshot, which may need that space.
func (f *folder) removeOwnTemps() error {
	entries, err := os.ReadDir(f.dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), f.ownTempPrefix()) {
			err = errors.Join(err, os.Remove(f.path(e.Name())))
		}
	}
	return err
}

// maxUnchecked is how many bytes are written between two checks of the free space, each of which is a request on NFS.
const maxUnchecked = 1 << 20

// sparingWriter fails with ErrFull instead of using the folder's minFree.
type sparingWriter struct {
	folder  *folder
	file    *os.File
	allowed int64
}

func (w *sparingWriter) Write(p []byte) (int, error) {
	size, minFree := int64(len(p)), w.folder.minFree
	if minFree > 0 && size > w.allowed {
		free, err := disk.Free(w.folder.dir)
		if err != nil {
			return 0, fmt.Errorf("check the free space: %w", w.folder.missing(err))
		}
		room := int64(free) - minFree
		if size > room {
			return 0, explain(ErrFull, "the disk would have less than %s free (--min-free)", format.Bytes(minFree))
		}
		w.allowed = min(room, maxUnchecked)
	}
	w.allowed -= size
	return w.file.Write(p)
}
