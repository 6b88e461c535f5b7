package changes

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

const (
	// skew is how far the clocks of two managers may differ, and a watch may lag unnoticed.
	skew = time.Minute
	// maxRanges is what the API allows.
	maxRanges = 50
	// maxProblems bounds a message, and the memory that foreign objects can take.
	maxProblems = 20
)

// Recorded is what is remembered outside the store: it had every change until a time, and Revision was the
// last one. It makes an idle period restorable, and shows that the newest segments were removed.
type Recorded struct {
	Revision int64
	Until    time.Time
}

// RecordedOf returns what a backup's status remembers. status may be nil.
func RecordedOf(status *v1alpha1.ContinuousStatus) Recorded {
	if status == nil || len(status.Ranges) == 0 {
		return Recorded{}
	}
	return Recorded{status.Ranges[0].ToRevision, status.Ranges[0].To.Time}
}

// Problem is something wrong that a listing shows.
type Problem struct {
	// Time is when it affects the recording.
	Time    time.Time
	Message string
}

func newestProblems(all []Problem) []Problem {
	slices.SortStableFunc(all, func(a, b Problem) int { return b.Time.Compare(a.Time) })
	return all[:min(len(all), maxProblems)]
}

// Index decides from a listing, without reading any object. Its methods change nothing.
type Index struct {
	// nodes and snapshots are sorted oldest first.
	nodes     []*node
	snapshots []*candidate
	timelines *timeline.Set
	recorded  Recorded
	rejected  []Problem
	// namesakeUntil is the time of the newest object of another cluster that has the owner's name and another key.
	namesakeUntil time.Time
	// undescribed names the newest snapshot whose metadata is missing or unreadable, or is empty.
	undescribed string
	// uid is that of Owner. omitted and earlier are those of the listing.
	uid     string
	omitted int
	earlier map[timeline.Source]extent
}

// node is a segment in its chain. Two leaders can give a segment two successors, so chains form trees.
type node struct {
	*Segment
	parent, root *node
	chain        *timeline.Chain
	// position is the index in Index.nodes.
	position int
	// until is Until, or later if the cluster is known to have been idle.
	until time.Time
	// reached is the Until of the segment that has brought Last. That is an earlier one if this one is idle.
	reached time.Time
	// snapshots is set in a root. It has the eligible ones of its source, from the root's first base on.
	snapshots []*candidate
}

// candidate is a snapshot in an index.
type candidate struct {
	*snapshot.Meta
	source   timeline.Source
	revision int64
	// timeline is nil for a snapshot that was not taken. position orders the snapshots.
	timeline *timeline.Timeline
	position int
	// eligible is set if the snapshot may be chosen without being named.
	eligible bool
	// highestSoFar and lowestAhead bound the revisions of the source's eligible snapshots up to this one, and from this
	// one on. They keep a search for a base from passing over all snapshots for each segment.
	highestSoFar, lowestAhead int64
}

// revisionOf returns the revision at which etcd starts on a snapshot. A database without any record is at 1.
func revisionOf(m *snapshot.Meta) int64 { return max(m.Revision, 1) }

// NewIndex arranges a listing, whose segments and snapshots must not change afterwards.
func NewIndex(owner Owner, l Listing, recorded Recorded) *Index {
	if l.isOfEarlierEtcd(owner, recorded) {
		recorded = Recorded{}
	}
	x := &Index{recorded: recorded, uid: owner.uid(), omitted: l.omitted, earlier: l.earlier, undescribed: l.undescribed}
	sorted := make([]*snapshot.Meta, len(l.Snapshots))
	for i := range l.Snapshots {
		sorted[i] = &l.Snapshots[i]
	}
	timeline.Sort(sorted)
	for i, s := range l.Segments {
		x.nodes = append(x.nodes, &node{Segment: &l.Segments[i], until: s.Until})
	}
	slices.SortFunc(x.nodes, func(a, b *node) int { return cmp.Or(a.Until.Compare(b.Until), strings.Compare(a.Name, b.Name)) })
	x.nodes = slices.CompactFunc(x.nodes, func(a, b *node) bool { return a.Name == b.Name })
	x.linkChains()
	x.buildTimelines(sorted)
	for i, m := range sorted {
		s := &candidate{Meta: m, revision: revisionOf(m), timeline: x.timelines.Of(m.Name), position: i}
		if s.timeline != nil {
			s.source, s.eligible = s.timeline.Source, !m.DataDisputed && (owner.EtcdUID == "" || owner.EtcdUID == m.EtcdUID)
		} else {
			s.source = timeline.SourceOf(m)
		}
		x.snapshots = append(x.snapshots, s)
	}
	x.findBases()
	x.rejected, x.namesakeUntil = x.judgeClaims(l)
	return x
}

func (x *Index) linkChains() {
	bySum := make(map[string]*node, len(x.nodes))
	for i, n := range x.nodes {
		n.position, n.root, n.reached = i, n, n.Until
		if p := bySum[n.previous]; p != nil && p.source == n.source && p.Last == n.After && !p.Until.After(n.From) {
			n.parent, n.root = p, p.root
			if n.Last == p.Last {
				n.reached = p.reached
			}
		}
		bySum[n.sum[:linkLength]] = n
	}
}

