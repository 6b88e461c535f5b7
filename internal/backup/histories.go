package backup

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// Restore describes a cluster's last restore or recovery, as far as it is known. The zero value means none.
type Restore struct {
	// Began is in Unix milliseconds.
	Began int64
	// Revision is the first one of the restored cluster.
	Revision int64
}

func (r Restore) precedes(m *snapshot.Meta) bool {
	return m.Time.UnixMilli() >= r.Began && m.Revision >= r.Revision
}

// LacksSnapshotAfter reports whether the default snapshot would still have the data that a restore has replaced.
func (c Catalog) LacksSnapshotAfter(r Restore, now time.Time) bool {
	return r != Restore{} && !slices.ContainsFunc(c.Taken, func(e Entry) bool {
		isOfEtcd := c.Current.EtcdUID == "" || e.EtcdClusterID == c.Current.EtcdClusterID
		return isOfEtcd && e.Kind().MayBeDefault() && !e.isAhead(now) && r.precedes(&e.Meta)
	})
}

// Viewpoint is what a backup knows about its own cluster.
type Viewpoint struct {
	Source      changes.Source
	LastRestore Restore
	// LastTaken is a snapshot that this process has taken since that restore, or nil.
	LastTaken *snapshot.Meta
	// LastListed names the newest snapshot in the status, which a restore may have reverted.
	LastListed string
}

func (v Viewpoint) matches(m *snapshot.Meta) bool {
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	return agree(m.EtcdUID, v.Source.EtcdUID) && agree(m.EtcdClusterID, v.Source.EtcdClusterID)
}

// ownSnapshot returns a snapshot of the running cluster, or nil. A copy of a Talos cluster can have the same source.
func (v Viewpoint) ownSnapshot(taken []Entry, now time.Time) (own *snapshot.Meta) {
	// A TalosCluster's status can lag behind etcd, which the snapshot has asked.
	if v.LastTaken != nil && (v.LastTaken.EtcdUID == "" || v.matches(v.LastTaken)) {
		return v.LastTaken
	}
	for i := range taken {
		m := &taken[i].Meta
		if v.matches(m) && !taken[i].isAhead(now) && (own == nil || m.Name == v.LastListed && v.LastRestore.precedes(m)) {
			own = m
		}
	}
	return own
}

// From returns the catalog as one cluster's backup sees it. The snapshots of clusters that have run at the same
// time move from Taken to Concurrent, so that they count for neither the schedule nor the retention.
func (c Catalog) From(v Viewpoint, now time.Time) Catalog {
	periods, own := changes.Periods{}, changes.Timeline{}
	for _, e := range c.Taken {
		if !e.isAhead(now) {
			periods.AddSnapshot(&e.Meta)
		}
	}
	c.Current, c.concurrent = v.Source, map[changes.Timeline]bool{}
	if m := v.ownSnapshot(c.Taken, now); m != nil {
		own = changes.TimelineOf(m)
		periods.Extend(own, now.Add(maxAhead))
		for other := range periods {
			c.concurrent[other] = periods.Overlap(own, other)
		}
	}
	c.spared = overlapping(periods)
	for _, other := range c.recentlyEnded(now) {
		pair := changes.Periods{own: periods[own], other: periods[other]}
		pair.Extend(other, now.Add(maxAhead))
		c.spared[other] = c.spared[other] || own == changes.Timeline{} || pair.Overlap(own, other)
	}
	delete(c.spared, own)

	all := c.Taken
	c.Taken = make([]Entry, 0, len(all))
	for _, e := range all {
		e.isConcurrent = c.concurrent[changes.TimelineOf(&e.Meta)]
		if e.isConcurrent {
			c.Concurrent = append(c.Concurrent, e)
		} else {
			c.Taken = append(c.Taken, e)
		}
	}
	for _, e := range c.Taken {
		if len(c.Concurrent) > 0 && changes.TimelineOf(&e.Meta) == own {
			c.witness = e.Name
		}
	}
	c.Records = slices.DeleteFunc(slices.Clone(c.Records), func(r changes.Parts) bool { return c.concurrent[changes.TimelineOf(&r.Base)] })
	return c
}

// overlapping returns the timelines that have run beside another. Nothing shows which of them a later cluster comes from.
func overlapping(periods changes.Periods) map[changes.Timeline]bool {
	found := map[changes.Timeline]bool{}
	byStart := func(a, b changes.Timeline) int { return periods[a].From.Compare(periods[b].From) }
	var longest changes.Timeline
	for i, t := range slices.SortedFunc(maps.Keys(periods), byStart) {
		if i > 0 && periods.Overlap(longest, t) {
			found[longest], found[t] = true, true
		}
		if i == 0 || periods[t].Until.After(periods[longest].Until) {
			longest = t
		}
	}
	return found
}

// recentlyEnded returns the timelines that another has followed in the last week, without a safety snapshot between them.
// Such a cluster may still run: to a restored copy, the original looks like a predecessor until its next snapshot.
func (c Catalog) recentlyEnded(now time.Time) (ended []changes.Timeline) {
	seen, followedAt := map[changes.Timeline]bool{}, now
	for _, e := range c.Taken {
		if now.Sub(followedAt) >= undoAge {
			break
		}
		t := changes.TimelineOf(&e.Meta)
		if !seen[t] && e.UndoOf == "" {
			ended = append(ended, t)
		}
		seen[t], followedAt = true, e.Time
	}
	return ended
}

// IsProtected reports whether a snapshot stays whatever the retention, because it was put back or is not known to be the
// current cluster's. An Etcd that was deleted by mistake and came back empty must not push out its predecessor's snapshots.
func (c Catalog) IsProtected(e Entry) bool {
	isSpared := e.Kind().IsTaken() && c.spared[changes.TimelineOf(&e.Meta)]
	return isSpared || !e.KeptUntil.IsZero() || c.isOfEarlierEtcd(e) || e.Name == c.witness
}

func (c Catalog) isOfEarlierEtcd(e Entry) bool {
	return e.Kind().IsTaken() && c.Current.EtcdUID != "" && e.EtcdUID != c.Current.EtcdUID
}

// ActiveCopy returns the newest concurrent snapshot if its cluster may still be running, or nil.
func (c Catalog) ActiveCopy(now time.Time) *Entry {
	if len(c.Concurrent) == 0 || now.Sub(c.Concurrent[0].Time) >= undoAge {
		return nil
	}
	return &c.Concurrent[0]
}
