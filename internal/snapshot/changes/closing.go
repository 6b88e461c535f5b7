package changes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// maxUnstored is the longest idle period that any release has listed without storing a segment.
const maxUnstored = time.Hour + skew

// CloseChain stores the idle period that a backup's status has listed after the last segment, as an empty segment.
// A recorder does that when it ends, unless it is killed. Call it while no recorder runs, and before the status
// is replaced. It does nothing if the store has that period, or lacks the segment before it.
func (a Archive) CloseChain(ctx context.Context, listed Recorded) error {
	if listed.Revision == 0 {
		return nil
	}
	tail, found, err := a.openTail(ctx, listed)
	if err != nil || !found {
		return err
	}
	source, end, err := a.readEnd(ctx, tail)
	if errors.Is(err, ErrBroken) { // Nothing after it can be restored. Whoever continues the chain reports that.
		return nil
	}
	if err != nil {
		return err
	}
	end.Time = listed.Until
	var object bytes.Buffer
	w, err := NewWriter(&object, a.Key, a.Owner, source, end)
	if err != nil {
		return err
	}
	closing, _, err := w.Close(end.Time)
	if err != nil {
		return err
	}
	if err := Upload(ctx, a.Store, closing, &object); err != nil {
		return fmt.Errorf("store the idle period until %s: %w", stamp(listed.Until), err)
	}
	return nil
}

// openTail returns the segment after which an idle period is missing. It looks at every Etcd of the owner's
// name, because the status outlives an Etcd.
func (a Archive) openTail(ctx context.Context, listed Recorded) (tail Segment, found bool, err error) {
	err = a.eachTrustedSegment(ctx, func(s Segment) { // Names sort by Until.
		switch {
		case snapshot.IsRestoredSince(listed.Revision, s.Last): // A restored copy may record beside the cluster.
		case s.Last >= listed.Revision && !s.From.After(listed.Until):
			idle := listed.Until.Sub(s.Until)
			tail = s
			found = s.Last == listed.Revision && !s.isBehind() && idle > 0 && idle <= maxUnstored
		case s.previous != noPrevious && strings.HasPrefix(tail.sum, s.previous):
			found = false
		}
	})
	return tail, found, err
}
