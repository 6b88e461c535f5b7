package dial

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// limitSilence has the kernel end a connection whose peer has acknowledged nothing, or accepted no
// more data, for the given time.
func limitSilence(conn syscall.RawConn, limit time.Duration) {
	// Some sandboxes lack the option. The deadline of each call still applies there.
	_ = conn.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
	})
}
