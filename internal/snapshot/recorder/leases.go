package recorder

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/pause"
)

const (
	// maxLeases bounds the leases whose lifetimes are yet to be read.
	maxLeases = 16_384
	// Up to leaseBatch lifetimes are read at once, with leasePause between. The leader answers from memory.
	leaseBatch = 20
	leasePause = 20 * time.Millisecond
)

// noteLease queues a lease that is new to the session. The lock must be held.
func (s *session) noteLease(seen map[int64]bool, id, revision int64) {
	if id == 0 || seen[id] || s.queued[id] {
		return
	}
	if len(seen) == maxLeases {
		clear(seen)
	}
	select {
	case s.leases <- id:
		seen[id], s.queued[id] = true, true
	default:
		s.state.LeasesMissed = revision
	}
}

// readLeases records the lifetimes of leases, which no event has.
func (s *session) readLeases(ctx context.Context) error {
	if err := s.recoverLeases(ctx); err != nil {
		return err
	}
	for {
		if len(s.unread) == 0 {
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case id := <-s.leases:
				s.unread = append(s.unread, id)
			}
		}
		for len(s.unread) < leaseBatch && len(s.leases) > 0 {
			s.unread = append(s.unread, <-s.leases)
		}
		s.locked(func() {
			for _, id := range s.unread {
				delete(s.queued, id)
			}
		})
		var reads errgroup.Group
		for _, id := range s.unread {
			reads.Go(func() error { return s.readLease(ctx, id) })
		}
		if err := reads.Wait(); err != nil {
			return err
		}
		s.unread = s.unread[:0]
		if err := pause.For(ctx, leasePause); err != nil {
			return err
		}
	}
}

func (s *session) readLease(ctx context.Context, id int64) error {
	ttl, err := s.member.GrantedTTL(ctx, id)
	if err != nil || ttl == 0 {
		return err
	}
	return s.while(ctx, func() error { return s.addLease(id, ttl) })
}

// recoverLeases records all leases if some of recorded revisions may have been lost, or else asks for a snapshot.
func (s *session) recoverLeases(ctx context.Context) error {
	var lostUpTo int64
	s.locked(func() { lostUpTo = s.leasesLost })
	if lostUpTo == 0 {
		return nil
	}
	all, listErr := s.member.Leases(ctx)
	return s.while(ctx, func() error {
		if listErr != nil {
			s.state.LeasesMissed = max(s.state.LeasesMissed, lostUpTo)
		}
		for id, ttl := range all {
			if err := s.addLease(id, ttl); err != nil {
				return err
			}
		}
		s.leasesLost = 0
		return nil
	})
}
