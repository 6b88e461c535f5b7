//go:build unix

package tombstone

import "syscall"

func setDataLimit(size uint64) error {
	return syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: size, Max: size})
}
