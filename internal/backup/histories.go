package backup

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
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

// Viewpoint is what a backup knows about its own cluster. A restore of Kubernetes may have reverted most of it.
type Viewpoint struct {
	Source changes.Source
	// IsConfirmed is set if a member has just shown that Source runs.
	IsConfirmed bool
	LastRestore Restore
	// LastTaken is a snapshot that this process has taken since that restore, or nil.
	LastTaken *snapshot.Meta
	// Listed are the snapshots in the status, in its order.
	Listed []v1alpha1.Snapshot
}

func (v Viewpoint) matches(m *snapshot.Meta) bool {
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	return agree(m.EtcdUID, v.Source.EtcdUID) && agree(m.EtcdClusterID, v.Source.EtcdClusterID)
}

// periods leaves out what precedes a fall of the revision. A Talos cluster returns to an earlier timeline if it
// starts empty, or if talosctl recovers it.
func (c Catalog) periods(now time.Time) changes.Periods {
	all, lowest := changes.Periods{}, map[changes.Timeline]int64{}
	for _, e := range c.Taken {
		t := changes.TimelineOf(&e.Meta)
		if e.isAhead(now) {
			continue
		}
		if later, ok := lowest[t]; ok && e.Revision > later {
			lowest[t] = -1 // All older snapshots precede the fall too.
			continue
		}
		all.AddSnapshot(&e.Meta)
		if e.EtcdUID == "" && e.Fresh() {
			lowest[t] = e.Revision
		}
	}
	return all
}

// ownTimeline returns the most likely timeline of the backup's cluster, or zero. It is in doubt if another cluster has
// written last, or if a copy of a Talos cluster has the same source.
func (c Catalog) ownTimeline(v Viewpoint, periods changes.Periods, now time.Time) (own changes.Timeline, isInDoubt bool) {
	var newest changes.Timeline
	candidates := map[changes.Timeline]bool{}
	for _, e := range c.Taken {
		t := changes.TimelineOf(&e.Meta)
		if e.isAhead(now) || c.concurrent[t] && !v.IsConfirmed {
			continue
		}
		newest = cmp.Or(newest, t)
		if !v.matches(&e.Meta) || periods[t].From.UnixMilli() < v.LastRestore.Began {
			continue
		}
		if len(candidates) == 0 || len(v.Listed) > 0 && e.Name == v.Listed[0].Name {
			own = t
		}
		candidates[t] = true
	}
	for t := range candidates {
		isInDoubt = isInDoubt || own != newest || periods.Overlap(own, t)
	}
	return own, isInDoubt && !v.IsConfirmed
}

// lacksSnapshotAfter reports whether the default snapshot would still have the data that a restore has replaced.
func (c Catalog) lacksSnapshotAfter(r Restore, own changes.Timeline) bool {
	return r != Restore{} && !slices.ContainsFunc(c.Taken, func(e Entry) bool {
		return e.Kind().MayBeDefault() && e.Revision >= r.Revision && changes.TimelineOf(&e.Meta) == own
	})
}

// SeenBy returns the catalog as one cluster's backup sees it. The snapshots of clusters that have run at the same
// time move from Taken to Concurrent, so that they count for neither the schedule nor the retention.
func (c Catalog) SeenBy(v Viewpoint, now time.Time) Catalog {
	c.Current, c.concurrent = v.Source, map[changes.Timeline]bool{}
	for _, s := range v.Listed { // A copy stays one after the original has been restored.
		if i, found := search(c.Taken, s.Name); found && s.Concurrent {
			c.concurrent[changes.TimelineOf(&c.Taken[i].Meta)] = true
		}
	}
	periods := c.periods(now)
	own, isInDoubt := c.ownTimeline(v, periods, now)
	// A TalosCluster's status can lag behind etcd, which the snapshot has asked.
	hasTaken := v.LastTaken != nil && (v.LastTaken.EtcdUID == "" || v.matches(v.LastTaken))
	if hasTaken {
		own, isInDoubt = changes.TimelineOf(v.LastTaken), false
	}
	c.AwaitsSnapshot = v.LastTaken == nil && (isInDoubt || c.lacksSnapshotAfter(v.LastRestore, own))
	isKnown := own != changes.Timeline{}
	if isKnown && (hasTaken || v.IsConfirmed) {
		periods.Extend(own, now.Add(maxAhead))
	}
	for other := range periods {
		c.concurrent[other] = other != own && (c.concurrent[other] || isKnown && !isInDoubt && periods.Overlap(own, other))
	}
	c.spared = overlapping(periods)
	needsWitness := false
	for _, other := range c.recentlyEnded(now) {
		pair := changes.Periods{own: periods[own], other: periods[other]}
		pair.Extend(other, now.Add(maxAhead))
		if !isKnown || pair.Overlap(own, other) {
			c.spared[other], needsWitness = true, true
		}
	}
	delete(c.spared, own)
	c.separateConcurrent()
	for _, e := range c.Taken {
		if (needsWitness || len(c.Concurrent) > 0) && changes.TimelineOf(&e.Meta) == own {
			c.witness = e.Name
		}
	}
	return c
}

func (c *Catalog) separateConcurrent() {
	if !slices.Contains(slices.Collect(maps.Values(c.concurrent)), true) {
		return
	}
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
	c.Records = slices.DeleteFunc(slices.Clone(c.Records), func(r changes.Parts) bool { return c.concurrent[changes.TimelineOf(&r.Base)] })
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
		if !seen[t] && e.UndoOf == "" && !c.isOfEarlierEtcd(e) {
			ended = append(ended, t)
		}
		seen[t], followedAt = true, e.Time
	}
	return ended
}

// IsProtected reports whether a snapshot stays whatever the retention, because it was put back, shows that another one was put back,
// or is not known to be the current cluster's. An Etcd that was deleted by mistake and came back empty must not push out its
// predecessor's snapshots.
func (c Catalog) IsProtected(e Entry) bool {
	isSpared := e.Kind().IsTaken() && c.spared[changes.TimelineOf(&e.Meta)]
	return isSpared || !e.KeptUntil.IsZero() || e.showsLateArrival || c.isOfEarlierEtcd(e) || e.Name == c.witness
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
