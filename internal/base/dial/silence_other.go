//go:build !linux

package dial

import (
	"syscall"
	"time"
)

// limitSilence does nothing, because only Linux has the option.
func limitSilence(syscall.RawConn, time.Duration) {}
