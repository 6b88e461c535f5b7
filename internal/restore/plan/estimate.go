package plan

import (
	"fmt"
	"math"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
)

// WriteStop is how long a kind of restore stops writes, in seconds. The values are rough, because the number of keys
// matters more than the size. docs/operate/performance.md has measurements.
type WriteStop struct{ fixed, perGiB float64 }

var (
	// StagedStop is for an Etcd whose members restart on staged data, and only have to open it.
	StagedStop = WriteStop{15, 8}
	// SeededStop is for an Etcd whose data is built after the members have stopped.
	SeededStop = WriteStop{20, 15}
	// TalosStop excludes the nodes' reboot, which depends on the hardware.
	TalosStop = WriteStop{45, 15}
)

// Seconds returns the estimate for a database of size bytes, rounded so that it does not look exact.
func (w WriteStop) Seconds(size int64) int64 {
	const step = 5
	return step * int64(math.Round((w.fixed+w.perGiB*float64(size)/(1<<30))/step))
}

// WriteStopDeadline returns how long the restore of a database of size bytes may stop an Etcd's writes. The default
// allows for a restore without staging that follows a whole safety snapshot.
func WriteStopDeadline(e *v1alpha1.Etcd, choice *v1alpha1.SnapshotChoice, size int64) time.Duration {
	if current := e.Status.Space.Size; current != nil && !choice.WithoutUndo {
		size += current.Value()
	}
	return restore.WriteStopDeadline(choice.WriteStopDeadlineSeconds, size)
}

// About describes an estimate.
func About(seconds int64) string {
	if seconds < 120 {
		return fmt.Sprintf("about %d seconds", seconds)
	}
	return fmt.Sprintf("about %d minutes", (seconds+30)/60)
}

// RecoveryStep is the step of a Talos restore that ends the time without writes, with the estimate of that time.
func RecoveryStep(node string, seconds int64) string {
	return fmt.Sprintf("Recover etcd on %s from the snapshot; the Kubernetes API is unavailable from the wipe until this step completes, for %s plus the time of a reboot",
		node, About(seconds))
}
