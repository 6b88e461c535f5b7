// Package timeline answers whose data a backup holds. A timeline is a period in which one cluster was neither restored,
// emptied nor replaced. [Build] groups plain records into timelines, and finds out how those relate: one follows another,
// continues its data, or ran at the same time as its rival. The package makes no request and reads no clock.
//
// The writer of a snapshot records what it knows as a [snapshot.Lineage], which [Set.Describe] computes. Only released.go
// infers anything from times, for data without such a record. docs/development/timelines.md has the rules.
package timeline

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// Source stands for an Etcd's UID, or an external cluster's history, and for etcd's cluster ID, as the name of a segment has them.
type Source struct{ UID, Cluster string }

// SourceFor takes the IDs as snapshot.Meta spells them. Either may be empty.
func SourceFor(uid, clusterID string) Source {
	return Source{snapshot.ShortHash(8, uid), snapshot.ShortHash(8, clusterID)}
}

// SourceOf returns the source of a snapshot.
func SourceOf(m *snapshot.Meta) Source { return SourceFor(m.EtcdUID, m.EtcdClusterID) }

var unknown = SourceFor("", "")

// ID is what a single object shows of its timeline. Every restore by Quorate moves the revisions into another range.
// A cluster that keeps its source when it is emptied or set back, as one of Talos does, has several timelines with one ID.
type ID struct {
	Source
	epoch int64
}

// IDAt returns the ID of a source at a revision.
func IDAt(source Source, revision int64) ID { return ID{source, revision / snapshot.RevisionBump} }

// IDOf returns the ID of a snapshot that was taken.
func IDOf(m *snapshot.Meta) ID { return IDAt(SourceOf(m), m.Revision) }

// Timeline is what the records show of one timeline.
type Timeline struct {
	ID
	Period
	// Last is the newest state that can be restored. Its base has no name if the timeline has no snapshot.
	Last State
	// Rivals ran at the same time, as an original and its restored copy do.
	Rivals []*Timeline

	// start is nil unless a writer has recorded it, and continues is from the newest such record.
	start     *snapshot.Start
	continues []snapshot.Continued
	// begin and end are on the scale of a Sequence. lastSequence is that of the newest snapshot.
	begin, end, lastSequence int64
	// limit is just before the beginning of the next timeline that is shown to follow.
	limit int64
	// recorded is the end of the last segment.
	recorded time.Time
	// first and last are the lowest and the highest revision.
	first, last int64
	// isExternal is set if the source's UID is that of an external cluster's history.
	isExternal bool
	// isRunning is set if the cluster is known to run now.
	isRunning bool
	// endsInRestore is set if a safety snapshot has the highest revision.
	endsInRestore bool

	// snapshots are sorted oldest first. Build drops them at its end, so that a Set keeps no listing in memory.
	snapshots []*snapshot.Meta
}

// Period is when a cluster is known to have run, by the clock of its writer.
type Period struct{ From, Until time.Time }

func (p Period) String() string { return "from " + stamp(p.From) + " to " + stamp(p.Until) }

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Records is what a store has of one owner.
type Records struct {
	// Snapshots must be in the order of Sort. Imported and derived ones belong to no timeline.
	Snapshots []*snapshot.Meta
	// Chains are sorted by Until. Build completes them.
	Chains []*Chain
	// Repeated has the times that a recorder's clock showed twice.
	Repeated []Period
}

// Set has all timelines of some records.
type Set struct {
	// all is sorted by beginning, and so is each list in byID and byUID.
	all    []*Timeline
	byID   map[ID][]*Timeline
	byUID  map[string][]*Timeline
	byName map[string]place
	// chains is sorted by Until.
	chains []*Chain
}

// place is where a snapshot stands.
type place struct {
	timeline *Timeline
	position int
}

func newSet(snapshots int) *Set {
	return &Set{byID: map[ID][]*Timeline{}, byUID: map[string][]*Timeline{}, byName: make(map[string]place, snapshots)}
}

// Build arranges records.
func Build(r Records) *Set {
	s := newSet(len(r.Snapshots))
	for i, sequence := range sequences(r.Snapshots) {
		if m := r.Snapshots[i]; BelongsToOne(m) {
			s.addSnapshot(m, i, sequence)
		}
	}
	s.addChains(r.Chains)
	for _, t := range s.all {
		t.leaveOutRepeated(r.Repeated)
		t.snapshots = nil
	}
	s.arrange()
	return s
}

