package recorder

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

const (
	// maxCheck is the longest time between two linearizable reads.
	maxCheck = 5 * time.Second
	// maxDelay is how late a change may arrive after a reconnection, and still be restored by its time.
	maxDelay = 2 * time.Second
)

// session is one watch at one member.
type session struct {
	*Recorder
	*watcher
	member  Member
	started bool

	// The fields below are guarded by the recorder's lock.

	// repeated is the last recorded revision while it is being received again, and else 0. sum is that of its events so far.
	repeated int64
	sum      snapshot.EventSum
	// signed is the signature that sum must have if the chain has no sum of its own, or is empty.
	signed string
	// ahead has the revisions of earlier snapshots that are still to be compared. aheadSum is that of the first one's events so far.
	ahead    []changes.SignedRevision
	aheadSum snapshot.EventSum
	// awaited is the revision that etcd had at the time asked, until it has been received.
	awaited int64
	asked   time.Time
	// advanced is when a whole revision last arrived, or none was missing.
	advanced time.Time
	// lagChecked is when the backlog of the running watch was last known to be small.
	lagChecked time.Time
}

func (s *session) run(ctx context.Context, source Source) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s.member, err = source.Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = s.member.Close() }()      // Nothing is written through it.
	s.locked(func() { s.ahead = s.bases.Ahead }) // A later snapshot may be beyond the position that is read next.
	asked := s.now()
	clusterID, revision, err := s.member.Position(ctx)
	if err != nil {
		return err
	}
	var from int64
	if err := s.while(ctx, func() (err error) { from, err = s.begin(clusterID, revision, asked); return err }); err != nil {
		return err
	}
	if err := s.checkAccess(ctx, revision, asked); err != nil {
		return err
	}
	in := &intake{config: &s.config, fail: cancel}
	defer func() {
		cancel(nil)
		in.reset()
	}()
	onRead := func(bytes int) error {
		if s.isLagUnknown() {
			cancel(errUnchecked)
			return errUnchecked
		}
		return in.add(ctx, bytes)
	}
	limit := max(s.config.MaxResponse, maxLargeResponse)
	watch := func(ctx context.Context, from int64) (etcd.Watch, error) {
		next, err := s.member.Watch(ctx, clusterID, from, limit, onRead)
		return in.wrap(next, limit), err
	}
	backlog := etcd.Backlog{
		First: from, Last: revision, MaxRequest: max(s.config.MaxResponse-ResponseOverhead, etcd.DefaultMaxRequest),
		MaxRevisions: etcd.MaxBacklogRevisions, Usage: s.member.Usage, Watch: watch,
	}
	if err := backlog.Check(ctx); err != nil {
		return s.setbacks.count(backlog, cmp.Or(context.Cause(ctx), err)) // The recorder's own interruption is no failure of the member.
	}
	next, err := watch(ctx, from)
	if err != nil {
		return err
	}
	s.started = true
	_ = s.while(ctx, func() error { // The loops below return why ctx has ended.
		s.state.WatchError, s.awaited, s.asked, s.advanced = nil, revision, asked, s.clock.wall
		s.watched, s.lagChecked = source.Name, time.Now()
		if time.Since(s.heard) > maxDelay && s.clock.wall.Sub(s.current) > maxDelay {
			s.catchUpTo = revision
		}
		s.settle()
		return nil
	})
	return s.record(ctx, cancel, next, clusterID, backlog)
}

// record runs the session's loops until one fails. backlog is what the watch began with.
func (s *session) record(ctx context.Context, cancel context.CancelCauseFunc, next etcd.Watch, clusterID uint64, backlog etcd.Backlog) error {
	var all sync.WaitGroup
	all.Go(func() { cancel(s.receive(ctx, next)) })
	all.Go(func() { cancel(s.checkLag(ctx)) })
	all.Go(func() { cancel(s.checkPosition(ctx, clusterID)) })
	all.Go(func() { cancel(s.readLeases(ctx)) })
	all.Wait()
	var received int64
	s.locked(func() { received = s.last() })
	if received < backlog.Last {
		return s.setbacks.count(backlog, catchUpError(backlog, context.Cause(ctx)))
	}
	s.setbacks = setbacks{}
	return context.Cause(ctx)
}

