package store

import (
	"os"
	"syscall"
	"time"
)

// arrivalOf returns the creation time of a copy, which keeps the modification time.
func arrivalOf(path string) (time.Time, error) {
	stat, err := os.Stat(path)
	if err != nil {
		return time.Time{}, err
	}
	info := stat.Sys().(*syscall.Win32FileAttributeData)
	return time.Unix(0, max(info.CreationTime.Nanoseconds(), info.LastWriteTime.Nanoseconds())), nil
}
