package changes

import (
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// A restored copy of a cluster has the backup's keys, and may write into the same prefix while the original still runs.
// Each then looks like the other's predecessor or successor, except that their periods overlap.

// Timeline identifies a cluster's history between two restores. A Talos cluster can keep its source through a restore,
// but never the range of its revisions.
type Timeline struct {
	source sourceID
	epoch  int64
}

// TimelineOf returns the timeline of a snapshot that was taken.
func TimelineOf(m *snapshot.Meta) Timeline {
	return Timeline{sourceOf(m), m.Revision / snapshot.RevisionBump}
}

// Timeline returns the timeline that the segment was recorded from.
func (s Segment) Timeline() Timeline { return Timeline{s.source, s.Last / snapshot.RevisionBump} }

// Period is when a timeline's cluster is known to have run.
type Period struct {
	From, Until time.Time
	isExternal  bool
}

// Periods has the period of each timeline in a store.
type Periods map[Timeline]Period

// AddSnapshot extends a period by a snapshot that was taken.
func (p Periods) AddSnapshot(m *snapshot.Meta) {
	p.add(TimelineOf(m), Period{m.Time, m.Time, m.External != nil})
}

// Extend notes that a timeline's cluster ran at a time.
func (p Periods) Extend(t Timeline, at time.Time) { p.add(t, Period{From: at, Until: at}) }

func (p Periods) add(t Timeline, added Period) {
	if known, ok := p[t]; ok {
		added.Until, added.isExternal = latest(known.Until, added.Until), known.isExternal || added.isExternal
		if known.From.Before(added.From) {
			added.From = known.From
		}
	}
	p[t] = added
}

// Overlap reports whether two timelines are of different clusters that ran at the same time.
func (p Periods) Overlap(a, b Timeline) bool {
	first, second := p[a], p[b]
	if second.From.Before(first.From) {
		first, second = second, first
	}
	isWithin := first.From.Before(second.From) && second.Until.Before(first.Until)
	return !p.isOneCluster(a, b) && (isWithin || second.From.Add(skew).Before(first.Until))
}

var unknownCluster = Source{}.id().cluster

// isOneCluster includes the two Etcds of a move, and the Talos snapshots for which etcd's port could not be reached.
// The ID of an external cluster shows nothing, because it is only a hash of the initial configuration.
func (p Periods) isOneCluster(a, b Timeline) bool {
	if p[a].isExternal || p[b].isExternal {
		return a.source == b.source
	}
	isUnknown := a.source.uid == b.source.uid && (a.source.cluster == unknownCluster || b.source.cluster == unknownCluster)
	return a.epoch == b.epoch && (a.source.cluster == b.source.cluster || isUnknown)
}
