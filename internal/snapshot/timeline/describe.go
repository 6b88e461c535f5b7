package timeline

import (
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// maxContinued bounds Lineage.Continues, and the comparisons for one snapshot.
const maxContinued = 8

// ErrOtherData means that a snapshot of an external cluster contradicts the history whose ID it has. The writer has to take it
// again under a new ID, because every release keeps the histories apart by that alone.
var ErrOtherData = errors.New("the cluster's data does not continue its backup")

// Evidence is what the comparison of a new snapshot with an earlier state has shown.
type Evidence int

const (
	// Unknown means that the comparison could not be made, as after a compaction.
	Unknown Evidence = iota
	// Same and Different say whether the snapshot has the state's events at the state's revision.
	Same
	Different
)

// Writing is what the writer of a snapshot knows beyond its Set.
type Writing struct {
	// Began is when the snapshot was begun.
	Began time.Time
	// Earlier are all snapshots of the owner, in any order.
	Earlier []*snapshot.Meta
	// LastTaken names the writer's previous snapshot, if it knows that for certain.
	LastTaken string
	// Stored is the end of the last segment that the writer has uploaded since the listing, if that is of the snapshot's source.
	Stored time.Time
	// Recorded is the end of all segments, including those that wait for the store.
	Recorded time.Time
}

// previous returns the timeline that a new snapshot continues unless it contradicts it, or nil.
func (s *Set) previous(m *snapshot.Meta) (found *Timeline) {
	own := &Timeline{ID: IDOf(m), isExternal: m.External != nil}
	for _, t := range s.all {
		if t.Last.Base.Name != "" && own.sharesClusterWith(t) && (found == nil || t.begin > found.begin || t.lastSequence > found.lastSequence) {
			found = t
		}
	}
	return found
}

// ToCompare returns the states with which to compare a new snapshot, after its inspection.
func (s *Set) ToCompare(m *snapshot.Meta) (all []State) {
	previous := s.previous(m)
	for _, t := range slices.Backward(s.all) {
		last := t.Last
		isHeld := last.Revision > 1 && m.OldestRevision <= last.Revision && last.Revision <= m.Revision
		// A comparison may need a download, so it is not repeated for ever.
		isSettled := previous != nil && (s.continues(previous, t) || !LacksEarlierData(last.Revision, previous.Last.Base.Revision))
		if isHeld && isSound(m) && isSound(&last.Base) && (t == previous || !isSettled && len(all) < maxContinued) {
			all = append(all, last)
		}
	}
	return all
}

// Describe returns the Lineage of a new snapshot, without Events. evidence is by the name of each state's base.
func (s *Set) Describe(m *snapshot.Meta, w Writing, evidence map[string]Evidence) (*snapshot.Lineage, error) {
	l := &snapshot.Lineage{Sequence: w.Began.UnixMilli(), Recorded: w.Stored}
	for _, earlier := range w.Earlier {
		if earlier.Lineage != nil {
			l.Sequence = max(l.Sequence, earlier.Lineage.Sequence+1)
		} else if !earlier.Time.Before(m.Time) {
			l.Sequence, l.AheadUntil = max(l.Sequence, earlier.Time.UnixMilli()+1), Later(l.AheadUntil, earlier.Time)
			if l.AheadFrom.IsZero() || earlier.Time.Before(l.AheadFrom) {
				l.AheadFrom = earlier.Time
			}
		}
	}
	previous := s.previous(m)
	isContradicted := previous != nil && (previous.fallsTo(m) || evidence[previous.Last.Base.Name] == Different)
	if c := s.lastChain(IDOf(m)); c != nil {
		l.Recorded, l.Chain = Later(l.Recorded, c.Until), c.began
		// A chain without a base is no part of the last state, but shows a fall too.
		isContradicted = isContradicted || c.Timeline == previous && isSound(m) && revisionOf(m) < c.Last
	}
	// A Talos cluster can go back to the revisions from before a restore. Resuming their timeline would make it a rival of the restored one.
	own := s.Of(w.LastTaken)
	hasReturned := previous != nil && own != nil && own.begin > previous.begin && !own.sharesClusterWith(previous)
	switch {
	case isContradicted && m.External != nil:
		return nil, ErrOtherData
	case isContradicted || hasReturned || previous == nil:
		l.Start, previous = snapshot.Start{Sequence: l.Sequence, Time: m.Time, Recorded: w.Recorded}, nil
	case previous.start == nil:
		l.Start = s.inferredStart(previous)
	default:
		l.Start = *previous.start
	}
	l.Continues = s.continued(previous, evidence)
	return l, nil
}

// continued returns the states that a timeline is shown to continue, directly or through another one. own may be nil.
func (s *Set) continued(own *Timeline, evidence map[string]Evidence) (all []snapshot.Continued) {
	for _, t := range slices.Backward(s.all) {
		isSame := evidence[t.Last.Base.Name] == Same
		if isSame && t != own {
			c := snapshot.Continued{Snapshot: t.Last.Base.Name, Revision: t.Last.Revision}
			if t.start != nil {
				c.Start = t.start.Sequence
			}
			all = append(all, c)
		}
		if isSame || t == own {
			all = append(all, t.continues...)
		}
	}
	seen := map[snapshot.Continued]bool{}
	all = slices.DeleteFunc(all, func(c snapshot.Continued) bool {
		wasSeen := seen[c]
		seen[c] = true
		return wasSeen || s.continuedTimeline(c) == nil
	})
	return all[:min(len(all), maxContinued)]
}

// continues reports whether a timeline is shown to have had the last state of another one.
func (s *Set) continues(t, other *Timeline) bool {
	return slices.ContainsFunc(t.continues, func(c snapshot.Continued) bool {
		return s.continuedTimeline(c) == other && c.Revision >= other.Last.Revision
	})
}

// continuedTimeline returns nil if the timeline has no snapshot left. The retention can delete the state's base and keep an older snapshot.
func (s *Set) continuedTimeline(c snapshot.Continued) *Timeline {
	if t := s.Of(c.Snapshot); t != nil {
		return t
	}
	// Several timelines can have one start, such as the two Etcds of a move.
	for _, t := range slices.Backward(s.all) {
		if t.start != nil && t.start.Sequence == c.Start && t.Last.Revision <= c.Revision {
			return t
		}
	}
	return nil
}
