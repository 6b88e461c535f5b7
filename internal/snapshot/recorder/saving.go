package recorder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

// ErrNeedsSnapshot means that the recorded changes cannot complete the base, however often that is tried.
var ErrNeedsSnapshot = errors.New("the changes since the first part cannot be used")

const (
	// maxRecent is how many of its uploads a recorder remembers, so that Finish needs no listing.
	maxRecent = 64
	// concurrentSegments is how many segments are read back at once.
	concurrentSegments = 4
)

// Saving completes a safety snapshot whose first part is stored. Call CatchUp while writes continue, stop the
// writes, and call Finish. Both can be repeated, and the caller's context sets their deadline. A Saving keeps only
// what it has verified, so a new one can take over. It is not safe for concurrent use.
type Saving struct {
	// Recorder has recorded since before Base was taken, or was started with Config.Tail or Config.Base. It must not
	// be held. For an Etcd, its Archive needs Owner.EtcdUID.
	Recorder *Recorder
	// Base is the first part, with its metadata as it is stored.
	Base snapshot.Meta

	verified []changes.Segment
}

// Stop describes the moment at which the writes were stopped.
type Stop struct {
	// Revision comes from a linearizable read after the writes were stopped.
	Revision int64
	// UndoOf names the restore, and Version is Quorate's.
	UndoOf, Version string
	// Time is the current time. It gives the snapshot its name.
	Time time.Time
}

// CatchUp stores and verifies the changes so far, and makes the checks of Finish that it can. Call it right before
// the writes are stopped, so that little is left. It fails with ErrNeedsSnapshot, or with an error that may pass.
func (s *Saving) CatchUp(ctx context.Context) error {
	member, _, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = member.Close() }() // Nothing is written through it.
	if err := s.checkUsers(ctx, member); err != nil {
		return err
	}
	if _, err := member.Leases(ctx); err != nil {
		return needsSnapshot(err, etcd.ErrManyLeases)
	}
	if err := s.Recorder.Flush(ctx); err != nil {
		return err
	}
	_, err = s.verify(ctx, s.Recorder.State().Stored.Revision)
	return err
}

// Finish stores and verifies the last changes, and writes the record that makes the snapshot restorable by
// its name. It fails like CatchUp. etcd must reject writes from before Stop.Revision was read.
func (s *Saving) Finish(ctx context.Context, stop Stop) (changes.Parts, error) {
	parts := changes.Parts{Time: stop.Time, UndoOf: stop.UndoOf, Revision: stop.Revision, Quorate: stop.Version, Base: s.Base}
	member, revision, err := s.connect(ctx)
	if err != nil {
		return changes.Parts{}, err
	}
	defer func() { _ = member.Close() }() // Nothing is written through it.
	both, inner := errgroup.WithContext(ctx)
	both.Go(func() (err error) {
		parts.Leases, err = member.Leases(inner)
		return needsSnapshot(err, etcd.ErrManyLeases)
	})
	both.Go(func() error {
		if max(s.Recorder.State().Stored.Revision, s.Base.Revision, 1) < stop.Revision {
			if err := s.Recorder.Flush(inner); err != nil {
				return err
			}
		}
		chain, err := s.verify(inner, stop.Revision)
		for _, segment := range chain {
			parts.Segments = append(parts.Segments, changes.Part{Name: segment.Name, Size: segment.Size})
		}
		return err
	})
	if err := both.Wait(); err != nil {
		return changes.Parts{}, err
	}
	// The alarm that stops the writes lets changes of users through, so they are checked last.
	if err := s.checkUsers(ctx, member); err != nil {
		return changes.Parts{}, err
	}
	if revision == stop.Revision {
		if _, revision, err = member.Position(ctx); err != nil {
			return changes.Parts{}, err
		}
	}
	if revision != stop.Revision {
		return changes.Parts{}, fmt.Errorf("%w: the writes were stopped at revision %d, but etcd is at revision %d", ErrNeedsSnapshot, stop.Revision, revision)
	}
	a := s.Recorder.archive()
	if _, err := a.Store.Stat(ctx, s.Base.Name); err != nil {
		return changes.Parts{}, needsSnapshot(fmt.Errorf("find snapshot %s: %w", s.Base.Name, err), store.ErrNotFound)
	}
	return a.WriteParts(ctx, parts)
}

