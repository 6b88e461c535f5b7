//go:build unix

package store

import (
	"time"

	"golang.org/x/sys/unix"
)

// arrivalOf returns the inode's change time, which a rename sets, and which no copy can keep. The birth time
// would ignore chmod, but the pruning would then delete the only copy of a snapshot that was moved back.
func arrivalOf(path string) (time.Time, error) {
	var stat unix.Stat_t
	err := unix.Stat(path, &stat)
	return time.Unix(stat.Ctim.Unix()), err
}
