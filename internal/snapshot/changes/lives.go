package changes

import (
	"cmp"
	"slices"
	"time"
)

// life is what the store has of a period in which one cluster's revision only rose.
type life struct {
	source sourceID
	began  time.Time
	// snapshots are sorted by time, and nodes by revision. Empty segments are left out.
	snapshots []*candidate
	nodes     []*node
	// first and last are the lowest and the highest revision at which the cluster was seen.
	first, last int64
}

// lives divides the snapshots that were taken, and the segments, oldest first.
func (x *Index) lives() (all []*life) {
	bySource := map[sourceID][]*life{}
	begin := func(source sourceID, at time.Time, revision int64) *life {
		l := &life{source: source, began: at, first: revision}
		all, bySource[source] = append(all, l), append(bySource[source], l)
		return l
	}
	lifeAt := func(source sourceID, at time.Time, revision int64) *life {
		for i, l := range slices.Backward(bySource[source]) {
			if i == 0 || !l.began.After(at) {
				return l
			}
		}
		return begin(source, at, revision)
	}
	for _, s := range x.snapshots {
		if !s.Kind().IsTaken() {
			continue
		}
		source := s.source
		if s.EtcdUID == "" && s.EtcdClusterID == "" && len(all) > 0 { // The port of Talos' etcd could not be reached.
			source = all[len(all)-1].source
		}
		l := lifeAt(source, s.Time, s.revision)
		// A snapshot is named before it is taken, so two that are close in time can be out of order.
		isSetBack := s.revision < l.last && s.eligible && !s.WithoutQuorum() && s.Time.Sub(l.snapshots[len(l.snapshots)-1].Time) > skew
		if isSetBack {
			l = begin(source, s.Time, s.revision)
		}
		l.snapshots, l.last = append(l.snapshots, s), max(l.last, s.revision)
	}
	for _, n := range x.nodes {
		if n.After < n.Last {
			l := lifeAt(n.source, n.Until, n.After)
			l.nodes, l.first, l.last = append(l.nodes, n), min(l.first, n.After), max(l.last, n.Last)
		}
	}
	for _, l := range all {
		slices.SortStableFunc(l.nodes, func(a, b *node) int { return cmp.Compare(a.After, b.After) })
	}
	slices.SortStableFunc(all, func(a, b *life) int { return a.began.Compare(b.began) })
	return all
}

// newestBackup returns the newest snapshot that may be chosen without being named, or nil.
func (l *life) newestBackup() *candidate {
	for _, s := range slices.Backward(l.snapshots) {
		if s.eligible {
			return s
		}
	}
	return nil
}