// needsSnapshot marks an error of one kind as final.
func needsSnapshot(err, kind error) error {
	if errors.Is(err, kind) {
		return fmt.Errorf("%w: %w", ErrNeedsSnapshot, err)
	}
	return err
}

// connect returns a member that has applied every acknowledged change, and its revision.
func (s *Saving) connect(ctx context.Context) (Member, int64, error) {
	if b := s.Base; !b.Fresh() || b.DataDisputed || b.Verified == nil || b.EtcdClusterID == "" {
		return nil, 0, fmt.Errorf("%w: snapshot %s is not known to have the data of a quorum", ErrNeedsSnapshot, b.Name)
	}
	sources, err := s.Recorder.sources(ctx, "")
	if err != nil {
		return nil, 0, err
	}
	// A member that is down would cost a timeout, so the one that is being watched comes first.
	var watched string
	s.Recorder.locked(func() { watched = s.Recorder.watched })
	first := max(0, slices.IndexFunc(sources, func(s Source) bool { return s.Name == watched }))
	var errs []error
	for _, source := range slices.Concat(sources[first:], sources[:first]) {
		member, err := source.Connect(ctx)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", source.Name, err))
			continue
		}
		id, revision, err := member.Position(ctx)
		if err == nil && string(etcd.FormatID(id)) == s.Base.EtcdClusterID {
			return member, revision, nil
		}
		if _ = member.Close(); err == nil {
			return nil, 0, fmt.Errorf("%w: snapshot %s is of another etcd cluster", ErrNeedsSnapshot, s.Base.Name)
		}
		errs = append(errs, fmt.Errorf("%s: %w", source.Name, err))
	}
	return nil, 0, cmp.Or(errors.Join(errs...), errNoMember)
}

// checkUsers also compares whether authentication is enabled, because enabling it does not change its revision.
func (s *Saving) checkUsers(ctx context.Context, member Member) error {
	enabled, revision, err := member.AuthStatus(ctx)
	if err == nil && s.Base.Access() != (snapshot.Access{Revision: revision, Enabled: enabled}) {
		err = fmt.Errorf("%w: users or roles have changed since snapshot %s", ErrNeedsSnapshot, s.Base.Name)
	}
	return err
}

// verify returns the segments that lead from the base to a revision, and reads back those that are new.
func (s *Saving) verify(ctx context.Context, revision int64) ([]changes.Segment, error) {
	// After a gap, the same revisions may belong to another history.
	if is := s.Recorder.State(); is.Gap != nil && !is.GapFound.Before(s.Base.Time) {
		return nil, fmt.Errorf("%w: the recording has a gap: %w", ErrNeedsSnapshot, is.Gap)
	}
	a, known := s.Recorder.archive(), slices.Clone(s.verified)
	s.Recorder.locked(func() { known = append(known, s.Recorder.recent...) })
	chain, err := changes.Chain(s.Base, revision, known)
	if err != nil {
		var l changes.Listing
		if l, err = a.ListSegments(ctx); err != nil {
			return nil, err
		}
		chain, err = changes.Chain(s.Base, revision, l.Segments)
	}
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(concurrentSegments)
	for _, segment := range chain {
		if !slices.ContainsFunc(s.verified, func(v changes.Segment) bool { return v.Name == segment.Name }) {
			reads.Go(func() error { return a.VerifySegment(ctx, segment) })
		}
	}
	if err := cmp.Or(err, reads.Wait()); err != nil {
		return nil, needsSnapshot(err, changes.ErrBroken)
	}
	s.verified = chain
	return chain, nil
}
