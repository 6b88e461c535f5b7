package timeline

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// Chain is a run of segments, each of which continues the one before.
type Chain struct {
	Source Source
	// The chain has the revisions after After, up to Last. They arrived after From, up to Until.
	After, Last int64
	From, Until time.Time
	// IsWhole is set unless the first segments have expired. WasCurrent is set if the cluster was at After at the time From.
	IsWhole, WasCurrent bool
	// End names the segment with the last revision, and EndSize is its size.
	End     string
	EndSize int64
	// Reached is the end of the segment that brought the last revision. The recorder may store idle ones after its cluster has gone.
	Reached time.Time
	// Seen is when the cluster was last seen. That is Until, unless the last segments only mark steps of the clock, which the recorder
	// stores without a connection too.
	Seen time.Time

	// Timeline is set by Build.
	Timeline *Timeline
	// began is the From of the chain's first segment, even if that has expired, or zero if it is unknown.
	began time.Time
	// seenBy is the sequence of the first snapshot that has recorded began, or 0 if the chain is whole.
	seenBy int64
}

// BeganAfter reports whether a snapshot is older than the chain. Nothing then shows that the two are of the same cluster.
func (c *Chain) BeganAfter(m *snapshot.Meta) bool {
	if m.Lineage == nil {
		return c.seemsToBeginAfter(m)
	}
	// The recorder of a Talos restore begins at its snapshot's time and revision, and compares the two.
	beginsAtSnapshot := c.IsWhole && c.From.Equal(m.Time) && c.After == revisionOf(m)
	return !beginsAtSnapshot && c.began.After(m.Lineage.Recorded) && (c.IsWhole || m.Lineage.Sequence < c.seenBy)
}

// HasBase reports whether the chain has every revision after those of a snapshot with its source.
func (c *Chain) HasBase(m *snapshot.Meta) bool {
	if isOfLaterChain := m.Lineage != nil && m.Lineage.Chain.After(c.Until); revisionOf(m) < c.After || !isSound(m) || isOfLaterChain {
		return false
	}
	// Only an Etcd's source is unique. Two other clusters can have the same revision, as after two restores.
	isTrusted := m.Lineage == nil || m.EtcdUID != "" && m.External == nil
	return isTrusted && revisionOf(m) == c.After || !c.BeganAfter(m)
}

// MayFollow is false for a snapshot of a sibling of the chain's timeline. One that was taken while the chain was being recorded
// may have been out of the store when the sibling began.
func (c *Chain) MayFollow(m *snapshot.Meta, t *Timeline) bool {
	wasRecording := m.Lineage != nil && t.begin < c.Timeline.begin && !c.began.IsZero() && m.Lineage.Chain.Equal(c.began)
	return wasRecording || !t.IsSiblingOf(c.Timeline)
}

// LeadsTo reports whether a snapshot and the chain give the revision last. The segment that has brought that revision ends at
// reached, and the idle ones after it end at until.
func (c *Chain) LeadsTo(m *snapshot.Meta, last int64, reached, until time.Time) bool {
	// If a later snapshot has a lower revision, somebody has set etcd back.
	isLater := m.Lineage == nil && seemsTakenAfter(m, until) || m.Lineage != nil && !reached.After(m.Lineage.Recorded)
	return (revisionOf(m) == last || revisionOf(m) < last && !isLater) && c.HasBase(m)
}

// newestBase returns nil if no snapshot of a timeline leads to the chain's end.
func (c *Chain) newestBase(t *Timeline) *snapshot.Meta {
	for _, m := range slices.Backward(t.snapshots) {
		if isSound(m) && revisionOf(m) < c.After {
			break
		}
		if c.LeadsTo(m, c.Last, c.Reached, c.Until) {
			return m
		}
	}
	return nil
}

func (s *Set) addChains(chains []*Chain) {
	s.chains = chains
	for _, c := range chains {
		s.findBeginning(c)
		t := s.timelineOfChain(c)
		c.Timeline = t
		t.extendBack(c.From)
		t.addState(c.Seen, c.Last, false)
		t.first, t.recorded = min(t.first, max(c.After, t.epoch*snapshot.RevisionBump)), Later(t.recorded, c.Seen)
		if c.Last < t.Last.Revision || t.Last.Base.Name == "" {
			continue
		}
		if base := c.newestBase(t); base != nil {
			t.Last = StateOf(*base)
			t.Last.Revision, t.Last.Time, t.Last.Chain = c.Last, Later(base.Time, c.Seen), c
		} else if c.Last > t.Last.Revision {
			t.Last.PrecedesGap = true
		}
	}
}

// lastChain returns the newest chain with an ID, or else with its source, or nil. The copy of a Talos cluster has the same
// source, and its clock may be far ahead of the original's.
func (s *Set) lastChain(id ID) (ofSource *Chain) {
	for _, c := range slices.Backward(s.chains) {
		if IDAt(c.Source, c.Last) == id {
			return c
		}
		if ofSource == nil && c.Source == id.Source {
			ofSource = c
		}
	}
	return ofSource
}

// findBeginning asks the snapshots if the chain's first segments have expired.
func (s *Set) findBeginning(c *Chain) {
	if c.IsWhole {
		c.began = c.From
		return
	}
	for _, t := range s.byID[IDAt(c.Source, c.After)] {
		for _, m := range t.snapshots {
			if l := m.Lineage; l != nil && l.Chain.After(c.began) && !l.Chain.After(c.From) {
				c.began, c.seenBy = l.Chain, l.Sequence
			}
		}
	}
}

// timelineOfChain returns that of the chain's base, or else the last one that had begun.
func (s *Set) timelineOfChain(c *Chain) *Timeline {
	id := IDAt(c.Source, c.Last)
	all := s.byID[id]
	switch len(all) {
	case 0:
		t := s.add(id)
		t.From, t.begin = c.From, c.From.UnixMilli()
		return t
	case 1:
		return all[0]
	}
	for _, t := range slices.Backward(all) {
		if base := c.newestBase(t); base != nil && (revisionOf(base) < c.Last || c.After == c.Last) {
			return t
		}
	}
	for _, t := range slices.Backward(all[1:]) {
		if t.start != nil && t.start.Recorded.Before(c.Seen) || t.start == nil && !t.From.After(c.Until) {
			return t
		}
	}
	return all[0]
}

// IsSupersededBy reports whether a snapshot is at least as new as a chain, up to a segment with this revision and this end.
// hasBase says whether any snapshot leads there.
func (s *Set) IsSupersededBy(m *snapshot.Meta, c *Chain, last int64, until time.Time, hasBase bool) bool {
	own := s.Of(m.Name)
	switch {
	case m.WithoutQuorum() && revisionOf(m) < last: // Its member was behind.
		return false
	case own.IsShownToFollow(c.Timeline):
		return true
	case c.Timeline.IsShownToFollow(own):
		return false
	case m.Lineage == nil || !own.sharesClusterWith(c.Timeline):
		return c.seemsSupersededBy(m, own.Source, last, until)
	}
	// An idle chain that lacks a base has nothing to add, unless the cluster had gone further before.
	isIdle := revisionOf(m) == last && own.Last.Revision == last
	return revisionOf(m) >= last && (hasBase || isIdle || !c.BeganAfter(m))
}
