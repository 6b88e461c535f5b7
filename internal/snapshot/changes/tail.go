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

// Bases is what the snapshots say about the next changes of a chain, which a restore would replay on them.
type Bases struct {
	// Base is the newest snapshot that leads to the chain's end. It is nil if the chain needs a snapshot.
	Base *snapshot.Meta
	// Ahead has the last revisions of the snapshots at the chain's end or beyond it, lowest first.
	Ahead []SignedRevision
	// IsReplaced is set if a snapshot since the chain's last change shows that the cluster was set back or restored.
	IsReplaced bool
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
		t.Ahead, t.IsReplaced = x.snapshotsSince(n)
		return t, true
	}
	return Tail{}, false
}

// snapshotsSince returns Bases.Ahead and Bases.IsReplaced. It includes the snapshots of other timelines, because a chain that
// continues could become part of those.
func (x *Index) snapshotsSince(n *node) (ahead []SignedRevision, isReplaced bool) {
	since := x.snapshots
	if bases := n.root.snapshots; len(bases) > 0 { // An older snapshot may have been placed by a wrong clock.
		since = since[slices.Index(since, bases[0]):]
	}
	for _, s := range since {
		switch {
		case !s.eligible || s.source != n.source || s.Lineage == nil || s.WithoutQuorum():
		case s.revision < n.Last || snapshot.IsAcrossRestore(s.revision, n.Last):
			isReplaced = isReplaced || !n.reached.After(s.Lineage.Recorded)
		case s.Lineage.Events != "" && n.chain.HasBase(s.Meta):
			ahead = append(ahead, SignedRevision{s.revision, s.Lineage.Events})
		}
	}
	slices.SortFunc(ahead, func(a, b SignedRevision) int { return cmp.Compare(a.Revision, b.Revision) })
	return slices.Compact(ahead), isReplaced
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
