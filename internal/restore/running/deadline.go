package running

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore"
)

// writeStop lasts from when a run stops the writes of an etcd with a quorum, or finds them stopped, until it requests a wipe.
type writeStop struct {
	began time.Time
	limit time.Duration
	// followsWipe is set if an earlier run has requested a wipe, which may still end the quorum.
	followsWipe bool
	// hasStalled is set if the snapshot has given up before the deadline. A longer deadline must not turn a pause into a wipe.
	hasStalled bool
	// lastErr is why the snapshot last failed, other than for a lack of time.
	lastErr error
}

func (s *writeStop) left(now time.Time) time.Duration { return s.limit - now.Sub(s.began) }

var errWriteStopOverdue = errors.New("the deadline of the write stop has passed")

// trackWriteStop starts the deadline once it applies.
func (r *run) trackWriteStop() {
	if m := r.marker; r.stop == nil && m.WritesStopped && len(r.servingNodes()) > 0 {
		r.stop = &writeStop{began: r.Clock.Now(), limit: m.WriteStopDeadline(), followsWipe: r.isWipeRequested()}
	}
}

func (r *run) isWipeRequested() bool {
	return slices.ContainsFunc(r.marker.Nodes, func(n restore.Node) bool { return n.ResetAt != nil })
}

// canServeAgain reports whether a write stop is in progress that can still end with the old etcd.
func (r *run) canServeAgain() bool {
	return r.stop != nil && r.marker.Step == v1alpha1.StepWiping && (!r.stop.followsWipe || len(r.servingNodes()) > 0)
}

func (r *run) isWriteStopOverdue() bool {
	return r.canServeAgain() && (r.stop.hasStalled || r.stop.left(r.Clock.Now()) <= 0)
}

// nextPause keeps a backoff from outlasting the deadline.
func (r *run) nextPause() time.Duration {
	if r.stop != nil {
		if left := r.stop.left(r.Clock.Now()); left > 0 {
			return min(r.pause, left)
		}
	}
	return r.pause
}

// writeStopFailure ends with the command that resumes the restore with a longer deadline.
func (r *run) writeStopFailure() string {
	cause := "The object store may be too slow or unreachable."
	if err := r.stop.lastErr; err != nil && r.safetyPhase != safetyFinal {
		cause = fmt.Sprintf("The last error was: %.200s. To give up the writes that the snapshot lacks, resume with --without-undo.", conditions.OneLine(err))
	}
	what := fmt.Sprintf("The safety snapshot cannot be completed within the write stop's deadline of %s, so Quorate resumes etcd's writes. %s", r.stop.limit, cause)
	if !r.stop.followsWipe {
		what += " No node was wiped."
	}
	if own := r.marker.Own; own != "" {
		what += fmt.Sprintf(" %s has already left etcd.", own)
	}
	return fmt.Sprintf("%s --write-stop-deadline %s", r.failure(what), min(2*r.stop.limit, restore.MaxWriteStop))
}
