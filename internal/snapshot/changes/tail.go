package changes

import (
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
	// Ahead is the newest snapshot of the chain if that has a revision beyond the chain's end, and else nil.
	Ahead *snapshot.Meta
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
		t.Ahead = x.snapshotAhead(n)
		return t, true
	}
	return Tail{}, false
}

// snapshotAhead returns Bases.Ahead. It ignores the timelines, because a chain without a base takes that of the first one it reaches.
func (x *Index) snapshotAhead(n *node) *snapshot.Meta {
	for _, s := range slices.Backward(x.snapshots) {
		if s.eligible && s.source == n.source && !isAcrossRestore(s.revision, n.Last) {
			if s.revision > n.Last && n.chain.HasBase(s.Meta) {
				return s.Meta
			}
			break
		}
	}
	return nil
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