// while calls do with the lock held, unless the session has ended. So nothing is added after Hold, Break or a step of the clock.
func (s *session) while(ctx context.Context, do func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checkClock()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return do()
}

// begin continues the chain or begins one, and returns the revision to watch from.
func (s *session) begin(clusterID uint64, revision int64, asked time.Time) (from int64, _ error) {
	source := changes.Source{EtcdUID: s.config.Archive.Owner.EtcdUID, EtcdClusterID: string(etcd.FormatID(clusterID))}
	first := s.source == (changes.Source{})
	// Talos gives each cluster that it recovers on one node the same ID, so only the revision shows the restore.
	restored := s.end.Revision != 0 && snapshot.IsRestoredSince(s.end.Revision, revision)
	if restored || s.source != source && (!first || s.config.Tail == nil || !s.config.Tail.IsOf(source)) {
		s.endChain(nil)
	}
	base := s.config.Base
	beginsAtBase := first && base != nil && s.config.Tail == nil && base.EtcdClusterID == source.EtcdClusterID
	if beginsAtBase {
		s.end, s.bases.Base = changes.Position{Revision: max(base.Revision, 1), Time: asked}, base
		if base.Time.Before(asked) {
			s.end.Time = base.Time
		}
	}
	s.source = source
	isNewChain := s.end.Revision == 0
	if isNewChain {
		s.end = changes.Position{Revision: revision, Time: asked}
		if !asked.After(s.notBefore) {
			s.end.Time = s.notBefore.Add(1)
		}
	}
	if first || isNewChain { // The clock may have been set back while no recorder ran, or be another node's.
		s.steppedTo = time.Time{}
		if s.end.Time.Sub(asked) > maxDrift {
			s.steppedTo = asked
		}
	}
	if err := s.markClockStep(); err != nil {
		return 0, err
	}
	if err := checkRevisions(s.end.Revision, revision); err != nil {
		return 0, err
	}
	if err := s.expectAhead(revision, isNewChain); err != nil {
		return 0, err
	}
	if s.end.Sum == (snapshot.EventSum{}) {
		if isProvable := s.expectBaseEvents(); !isProvable && !isNewChain && !beginsAtBase {
			return 0, errUnproved
		}
		if revision == s.end.Revision && s.signed == "" && len(s.ahead) == 0 {
			return revision + 1, nil
		}
	}
	// Asking for the last revision again shows that the history is the same, and that the next revision is not
	// the compacted one, of which etcd may have dropped some events.
	s.repeated = s.end.Revision
	return s.repeated, nil
}

// expectBaseEvents is for a chain without a change. It reports whether the session can show that etcd has the chain's state.
func (s *session) expectBaseEvents() bool {
	base := s.bases.Base
	isAtBase := base != nil && base.Revision == s.end.Revision
	if isAtBase && base.Lineage != nil {
		s.signed = base.Lineage.Events
	}
	// Every cluster has been empty. A base without events is that of a restore, with which a unique cluster ID begins.
	return s.signed != "" || s.end.Revision == 1 || isAtBase && s.config.HasUniqueID
}

// expectAhead selects the snapshots that the session has to compare. The cluster may have been replaced since such a snapshot, by
// one that has the chain's last revision too.
func (s *session) expectAhead(revision int64, isNewChain bool) error {
	s.ahead = slices.DeleteFunc(slices.Clone(s.ahead), func(ahead changes.SignedRevision) bool {
		return isNewChain || ahead.Revision < s.end.Revision
	})
	switch {
	case s.bases.IsReplaced:
		return errReplaced
	case len(s.ahead) > 0 && revision < s.ahead[len(s.ahead)-1].Revision:
		return errSetBack
	}
	return nil
}

// compareAhead takes the next event, or nil at the end of a response. It fails before a differing revision becomes part of the chain.
func (s *session) compareAhead(e *etcd.Event) error {
	if len(s.ahead) > 0 && (e == nil && s.aheadSum != (snapshot.EventSum{}) || e != nil && e.ModRevision > s.ahead[0].Revision) {
		for ended := s.ahead[0].Revision; len(s.ahead) > 0 && s.ahead[0].Revision == ended; s.ahead = s.ahead[1:] {
			if !s.config.Archive.Key.HasSignedEvents(s.ahead[0].Events, s.aheadSum) {
				s.discard() // The earlier revisions may be another cluster's too, and the next snapshot has them.
				return errDiverged
			}
		}
		s.aheadSum = snapshot.EventSum{}
	}
	if len(s.ahead) > 0 && e != nil && e.ModRevision == s.ahead[0].Revision {
		return changes.AddEvent(&s.aheadSum, protoOf(*e))
	}
	return nil
}

