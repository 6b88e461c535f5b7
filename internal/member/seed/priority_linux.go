package seed

import (
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

const (
	lowNice = 10
	// lowIOPriority is the last level of the best-effort class (see ioprio_set(2)). In the idle class, the job could
	// starve while the member waits for it in the file system's journal.
	lowIOPriority    = 2<<13 | 7
	ioprioWhoProcess = 1
)

// LowerPriority lets other processes go first, at the processor and at the disk.
func LowerPriority() error {
	// Linux keeps priorities for each thread, and a new thread inherits those of its creator.
	threads, err := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		if _, _, errno := unix.Syscall(unix.SYS_IOPRIO_SET, ioprioWhoProcess, uintptr(id), lowIOPriority); errno != 0 {
			err = errno
		}
		if failed := unix.Setpriority(unix.PRIO_PROCESS, id, lowNice); failed != nil && !errors.Is(failed, unix.EACCES) { // It is lower already.
			err = failed
		}
	}
	return err
}
