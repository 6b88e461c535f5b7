package restore

import "time"

// The limits of the deadline that a user can choose for a write stop.
const (
	MinWriteStop = 30 * time.Second
	MaxWriteStop = 24 * time.Hour
)

// WriteStopDeadline returns how long a restore may stop writes before its point of no return. If chosenSeconds
// is 0, that is 5 minutes plus 2 minutes for each GiB of size, which is in bytes.
func WriteStopDeadline(chosenSeconds int32, size int64) time.Duration {
	const fixed, perMiB = 5 * time.Minute, 2 * time.Minute / 1024
	if chosenSeconds > 0 {
		return time.Duration(chosenSeconds) * time.Second
	}
	return min((fixed + perMiB*time.Duration(size>>20)).Round(time.Minute), MaxWriteStop)
}
