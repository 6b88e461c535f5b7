package changes

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/snapshot"
)

// Tail is the end of a source's recording.
type Tail struct {
	// Segment is the one to continue from.
	Segment
	Bases
	// Segments and Bytes measure what a restore would replay on Base.
	Segments int
	Bytes    int64
	// FollowsGap is set if changes between the source's previous chain and this one were never recorded.
	FollowsGap bool
}

// Bases are the snapshots on which a restore would replay the next changes of a chain.
type Bases struct {
	// Base is the newest snapshot that leads to the chain's end. It is nil if the chain needs a snapshot.
	Base *snapshot.Meta
	// Ahead has the last revisions of those that are beyond the chain's end, lowest first.
	Ahead []SignedRevision
}

// SignedRevision is a snapshot's last revision with its Lineage.Events.
type SignedRevision struct {
	Revision int64
	Events   string
}

// Newest returns the end of a source's recording, or false if it has no segment.
func (x *Index) Newest(source Source) (Tail, bool) {
	id := source.id()
	for _, n := range slices.Backward(x.nodes) {
		if n.source != id {
			continue
		}
		t := Tail{Segment: *n.Segment, FollowsGap: x.followsGap(n.root)}
		if base := n.newestBase(n.Last, func(*candidate) bool { return true }); base != nil {
			t.Base = base.Meta
			t.Segments, t.Bytes = n.measureFrom(base, n.Last)
		}
		t.Ahead = x.revisionsAhead(n)
		return t, true
	}
	return Tail{}, false
}

// revisionsAhead returns Bases.Ahead. It includes the snapshots of other timelines, because a chain can still become part of those.
func (x *Index) revisionsAhead(n *node) (all []SignedRevision) {
	for _, s := range x.snapshots {
		isAhead := s.eligible && s.source == n.source && s.revision > n.Last
		if isAhead && s.Lineage != nil && s.Lineage.Events != "" && n.chain.HasBase(s.Meta) {
			all = append(all, SignedRevision{s.revision, s.Lineage.Events})
		}
	}
	slices.SortFunc(all, func(a, b SignedRevision) int { return cmp.Compare(a.Revision, b.Revision) })
	return all
}

func (x *Index) followsGap(root *node) bool {
	if root.previous != noPrevious { // The segments before it were recorded, and have been deleted.
		return false
	}
	for _, n := range slices.Backward(x.nodes[:root.position]) {
		if n.source == root.source {
			return n.Last != root.After && !snapshot.IsRestoredSince(n.Last, root.After)
		}
	}
	return false
}