// BelongsToOne is false for a snapshot that was not taken from the cluster, or whose revision is unknown.
func BelongsToOne(m *snapshot.Meta) bool {
	return m.Kind().IsTaken() && (m.Verified != nil || m.Revision > 0)
}

// isSound reports whether a snapshot has all that its cluster had acknowledged.
func isSound(m *snapshot.Meta) bool { return !m.DataDisputed && !m.WithoutQuorum() }

// revisionOf returns the revision at which etcd starts on a snapshot. A database without any record is at 1.
func revisionOf(m *snapshot.Meta) int64 { return max(m.Revision, 1) }

func (s *Set) add(id ID) *Timeline {
	t := &Timeline{ID: id}
	s.all, s.byID[id] = append(s.all, t), append(s.byID[id], t)
	return t
}

func (s *Set) addSnapshot(m *snapshot.Meta, position int, sequence int64) {
	id := IDOf(m)
	t := s.timelineFor(id, m)
	if t == nil {
		t = s.add(id)
		t.From, t.begin = m.Time, sequence
	}
	if m.External != nil {
		t.isExternal = true
		t.extendBack(m.External.Since) // The first snapshots may have been pruned.
	}
	if l := m.Lineage; l != nil {
		t.start, t.continues, t.begin = &l.Start, l.Continues, l.Start.Sequence
	} else {
		t.extendBack(m.Time)
	}
	t.addState(m.Time, revisionOf(m), m.Kind() == snapshot.KindSafety)
	t.snapshots, t.lastSequence = append(t.snapshots, m), sequence
	if t.Last.Base.Name == "" || isSound(m) || !isSound(&t.Last.Base) {
		t.Last = StateOf(*m)
	}
	s.byName[m.Name] = place{t, position}
}

// timelineFor returns nil if a snapshot begins a timeline.
func (s *Set) timelineFor(id ID, m *snapshot.Meta) *Timeline {
	newest := s.Newest(id)
	switch {
	case newest == nil || m.External != nil: // Each timeline of an external cluster has its own source.
		return newest
	case m.Lineage == nil && newest.isSetBackBy(m):
		return nil
	case m.Lineage == nil:
		return newest
	}
	start := m.Lineage.Start
	for _, t := range s.byID[id] {
		if t.start != nil && t.start.Sequence == start.Sequence {
			return t
		}
	}
	if newest.seemsToBeOf(start) && !newest.fallsTo(m) { // The retention may have deleted the snapshots that showed a fall.
		return newest
	}
	return nil
}

// fallsTo reports whether a later snapshot has a lower revision than the timeline has reached.
func (t *Timeline) fallsTo(m *snapshot.Meta) bool {
	return isSound(m) && isSound(&t.Last.Base) && revisionOf(m) < t.Last.Revision
}

// arrange sorts the timelines, and finds the rivals and the end of each.
func (s *Set) arrange() {
	for _, t := range s.all {
		if t.Last.Base.Name == "" {
			s.placeWithoutSnapshot(t)
		}
	}
	slices.SortStableFunc(s.all, func(a, b *Timeline) int { return cmp.Compare(a.begin, b.begin) })
	clear(s.byUID)
	for i, t := range s.all {
		s.byUID[t.UID] = append(s.byUID[t.UID], t)
		t.Rivals, t.limit = nil, math.MaxInt64
		if next := slices.IndexFunc(s.all[i+1:], func(later *Timeline) bool { return later.IsShownToFollow(t) }); next >= 0 {
			t.limit = s.all[i+1+next].begin - 1
		}
		t.end = t.Place(t.Until)
		if t.start != nil {
			t.end = min(max(t.lastSequence, t.recorded.UnixMilli()), t.limit)
		}
	}
	for i, t := range s.all {
		for _, later := range s.all[i+1:] {
			overlaps := t.outlastsStartOf(later)
			if !overlaps && later.Last.Base.Name != "" { // Only times place a timeline without a snapshot, so it ends no search.
				break
			}
			if overlaps && !later.Follows(t) && !t.IsOneClusterWith(later) {
				addRivals(t, later)
			}
		}
	}
}

