package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// spared is what stays free of a disk, in bytes: others live on it too, and a node whose disk
// is full evicts its pods.
const spared = 64 << 20

var (
	// ErrFull: the disk has no room for the file.
	ErrFull = errors.New("not enough disk space")
	// ErrLarge: more is written than was said.
	ErrLarge = errors.New("size limit exceeded")
)

// Sparing writes to a file that takes at most so many bytes, and leaves some of its disk free.
// It fails at once with ErrFull if least, which is known to come, does not fit.
func Sparing(file *os.File, least, most int64) (io.Writer, error) {
	if least > most {
		return nil, fmt.Errorf("%w: %d MiB, and the limit is %d MiB", ErrLarge, least>>20, most>>20)
	}
	s := &sparing{file: file, dir: filepath.Dir(file.Name()), left: most, most: most}
	return s, s.room(least)
}

type sparing struct {
	file       *os.File
	dir        string
	left, most int64
}

func (s *sparing) Write(p []byte) (int, error) {
	if s.left -= int64(len(p)); s.left < 0 {
		return 0, fmt.Errorf("%w: more than %d MiB", ErrLarge, s.most>>20)
	}
	if err := s.room(int64(len(p))); err != nil {
		return 0, err
	}
	return s.file.Write(p)
}

func (s *sparing) room(more int64) error {
	free, err := Free(s.dir)
	if err != nil {
		return fmt.Errorf("check the free space in %s: %w", s.dir, err)
	}
	return fits(s.dir, more, free)
}

// Free returns the bytes that this user can still write below a directory.
func Free(dir string) (uint64, error) {
	free, _, err := Space(dir)
	return free, err
}

// HasRoom reports whether Sparing could write so many more bytes into a directory.
func HasRoom(dir string, more int64) bool { return (&sparing{dir: dir}).room(more) == nil }

func fits(dir string, more int64, free uint64) error {
	if free >= spared+uint64(more) {
		return nil
	}
	return fmt.Errorf("%w: %s has %d MiB free, of which %d MiB are reserved, and %d MiB are needed; free up disk space", ErrFull, dir, free>>20, spared>>20, (more+1<<20-1)>>20)
}

// SizeOf adds up the sizes of the files below a directory, as far as they can be read.
func SizeOf(dir string) (size int64) {
	_ = filepath.Walk(dir, func(_ string, info os.FileInfo, err error) error { // The function returns no error.
		if err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		return nil
	})
	return size
}