// findBases also extends the last segment by the idle period that is remembered.
func (x *Index) findBases() {
	bySource, recorded := x.basesBySource(), x.recorded
	for _, n := range x.nodes {
		if n.parent == nil {
			bases := bySource[n.source]
			bases = bases[sort.Search(len(bases), func(i int) bool { return bases[i].highestSoFar >= n.After }):]
			if first := slices.IndexFunc(bases, n.isBase); first >= 0 {
				n.snapshots = bases[first:]
			}
		}
		if n.repeated() > 0 {
			n.root.snapshots = inOrderOfState(n.root.snapshots)
		}
	}
	for _, n := range slices.Backward(x.nodes) {
		if n.Last >= recorded.Revision && !n.From.After(recorded.Until) {
			if n.Last == recorded.Revision && !n.isBehind() {
				n.until = timeline.Later(n.Until, recorded.Until)
			}
			break
		}
	}
}

// basesBySource returns the eligible snapshots, oldest first, and sets their bounds.
func (x *Index) basesBySource() map[timeline.Source][]*candidate {
	bySource := map[timeline.Source][]*candidate{}
	for _, s := range x.snapshots {
		if s.eligible {
			bySource[s.source] = append(bySource[s.source], s)
		}
	}
	for _, bases := range bySource {
		highest, lowest := int64(0), int64(math.MaxInt64)
		for _, s := range bases {
			highest = max(highest, s.revision)
			s.highestSoFar = highest
		}
		for _, s := range slices.Backward(bases) {
			lowest = min(lowest, s.revision)
			s.lowestAhead = lowest
		}
	}
	return bySource
}

// only returns the index without the snapshots and segments of other timelines.
func (x *Index) only(keeps func(*timeline.Timeline) bool) *Index {
	kept := *x
	kept.snapshots, kept.nodes = nil, nil
	for _, s := range x.snapshots {
		if s.timeline == nil || keeps(s.timeline) {
			kept.snapshots = append(kept.snapshots, new(*s))
		}
	}
	for _, n := range x.nodes {
		if keeps(n.chain.Timeline) {
			kept.nodes = append(kept.nodes, &node{Segment: n.Segment, chain: n.chain, until: n.Until})
		}
	}
	kept.linkChains()
	kept.findBases()
	return &kept
}

// mayFollow reports whether a snapshot is of the segment's cluster, and may be chosen.
func (n *node) mayFollow(s *candidate) bool {
	return s.revision >= n.chain.After && s.eligible && s.source == n.source && n.chain.MayFollow(s.Meta, s.timeline)
}

// isBase reports whether the segment's chain has every revision after a snapshot's.
func (n *node) isBase(s *candidate) bool { return n.mayFollow(s) && n.chain.HasBase(s.Meta) }

// canStartFrom reports whether a snapshot leads to a revision of this segment.
func (n *node) canStartFrom(s *candidate, revision int64) bool {
	return s.revision <= revision && n.mayFollow(s) && n.chain.LeadsTo(s.Meta, n.Last, n.reached, n.Until)
}

// firstBase returns the oldest snapshot that leads to the segment's end, or nil.
func (n *node) firstBase() *candidate {
	for _, s := range n.snapshotsUpTo(n.Last) {
		if n.canStartFrom(s, n.Last) {
			return s
		}
	}
	return nil
}

// snapshotsUpTo returns the chain's snapshots, without the last ones that are all beyond a revision.
func (n *node) snapshotsUpTo(revision int64) []*candidate {
	all := n.root.snapshots
	return all[:sort.Search(len(all), func(i int) bool { return all[i].lowestAhead > revision })]
}

// Problems returns the segments that are missing, and the objects that are foreign, renamed or resized, newest
// first. Content that was changed at the same size shows only when it is read.
func (x *Index) Problems() []Problem {
	all, before := slices.Clone(x.rejected), map[timeline.Source]*node{}
	reached := int64(0)
	for _, n := range x.nodes {
		// Retention deletes the oldest segments first, so it leaves none before a hole, except those of a timeline that it spares.
		p := before[n.source]
		isOneTimeline := p != nil && !snapshot.IsAcrossRestore(p.Last, n.After) && !p.chain.Timeline.IsSiblingOf(n.chain.Timeline)
		if n.parent == nil && !n.BeginsChain() && isOneTimeline && !p.Until.After(n.From) {
			all = append(all, Problem{n.From, fmt.Sprintf("a segment is missing between %s (revision %d) and %s (revision %d)", stamp(p.Until), p.Last, stamp(n.From), n.After)})
		}
		before[n.source], reached = n, max(reached, n.Last)
	}
	for _, s := range x.snapshots {
		if s.eligible {
			reached = max(reached, s.revision)
		}
	}
	if reached < x.recorded.Revision {
		all = append(all, x.missingTail(reached))
	}
	return newestProblems(all)
}

func (x *Index) missingTail(reached int64) Problem {
	return Problem{x.recorded.Until, fmt.Sprintf("changes were recorded up to revision %d, but the object store has them only up to revision %d", x.recorded.Revision, reached)}
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// newestBase returns the newest accepted snapshot that leads to a revision of this segment, or nil.
func (n *node) newestBase(revision int64, accept func(*candidate) bool) *candidate {
	for _, s := range slices.Backward(n.snapshotsUpTo(revision)) {
		if n.canStartFrom(s, revision) && accept(s) {
			return s
		}
	}
	return nil
}

// measureFrom returns the number and the size of the segments from a base to a revision of this one.
func (n *node) measureFrom(base *candidate, revision int64) (segments int, bytes int64) {
	for ; n != nil && n.Last > base.revision && revision > base.revision; n = n.parent {
		segments++
		bytes += n.PlainSize()
	}
	return segments, bytes
}

// pathFrom returns the segments from a base to a revision of this one, oldest first.
func (n *node) pathFrom(base *candidate, revision int64) (path []Segment) {
	segments, _ := n.measureFrom(base, revision)
	path = slices.Grow(path, segments)
	for ; len(path) < segments; n = n.parent {
		path = append(path, *n.Segment)
	}
	slices.Reverse(path)
	return path
}