// placeWithoutSnapshot puts a timeline between those that began before its segments were stored, and those that began afterwards.
func (s *Set) placeWithoutSnapshot(t *Timeline) {
	for _, other := range s.all {
		switch {
		case other.start == nil:
		case other.start.Recorded.Before(t.From):
			t.begin = max(t.begin, other.begin+1)
		case !other.start.Recorded.Before(t.recorded):
			t.begin = min(t.begin, other.begin-1)
		}
	}
}

func addRivals(a, b *Timeline) {
	if !slices.Contains(a.Rivals, b) {
		a.Rivals, b.Rivals = append(a.Rivals, b), append(b.Rivals, a)
	}
}

// outlastsStartOf reports whether the cluster has stored something since a later timeline began.
func (t *Timeline) outlastsStartOf(later *Timeline) bool {
	switch {
	case t.isRunning, t.hasResumedAfter(later):
		return true
	case later.start == nil:
		return t.seemsToOutlastStartOf(later)
	}
	// The last upload of a former leader can come after the first snapshot of its successor.
	since := t.recorded.Sub(later.start.Recorded)
	return t.lastSequence >= later.start.Sequence || since > skew || since > 0 && t.Until.Sub(later.Until) >= time.Second
}

// hasResumedAfter reports whether a Talos cluster has had other revisions in between, too briefly for a snapshot.
func (t *Timeline) hasResumedAfter(other *Timeline) bool {
	return other.Last.Base.Name == "" && t.Source == other.Source && t.recorded.After(other.recorded)
}

// Follows reports whether the timeline began after another one had ended.
func (t *Timeline) Follows(other *Timeline) bool {
	switch {
	case t.start != nil:
	case t.seemsRestoredFrom(other):
		return true
	case other.start == nil && other.seemsRestoredFrom(t):
		return false
	}
	return t.begin > other.begin && !other.outlastsStartOf(t)
}

// IsShownToFollow is Follows where a record shows it. It is false if only times do.
func (t *Timeline) IsShownToFollow(other *Timeline) bool {
	return (t.start != nil || t.Last.Base.Name == "" && other.start != nil) && t.Follows(other)
}

// IsSiblingOf reports whether a writer has told two timelines with one ID apart. Their revisions only seem to fit.
func (t *Timeline) IsSiblingOf(other *Timeline) bool {
	return t != other && t.ID == other.ID && (t.isShownNew() || other.isShownNew())
}

// sharesClusterWith includes the two Etcds of a move, and the Talos snapshots for which etcd's port could not be reached.
// The ID of an external cluster shows nothing, because it is only a hash of the initial configuration.
func (t *Timeline) sharesClusterWith(other *Timeline) bool {
	if t.isExternal || other.isExternal {
		return t.Source == other.Source
	}
	isUnknown := t.UID == other.UID && (t.Cluster == unknown.Cluster || other.Cluster == unknown.Cluster)
	return t.epoch == other.epoch && (t.Cluster == other.Cluster || isUnknown)
}

// IsOneClusterWith is sharesClusterWith, unless the two are siblings.
func (t *Timeline) IsOneClusterWith(other *Timeline) bool {
	return t.sharesClusterWith(other) && !t.IsSiblingOf(other)
}

func (t *Timeline) isShownNew() bool { return t.start != nil && !t.start.Inferred }

// All returns the timelines in the order of their beginning. The caller must not change the result.
func (s *Set) All() []*Timeline { return s.all }

// Of returns the timeline of the named snapshot, or nil.
func (s *Set) Of(name string) *Timeline { return s.byName[name].timeline }

// Newest returns the last timeline with an ID, or nil.
func (s *Set) Newest(id ID) *Timeline {
	if all := s.byID[id]; len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// Place puts a time of the timeline on a scale that orders it among those of other timelines, even if the clock was wrong.
func (t *Timeline) Place(at time.Time) int64 { return min(max(at.UnixMilli(), t.begin), t.limit) }

// byEnd returns the timelines, beginning with the one that ran last.
func (s *Set) byEnd() []*Timeline {
	all := slices.Clone(s.all)
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b *Timeline) int { return cmp.Or(cmp.Compare(b.end, a.end), cmp.Compare(b.epoch, a.epoch)) })
	return all
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
