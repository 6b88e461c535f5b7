package recorder

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/etcd"
)

const (
	// lagCheck is how often the backlog of a running watch is estimated, and maxUnchecked how long an estimate is trusted.
	lagCheck     = time.Second
	maxUnchecked = 5 * time.Second
	// maxMissedTurns is how often a catch-up may end with errNoTurn. The pauses between outlast one turn of maxStall.
	maxMissedTurns = 4
)

var errUnchecked = fmt.Errorf("the watch's backlog has been unknown for more than %s", maxUnchecked)

// checkRevisions returns why a recording at one revision cannot follow a cluster at another.
func checkRevisions(recorded, cluster int64) error {
	switch {
	case cluster < recorded:
		return errSetBack
	case cluster-recorded > etcd.MaxBacklogRevisions:
		return etcd.ErrLargeBacklog
	}
	return nil
}

// checkLag ends a watch that falls behind, because etcd holds all that the watch has yet to receive in memory.
func (s *session) checkLag(ctx context.Context) error {
	var growth etcd.Growth
	for {
		asked := time.Now()
		usage, err := s.member.Usage(ctx)
		if err != nil {
			return err
		}
		growth.Add(usage)
		err = s.while(ctx, func() error {
			if growth.After(s.last()) > etcd.MaxBacklogBytes {
				return etcd.ErrLargeBacklog
			}
			s.lagChecked = asked
			return nil
		})
		if err != nil {
			return err
		}
		if err := pause.For(ctx, lagCheck); err != nil {
			return err
		}
	}
}

// isLagUnknown reports whether checkLag is overdue, as after the process was frozen. etcd starts a catch-up by itself
// as soon as a blocked watch is read again, so the session must end instead. The next one measures the backlog.
func (s *session) isLagUnknown() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.lagChecked.IsZero() && time.Since(s.lagChecked) > maxUnchecked
}

// catchUpError returns what it means that a catch-up has ended with an error. Unless the recorder itself has
// interrupted the catch-up, the backlog may have killed the member, and would kill the next one too.
func catchUpError(backlog etcd.Backlog, err error) error {
	isOwn := errors.Is(err, errHeld) || errors.Is(err, errEnded) || errors.Is(err, ErrNoScratch) || errors.Is(err, errNoTurn) || errors.Is(err, errClockStep)
	if isOwn || isGap(err) {
		return err
	}
	return backlog.Failure(err)
}

// setbacks counts the attempts at a backlog that may be repeated, since the last catch-up or gap.
type setbacks struct{ interruptions, missedTurns int }

// count returns the error that ended an attempt, or the cause of a gap if there were too many.
func (s *setbacks) count(backlog etcd.Backlog, err error) error {
	switch {
	case errors.Is(err, etcd.ErrInterrupted):
		s.interruptions++
	case errors.Is(err, errNoTurn) && backlog.IsCatchUp():
		s.missedTurns++
	}
	if s.interruptions > 1 || s.missedTurns >= maxMissedTurns {
		return fmt.Errorf("%w: %w", etcd.ErrCatchUp, err)
	}
	return err
}

// pauseAfter returns the shortest pause after an attempt. Each new one makes a member read the backlog again.
func (s *setbacks) pauseAfter(err error) time.Duration {
	if s.missedTurns == 0 || !errors.Is(err, errNoTurn) {
		return 0
	}
	return lastPause << (s.missedTurns - 1)
}
