package changes

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// A restored copy of a cluster has the backup's keys, and may write into the same prefix while the original still runs.
// Each then looks like the other's predecessor or successor, except that their periods overlap.

// Timeline identifies a cluster's history between two restores. A Talos cluster can keep its source through a restore,
// but a restore by Quorate changes the range of its revisions. Talos' own recovery does not.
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

	isExternal bool
	// first and last are the lowest and the highest revision. The cluster had the highest at lastAt.
	first, last int64
	lastAt      time.Time
	// endsInRestore is set if a safety snapshot has the highest revision.
	endsInRestore bool
	// extended is the latest time that Extend has noted.
	extended time.Time
}

// Periods has the period of each timeline in a store.
type Periods map[Timeline]Period

// AddSnapshot extends a period by a snapshot that was taken.
func (p Periods) AddSnapshot(m *snapshot.Meta) {
	t := TimelineOf(m)
	p.addState(t, m.Time, revisionOf(m), m.Kind() == snapshot.KindSafety)
	if m.External != nil { // Its beginning stays known after its first snapshots have been pruned.
		period := p.begunBy(t, cmp.Or(m.External.Since, m.Time))
		period.isExternal = true
		p[t] = period
	}
}

// Extend notes that a timeline's cluster ran at a time.
func (p Periods) Extend(t Timeline, at time.Time) {
	period := p.begunBy(t, at)
	period.extended, period.Until = latest(period.extended, at), latest(period.Until, at)
	p[t] = period
}

func (p Periods) begunBy(t Timeline, at time.Time) Period {
	period, isKnown := p[t]
	if !isKnown || at.Before(period.From) {
		period.From = at
	}
	return period
}

// addState ends a period at its highest revision. A lower revision has a later time only if the clock was ahead.
func (p Periods) addState(t Timeline, at time.Time, revision int64, isSafety bool) {
	period := p.begunBy(t, at)
	period.first = min(cmp.Or(period.first, revision), revision)
	isEnd := at.After(period.lastAt)
	if revision != period.last {
		isEnd = revision > period.last
	} else if isSafety != period.endsInRestore {
		isEnd = isSafety
	}
	if isEnd {
		period.last, period.lastAt, period.endsInRestore = revision, at, isSafety
	}
	period.Until = latest(period.lastAt, period.extended)
	p[t] = period
}

// Overlap reports whether two timelines are of different clusters that ran at the same time.
func (p Periods) Overlap(a, b Timeline) bool {
	first, second := p[a], p[b]
	if cmp.Or(second.From.Compare(first.From), first.Until.Compare(second.Until)) < 0 {
		first, second = second, first
	}
	// A snapshot's time is rounded down to a second.
	isWithin := first.From.Before(second.From) && first.Until.Sub(second.Until) >= time.Second
	haveCommonTime := isWithin || second.From.Add(skew).Before(first.Until)
	return haveCommonTime && !p.isOneCluster(a, b) && !p.isRestore(a, b) && !p.isRestore(b, a)
}

// restoreSkew is how far the clock may have been set back during a restore, which can reboot the manager's node.
const restoreSkew = time.Hour

// isRestore reports whether one timeline has replaced another, although their times may say otherwise.
func (p Periods) isRestore(replaced, restored Timeline) bool {
	before, after := p[replaced], p[restored]
	if restored.epoch <= replaced.epoch || before.extended.After(before.lastAt) {
		return false
	}
	// A copy starts from a revision that the original then passes. So does an Etcd's staged data.
	followsLastWrite := after.first >= before.last+snapshot.RevisionBump
	isSameEtcd := replaced.source.uid == restored.source.uid && replaced.source.uid != noUID
	common := before.Until.Sub(after.From)
	if before.endsInRestore && (followsLastWrite || isSameEtcd) {
		return common <= restoreSkew
	}
	return (before.endsInRestore || followsLastWrite) && common <= skew
}

// periods returns those of all timelines, including the timelines of earlier Etcds.
func (x *Index) periods() Periods {
	all := Periods{}
	for _, s := range x.snapshots {
		if s.hasTimeline() {
			all.AddSnapshot(s.Meta)
		}
	}
	for _, n := range x.nodes {
		all.addState(n.Timeline(), n.Until, n.Last, false)
	}
	for source, e := range x.earlier {
		for _, chain := range e.chains {
			all.addState(Timeline{source, chain.last / snapshot.RevisionBump}, chain.until, chain.last, false)
		}
	}
	// While the clock repeats a period, each segment is only nanoseconds later than that period's end.
	for _, repeated := range x.repeatedPeriods() {
		for t, period := range all {
			if period.Until.After(repeated.from) && period.Until.Before(repeated.until.Add(time.Second)) {
				period.Until = latest(period.From, repeated.from)
				all[t] = period
			}
		}
	}
	return all
}

// hasTimeline is false for a snapshot that was not taken, or whose revision is unknown.
func (s *candidate) hasTimeline() bool {
	return s.Kind().IsTaken() && (s.Verified != nil || s.Revision > 0)
}

func (s *candidate) timeline() Timeline {
	return Timeline{s.source, s.Revision / snapshot.RevisionBump}
}

var noUID, unknownCluster = Source{}.id().uid, Source{}.id().cluster

// isOneCluster includes the two Etcds of a move, and the Talos snapshots for which etcd's port could not be reached.
// The ID of an external cluster shows nothing, because it is only a hash of the initial configuration.
func (p Periods) isOneCluster(a, b Timeline) bool {
	if p[a].isExternal || p[b].isExternal {
		return a.source == b.source
	}
	isUnknown := a.source.uid == b.source.uid && (a.source.cluster == unknownCluster || b.source.cluster == unknownCluster)
	return a.epoch == b.epoch && (a.source.cluster == b.source.cluster || isUnknown)
}
