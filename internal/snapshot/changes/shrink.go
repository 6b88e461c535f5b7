package changes

import (
	"context"
	"errors"
	"io"

	"github.com/quorate/quorate/internal/snapshot"
)

const (
	// minSaving is how many bytes a copy without history must save.
	minSaving = 1 << 20
	// minRound is how many bytes of segments are replayed before their history is dropped.
	minRound = 64 << 20
	// maxMergedHistory is how many bytes of segments a merged safety snapshot keeps as history, if its base is small.
	maxMergedHistory = 8 << 20
)

// roundLength returns how many of the segments are replayed at once on a file. Each round copies the live data,
// so rounds grow with the file, and the time stays linear. The last round has at least the target revision.
func roundLength(segments []Segment, fileSize, target int64) int {
	var size int64
	for i, s := range segments {
		size += s.PlainSize()
		if size >= max(minRound, fileSize) && s.Last < target {
			return i + 1
		}
	}
	return len(segments)
}

// replayInRounds builds a point in scratch space that depends on the live data, and not on the number of changes.
func (a Archive) replayInRounds(ctx context.Context, p Point) (File, error) {
	length := roundLength(p.Segments, p.Base.PlainSize, p.Revision)
	if length == len(p.Segments) {
		return a.build(ctx, p, 0)
	}
	round, rest := p.split(length)
	f, err := a.build(ctx, round, 0)
	for err == nil && len(rest.Segments) > 0 {
		round, rest = rest.split(roundLength(rest.Segments, f.LiveSize, p.Revision))
		var next File
		next, err = a.copyLive(ctx, f, snapshot.ReplayGrowth*sizeOf(round.Segments))
		_ = f.Erase() // The next Spill removes what is left.
		if err == nil {
			f, err = a.advance(ctx, next, round)
		}
	}
	return f, err
}

// split returns the point after the first segments, and the replay that continues from there.
func (p Point) split(length int) (first, rest Point) {
	if length == len(p.Segments) {
		return p, Point{}
	}
	first, rest = p, p
	first.Segments, rest.Segments = p.Segments[:length], p.Segments[length:]
	first.Revision = p.Segments[length-1].Last
	first.isIntermediate = true
	rest.Base.Revision = first.Revision
	return first, rest
}

// copyLive copies a file without its history, and reserves room for the copy to grow.
func (a Archive) copyLive(ctx context.Context, f File, growth int64) (File, error) {
	size := min(f.Size, 2*f.LiveSize+minSaving) // Large records can leave half of a page empty.
	path, erase, err := snapshot.SpillEditable(ctx, a.Scratch, size+growth, func(io.Writer) error { return nil })
	if err != nil {
		return File{}, noRoomError{err}
	}
	found, err := a.Worker.Shrink(ctx, f.Path, path)
	if err != nil {
		return File{}, errors.Join(err, erase())
	}
	found.UnknownLeases, found.UnknownLeaseTTL = f.UnknownLeases, f.UnknownLeaseTTL
	return File{Path: path, Inspection: found, Erase: erase}, nil
}

// noRoomError is a failure to reserve scratch space for a second database.
type noRoomError struct{ error }

func (e noRoomError) Unwrap() error { return e.error }

// lacksRoom reports whether there is no room for a second database, even when other work has ended.
func lacksRoom(err error) bool {
	_, hasNoRoom := errors.AsType[noRoomError](err)
	return hasNoRoom && !errors.Is(err, snapshot.ErrScratchInUse) && !errors.Is(err, snapshot.ErrRestoreNeedsRoom)
}

// isWorthShrinking reports whether a copy saves much, or takes back some of a replay's growth. The base has fit
// into the cluster's quota, but a slightly larger file may not.
func isWorthShrinking(size, liveSize, baseSize int64) bool {
	saving, growth := size-liveSize, size-baseSize
	return saving >= minSaving && (saving >= size/4 || min(saving, growth) >= size/50)
}

// shrink replaces a rebuilt file with a copy without history, if that is worth it. After a failure, the file is erased.
func (a Archive) shrink(ctx context.Context, f File, baseSize int64) (File, error) {
	if !isWorthShrinking(f.Size, f.LiveSize, baseSize) {
		return f, nil
	}
	small, err := a.copyLive(ctx, f, 0)
	if lacksRoom(err) { // A large result is better than none.
		return f, nil
	}
	_ = f.Erase() // The next Spill removes what is left.
	return small, err
}

// buildMerged builds a safety snapshot from its parts. It keeps the history, as a whole snapshot would, unless
// the replay has added much that etcd may have compacted meanwhile.
func (a Archive) buildMerged(ctx context.Context, r Parts) (File, error) {
	p, err := a.point(r)
	if err != nil {
		return File{}, err
	}
	a.Owner = OwnerOf(r.Base)
	if sizeOf(p.Segments) <= max(maxMergedHistory, r.Base.PlainSize/10) {
		return a.build(ctx, p, 0)
	}
	f, err := a.replayInRounds(ctx, p)
	if err != nil {
		return File{}, err
	}
	return a.shrink(ctx, f, r.Base.PlainSize)
}
