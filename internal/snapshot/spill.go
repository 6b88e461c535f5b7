package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"

	"github.com/quorate/quorate/internal/disk"
)

// spillPrefix begins the names of the files that Spill makes.
const spillPrefix = "quorate-spill-"

// Bounds of what lies on the disk for a while, in bytes.
const (
	// MaxSize is that of one snapshot. etcd advises against databases above 8 GiB.
	MaxSize = 10 << 30
	// maxSpilled is for all snapshots that this process has there at once: the volume of the
	// manager's pod has 20 GiB, and a pod that exceeds its volume is evicted.
	maxSpilled = 16 << 30
)

// spilled is what this process has on the disk.
var spilled atomic.Int64

// Spill has fill write a snapshot, in plain or not, into a file of dir, the system's folder for
// temporary files if that is empty, until erase removes it. size is about what it has, for
// which there has to be room; 0 if that is not known. The file is readable by this user alone, and visible to whoever
// looks after the disk. A process that is killed leaves it; the next Spill in that folder
// removes it. What fill fails with is given as it is; ErrWorker is for the file itself, and
// for a disk that has no room for it.
func Spill(dir string, size int64, fill func(io.Writer) error) (path string, erase func() error, err error) {
	dir = cmp.Or(dir, os.TempDir())
	_ = disk.Sweep(dir, spillPrefix) // what cannot be removed takes room, and that is looked at
	file, err := disk.Temp(dir, spillPrefix)
	if err != nil {
		return "", nil, fmt.Errorf("%w: create a temporary file for the snapshot: %w", ErrWorker, err)
	}
	s := &spill{file: file}
	if s.to, err = disk.Sparing(file, size, MaxSize); err != nil {
		return "", nil, errors.Join(blamed(err), s.erase())
	}
	if err := fill(s); err != nil {
		return "", nil, errors.Join(err, s.erase())
	}
	return file.Name(), s.erase, nil
}

// spill is a file that counts.
type spill struct {
	file *os.File
	to   io.Writer
	size int64
}

func (s *spill) Write(p []byte) (int, error) {
	s.size += int64(len(p))
	if all := spilled.Add(int64(len(p))); all > maxSpilled {
		return 0, fmt.Errorf("%w: the snapshots being inspected exceed %d MiB in total", ErrWorker, maxSpilled>>20)
	}
	n, err := s.to.Write(p)
	return n, blamed(err)
}

// blamed has the disk be why a file cannot be written, unless the snapshot is too large.
func blamed(err error) error {
	if err == nil || errors.Is(err, disk.ErrLarge) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrWorker, err)
}

func (s *spill) erase() error {
	spilled.Add(-s.size)
	s.size = 0
	return errors.Join(s.file.Close(), os.Remove(s.file.Name()))
}
