//go:build unix

package store

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// arrivalOf returns the inode's change time, which a rename sets, and which no copy can keep.
func arrivalOf(file *os.File) (time.Time, error) {
	var stat unix.Stat_t
	err := unix.Fstat(int(file.Fd()), &stat)
	return time.Unix(stat.Ctim.Unix()), err
}
