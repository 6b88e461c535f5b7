package plan

import (
	"fmt"
	"math"
)

// WriteStop is how long a kind of restore stops writes, in seconds. The values are those of databases with small keys in
// docs/operate/performance.md, which take the longest.
type WriteStop struct{ fixed, perGiB float64 }

var (
	// StagedStop is for an Etcd whose members restart on staged data, and only have to open it.
	StagedStop = WriteStop{15, 8}
	// SeededStop is for an Etcd whose data is built after the members have stopped.
	SeededStop = WriteStop{20, 15}
	// talosStop excludes the nodes' reboot, which depends on the hardware.
	talosStop = WriteStop{45, 15}
)

// Seconds returns the estimate for a database of size bytes, rounded so that it does not look exact.
func (w WriteStop) Seconds(size int64) int64 {
	const step = 5
	return step * int64(math.Round((w.fixed+w.perGiB*float64(size)/(1<<30))/step))
}

// About describes an estimate.
func About(seconds int64) string {
	if seconds < 120 {
		return fmt.Sprintf("about %d seconds", seconds)
	}
	return fmt.Sprintf("about %d minutes", (seconds+30)/60)
}
