package worker

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/snapshot"
)

// logSize is what etcd sets aside for its log, in bytes (server/storage/wal).
const logSize = 64 << 20

// roomFor fails where a restored copy of a file does not fit into a folder: a disk that
// is full in the midst of it would look like damage. spare is how many bytes must stay free.
func roomFor(path, dir string, spare uint64) error {
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("%w: %w", snapshot.ErrWorker, err)
	}
	free, err := disk.Free(dir)
	if err != nil {
		return fmt.Errorf("%w: check the free space in %s: %w", snapshot.ErrWorker, dir, err)
	}
	return fits(uint64(info.Size())+logSize+spare, free)
}

func fits(needed, free uint64) error {
	if needed <= free {
		return nil
	}
	return fmt.Errorf("%w: a restored copy needs %d MiB, but the disk has only %d MiB free; free up disk space", snapshot.ErrWorker, needed>>20, free>>20)
}

// blamed is whose fault an error of a restore is: what the system refuses is none of the
// snapshot's.
func blamed(err error) error {
	if _, refused := errors.AsType[syscall.Errno](err); refused {
		return snapshot.ErrWorker
	}
	return snapshot.ErrDamaged
}
