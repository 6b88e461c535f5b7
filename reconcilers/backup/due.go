package backup

import "time"

// firstPause is the wait after an attempt that failed; it doubles up to lastPause.
const (
	firstPause = time.Minute
	lastPause  = time.Hour
)

// patience is how often in a row no snapshot could be taken, and since when.
type patience struct {
	failures int
	last     time.Time
}

// until is when the next attempt may be made.
func (p patience) until() time.Time {
	if p.failures == 0 {
		return time.Time{}
	}
	return p.last.Add(min(firstPause<<min(p.failures-1, 6), lastPause))
}
