//go:build unix

package standalone

import (
	"os"
	"os/signal"
	"syscall"
)

// snapshotCommand names no process ID, which is different inside a container.
const snapshotCommand = "pkill -USR1 -x quorate"

func notifyOfRequests(requests chan<- os.Signal) { signal.Notify(requests, syscall.SIGUSR1) }
