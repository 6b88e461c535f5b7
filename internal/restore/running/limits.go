package running

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
)

// Limits are how long things may take; 0 is the default.
type Limits struct {
	restoring.Limits
	// Hold is how long an owner is one without renewing it (15m), Margin how long
	// before its end it stops acting: clocks may differ by as much (a fifth of it).
	Hold, Margin time.Duration
	// Poll is the time between two looks once etcd is recovered (3s); until then, while no
	// API answers, it is a sixth of that. Note is the time between two notes that are saved
	// in the store (5s).
	Poll, Note time.Duration
}

func (l Limits) filled() Limits {
	l.Limits = l.Limits.Filled()
	l.Hold = cmp.Or(l.Hold, restore.DefaultHold)
	l.Margin = cmp.Or(l.Margin, l.Hold/5)
	l.Poll, l.Note = cmp.Or(l.Poll, 3*time.Second), cmp.Or(l.Note, 5*time.Second)
	return l
}

// bytesPerMinute is how much of a database the slowest node copies and opens.
const bytesPerMinute = 256 << 20

// forSize extends the limits of the steps that copy or open the whole database. Talos reports no progress for
// them, and wiping a node that is merely slow would start its work again.
func (l Limits) forSize(bytes int64) Limits {
	each := time.Duration(bytes/bytesPerMinute) * time.Minute
	l.Grace += each
	l.Learner += each
	l.Recover += 2 * each // The upload and the recovery.
	l.All += 8 * each     // Up to six more nodes join, one after the other.
	return l
}

const (
	// storeTimeout bounds a call of the store for the marker, whose client has bounds of its
	// own as well.
	storeTimeout = 10 * time.Second
	// storeBackoff is how long a store that did not answer is not asked again by what can
	// do without it.
	storeBackoff = 15 * time.Second
	// yieldFor is how long a hold lasts that is given up.
	yieldFor = time.Minute
	// leaveSlack is how much longer than a leave the hold lasts.
	leaveSlack = time.Minute
	// observeTimeout bounds one look at all nodes.
	observeTimeout = time.Minute
	// outagePolls is how many times more often the nodes are polled while no API answers.
	outagePolls = 6
	// maxPause is the longest pause after acts that failed.
	maxPause = 30 * time.Second
	// lastSaveTimeout is how long the end of the job waits for a store that is away.
	lastSaveTimeout = 10 * time.Minute
)
