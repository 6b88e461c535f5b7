package running

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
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
}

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

func (r *run) isWriteStopOverdue() bool {
	if r.stop == nil || r.marker.Step != v1alpha1.StepWiping {
		return false
	}
	canServeAgain := !r.stop.followsWipe || len(r.servingNodes()) > 0
	return canServeAgain && (r.stop.hasStalled || r.Clock.Since(r.stop.began) >= r.stop.limit)
}

// writeStopFailure ends with the command that resumes the restore with a longer deadline.
func (r *run) writeStopFailure() string {
	what := fmt.Sprintf("The safety snapshot cannot be completed within the write stop's deadline of %s, so Quorate resumes etcd's writes. The object store may be too slow.", r.stop.limit)
	if !r.stop.followsWipe {
		what += " No node was wiped."
	}
	if own := r.marker.Own; own != "" {
		what += fmt.Sprintf(" %s has already left etcd.", own)
	}
	return fmt.Sprintf("%s --write-stop-deadline %s", r.failure(what), min(2*r.stop.limit, restore.MaxWriteStop))
}
