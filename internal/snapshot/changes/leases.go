package changes

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// A lifetime is recorded within seconds of its lease's first key. These limits apply to each side of a point, and
// end the search for a lease that was gone by then.
const (
	maxSearchedSegments = 1000
	maxSearchedBytes    = 1 << 30
)

// lifetimes collects those of the leases that a point's own base and segments lack.
type lifetimes struct {
	// wanted has 0 for each lease that is still missing.
	wanted  map[int64]int64
	missing int
	longest int64
}

func (l *lifetimes) add(id, ttl int64) {
	l.longest = max(l.longest, ttl)
	if known, isWanted := l.wanted[id]; isWanted && known == 0 && ttl > 0 {
		l.wanted[id] = ttl
		l.missing--
	}
}

func (l *lifetimes) write(w io.Writer) error {
	for id, ttl := range l.wanted {
		if ttl == 0 {
			ttl = l.longest
		}
		if err := leaseEntry(snapshot.EntryLease, id, ttl).Write(w); err != nil {
			return err
		}
	}
	return nil
}

// completeLeases gives a file's unknown leases the lifetimes that the rest of the store has.
func (a Archive) completeLeases(ctx context.Context, p Point, f File) (snapshot.Inspection, error) {
	l := &lifetimes{wanted: map[int64]int64{}, missing: len(f.UnknownLeaseIDs), longest: f.UnknownLeaseTTL}
	for _, id := range f.UnknownLeaseIDs {
		l.wanted[id] = 0
	}
	if err := a.findLifetimes(ctx, p, l); err != nil {
		return snapshot.Inspection{}, fmt.Errorf("find the lifetimes of %d leases: %w", f.UnknownLeases, err)
	}
	found := int64(len(l.wanted) - l.missing)
	if found == 0 && l.longest == f.UnknownLeaseTTL {
		return f.Inspection, nil
	}
	entries, erase, err := snapshot.Spill(ctx, a.Scratch, 0, l.write)
	if err != nil {
		return snapshot.Inspection{}, err
	}
	defer func() { _ = erase() }() // The next Spill removes what is left.
	completed, err := a.Worker.Rebuild(ctx, f.Path, entries, p.Revision)
	if found < f.UnknownLeases {
		completed.UnknownLeases, completed.UnknownLeaseTTL = f.UnknownLeases-found, l.longest
	}
	return completed, err
}

// findLifetimes reads until no lifetime is missing. A lease is in every snapshot of its life, so nothing beyond the
// nearest readable snapshot on each side of the point can help.
func (a Archive) findLifetimes(ctx context.Context, p Point, l *lifetimes) error {
	a.Owner.EtcdUID = p.Base.EtcdUID
	var earlier, later []*candidate
	var segments []Segment
	err := a.UseIndex(ctx, func(x *Index) error {
		for _, s := range x.snapshots {
			if s.eligible {
				l.longest = max(l.longest, s.LongestLease)
			}
		}
		earlier, later = x.snapshotsAround(p)
		segments = x.segmentsBetween(p, earlier, later)
		return nil
	})
	if err != nil {
		return err
	}
	meter := progress.Start(ctx, "reading the lifetimes of leases", 0)
	for _, s := range segments {
		if l.missing == 0 {
			return nil
		}
		// A denial can pass, as when an identity is refreshed, and this segment may be the only one with a lifetime.
		if err := a.readSegmentLeases(ctx, s, meter, l); errors.Is(err, store.ErrDenied) || err != nil && !isUnusable(err) {
			return err
		}
	}
	for _, side := range [][]*candidate{earlier, later} {
		for _, s := range side {
			if l.missing == 0 || s.Name == p.Base.Name {
				break
			}
			err := a.readSnapshotLeases(ctx, *s.Meta, l)
			if err == nil {
				break
			}
			if !isUnusable(err) {
				return err
			}
		}
	}
	return nil
}

// isUnusable reports whether another attempt to read an object would fail too. The point does not need the
// object, so that must not prevent its restore.
func isUnusable(err error) bool { return lacksRoom(err) || isUnreadable(err) }

// segmentsBetween returns the segments between the nearest snapshots that a point's build has not read. Those
// before the point come first, and on each side the nearest, because a client can use a lease's ID again.
func (x *Index) segmentsBetween(p Point, earlier, later []*candidate) []Segment {
	var before, after []*node
	source, isRewind := timeline.SourceOf(&p.Base), len(p.Segments) == 0
	for _, n := range x.nodes {
		isOutside := len(earlier) > 0 && n.Last < earlier[0].revision || len(later) > 0 && n.After > later[0].revision
		switch {
		case isOutside, n.source != source, snapshot.IsAcrossRestore(n.Last, p.Revision):
		case n.After >= p.Revision:
			after = append(after, n)
		case isRewind:
			before = append(before, n)
		}
	}
	slices.Reverse(before)
	return append(nearest(before), nearest(after)...)
}

// nearest returns as many of the first segments as a search reads.
func nearest(nodes []*node) (first []Segment) {
	var size int64
	for _, n := range nodes {
		if len(first) == maxSearchedSegments || size >= maxSearchedBytes {
			break
		}
		first = append(first, *n.Segment)
		size += n.PlainSize()
	}
	return first
}

func (a Archive) readSegmentLeases(ctx context.Context, s Segment, meter *progress.Meter, l *lifetimes) error {
	type lease struct{ id, ttl int64 }
	var unverified []lease
	err := a.read(ctx, s, meter, func(e snapshot.Entry) error {
		if e.Kind == snapshot.EntryLease && len(e.Data) == 8 {
			unverified = append(unverified, lease{e.Number, int64(binary.BigEndian.Uint64(e.Data))})
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, found := range unverified {
		l.add(found.id, found.ttl)
	}
	return nil
}

func (a Archive) readSnapshotLeases(ctx context.Context, m snapshot.Meta, l *lifetimes) error {
	if m.InParts {
		r, err := a.ReadParts(ctx, m.Name)
		for id, ttl := range r.Leases {
			l.add(id, ttl)
		}
		if !isMissing(err) { // Otherwise the parts have just been merged, and Open finds the result.
			return err
		}
	}
	path, erase, err := a.Open(ctx, PointOf(m))
	if errors.Is(err, snapshot.ErrWorker) { // A download starts no worker, so its file has failed.
		return noRoomError{err}
	}
	if err != nil {
		return err
	}
	return errors.Join(a.Worker.EachLease(ctx, path, l.add), erase())
}
