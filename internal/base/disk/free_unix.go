//go:build unix

package disk

import "golang.org/x/sys/unix"

// Space returns the bytes that this user can still write below a directory, and the size of its file system.
func Space(dir string) (free, total uint64, _ error) {
	var disk unix.Statfs_t
	if err := unix.Statfs(dir, &disk); err != nil {
		return 0, 0, err
	}
	return disk.Bavail * uint64(disk.Bsize), disk.Blocks * uint64(disk.Bsize), nil
}
