package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/disk"
)

// spillPrefix begins the names of the files that Spill makes.
const spillPrefix = "quorate-spill-"

// MaxSize is the size limit of one snapshot, in bytes. etcd advises against databases above 8 GiB.
const MaxSize = 10 << 30

// Spill has fill write a snapshot, in plain or not, into a file of dir, the system's folder for
// temporary files if that is empty, until erase removes it. size is about what it has, for
// which there has to be room; 0 if that is not known. The file is readable by this user alone, and visible to whoever
// looks after the disk. A process that is killed leaves it; the next Spill in that folder
// removes it. What fill fails with is given as it is; ErrWorker is for the file itself, and
// for a disk that has no room for it. The file counts towards the share in ctx; see WithShare.
func Spill(ctx context.Context, dir string, size int64, fill func(io.Writer) error) (path string, erase func() error, err error) {
	dir = cmp.Or(dir, os.TempDir())
	_ = disk.Sweep(dir, spillPrefix) // what cannot be removed takes room, and that is looked at
	file, err := disk.Temp(dir, spillPrefix)
	if err != nil {
		return "", nil, fmt.Errorf("%w: create a temporary file for the snapshot: %w", ErrWorker, err)
	}
	s := &spill{file: file, share: shareOf(ctx)}
	if s.to, err = disk.Sparing(file, size, MaxSize); err == nil {
		err = s.reserve(size)
	}
	if err != nil {
		return "", nil, errors.Join(blamed(err), s.erase())
	}
	if err := fill(s); err != nil {
		return "", nil, errors.Join(err, s.erase())
	}
	return file.Name(), s.erase, nil
}

// spill is a file that counts towards a share.
type spill struct {
	file           *os.File
	to             io.Writer
	share          *share
	size, reserved int64
}

func (s *spill) Write(p []byte) (int, error) {
	s.size += int64(len(p))
	if err := s.reserve(s.size); err != nil {
		return 0, blamed(err)
	}
	n, err := s.to.Write(p)
	return n, blamed(err)
}

// reserve makes the file count with at least this size.
func (s *spill) reserve(size int64) error {
	more := max(0, size-s.reserved)
	if err := s.share.takeDisk(filepath.Dir(s.file.Name()), more); err != nil {
		return err
	}
	s.reserved += more
	return nil
}

// blamed has the disk be why a file cannot be written, unless the snapshot is too large.
func blamed(err error) error {
	if err == nil || errors.Is(err, disk.ErrLarge) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrWorker, err)
}

func (s *spill) erase() error {
	defer s.share.returnDisk(s.reserved)
	s.reserved = 0
	return errors.Join(s.file.Close(), os.Remove(s.file.Name()))
}