func (s *session) receive(ctx context.Context, next etcd.Watch) error {
	leases := map[int64]bool{}
	for {
		var arrival changes.Arrival
		response, err := next(func(e etcd.Event) error {
			return s.while(ctx, func() error {
				if arrival.Time.IsZero() {
					arrival = changes.Arrival{Time: s.clock.wall, CatchUp: s.isBehind(), Partial: true}
				}
				if err := s.compareAhead(&e); err != nil {
					return err
				}
				if e.ModRevision == s.repeated && s.repeated != 0 {
					return changes.AddEvent(&s.sum, protoOf(e))
				}
				if err := s.compare(); err != nil {
					return err
				}
				if e.Deleted && len(leases) > 0 { // A lease may have ended, and a client can grant its ID again.
					leases = map[int64]bool{}
				}
				s.noteLease(leases, e.Lease, e.ModRevision)
				return s.add(&e, arrival)
			})
		})
		if err == nil && !arrival.Time.IsZero() {
			err = s.while(ctx, func() error { return s.endResponse(response, arrival) })
		}
		if err != nil {
			return err
		}
	}
}

// compare ends the repetition of the last recorded revision.
func (s *session) compare() error {
	switch {
	case s.repeated == 0:
	case s.signed != "" && !s.config.Archive.Key.HasSignedEvents(s.signed, s.sum), s.end.Sum != (snapshot.EventSum{}) && s.sum != s.end.Sum:
		return errDiverged
	}
	s.repeated = 0
	return nil
}

func (s *session) endResponse(response etcd.Response, arrival changes.Arrival) error {
	if err := cmp.Or(s.compare(), s.compareAhead(nil)); err != nil {
		return err
	}
	s.advanced, arrival.Partial = arrival.Time, false
	if err := s.add(nil, arrival); err != nil {
		return err
	}
	if arrival.CatchUp {
		s.catchUpTo = max(s.catchUpTo, response.Revision)
	} else {
		s.heard = s.clock.monotonic
	}
	s.settle()
	s.cutIfDue()
	return checkRevisions(s.last(), max(s.last(), response.Revision))
}

// settle notes that the awaited revision has been received.
func (s *session) settle() {
	if s.awaited != 0 && s.last() >= s.awaited && s.repeated == 0 {
		s.awaited = 0
		if s.reached(s.asked); s.asked.Before(s.flushFrom) {
			s.check.send()
		}
	}
}

// checkPosition compares the recording with a linearizable read, so that a member that is cut off does not look idle.
func (s *session) checkPosition(ctx context.Context, clusterID uint64) error {
	period := min(s.config.Interval/2, maxCheck)
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.check:
		case <-time.After(period):
		}
		var before int64
		s.locked(func() { before = s.last() })
		asked := s.now()
		id, revision, err := s.member.Position(ctx)
		if err == nil && id != clusterID {
			err = fmt.Errorf("%w: %x", etcd.ErrOtherCluster, id)
		}
		if err == nil {
			err = s.checkAccess(ctx, revision, asked)
		}
		if err == nil {
			err = s.while(ctx, func() error { return s.expect(before, revision, asked) })
		}
		if err != nil {
			return err
		}
	}
}

// expect notes a revision that etcd had at a time. before is the last one that had been received by then.
func (s *session) expect(before, revision int64, asked time.Time) error {
	switch {
	case revision < before:
		return errSetBack
	case s.awaited == 0:
		s.awaited, s.asked, s.advanced = revision, asked, asked
		s.settle()
	case asked.Sub(s.advanced) > maxStall:
		return errStalled
	case asked.Sub(s.asked) > maxDelay:
		s.catchUpTo = max(s.catchUpTo, revision)
	}
	return checkRevisions(s.last(), max(s.last(), revision))
}
