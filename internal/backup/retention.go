package backup

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

const (
	day = 24 * time.Hour
	// LeftoverAge is when an incomplete snapshot is given up. No upload takes that long.
	LeftoverAge = day
)

// maxBases bounds the snapshots that a recording keeps, so that the status can list the scheduled ones.
const maxBases = 200

// Holds keep snapshots beyond the policy.
type Holds struct {
	// Pinned names the snapshots that restores need, and Bases those that recorded changes need.
	Pinned, Bases map[string]bool
	// Cutoff is the time for which Bases was determined. Later additional snapshots stay.
	Cutoff time.Time
}

// PrunePlan is what may be deleted.
type PrunePlan struct {
	// Snapshots are sorted oldest first, because the lock on the oldest ends first.
	Snapshots []Entry
	Leftovers []store.Info
}

// PlanPrune decides what to delete. The caller deletes the snapshots only after the expired segments.
func (c Catalog) PlanPrune(policy Policy, holds Holds, now time.Time) PrunePlan {
	if c.RecordsErr != nil || c.AwaitsSnapshot || policy.Lifecycle().IsSet() {
		return PrunePlan{}
	}
	// An additional snapshot with a time in the future is older than the cutoff if a later snapshot is.
	recent := map[string]bool{}
	for _, e := range c.Taken {
		if !e.Time.After(holds.Cutoff) {
			break
		}
		recent[e.Name] = e.isAdditional()
	}
	snapshots := append(c.surplus(int(policy.Retention), policy.Keep, now), c.expired(now)...)
	snapshots = slices.DeleteFunc(snapshots, func(e Entry) bool {
		return c.IsProtected(e) || holds.Pinned[e.Name] || holds.Bases[e.Name] || recent[e.Name]
	})
	slices.SortFunc(snapshots, func(a, b Entry) int { return byNameDescending(b, a) })
	return PrunePlan{Snapshots: snapshots, Leftovers: c.leftovers(now)}
}

// Index arranges a listing of segments with the catalog's snapshots. It leaves out concurrent clusters.
func (c Catalog) Index(owner changes.Owner, l changes.Listing, recorded changes.Recorded) *changes.Index {
	if len(c.Concurrent) > 0 {
		// The cluster may have gone back to such data, which only its next snapshot will show.
		recording := timeline.IDAt(timeline.SourceFor(c.Current.EtcdUID, c.Current.EtcdClusterID), recorded.Revision)
		l.Segments = slices.DeleteFunc(slices.Clone(l.Segments), func(s changes.Segment) bool {
			return c.ownership.Concurrent[s.Timeline()] && (recorded.Revision == 0 || s.Timeline() != recording)
		})
	}
	l.Snapshots = make([]snapshot.Meta, 0, len(c.Taken))
	for _, e := range c.Taken {
		if !e.InParts {
			l.Snapshots = append(l.Snapshots, e.Meta)
		}
	}
	return changes.NewIndex(owner, l, recorded)
}

// PlanExpiry decides which segments of an Index may be deleted, and which snapshots the others need. The caller
// adds the records that are still unmerged, with Retention.Keep.
func (c Catalog) PlanExpiry(x *changes.Index, policy Policy, now time.Time) changes.Retention {
	cutoff := c.Cutoff(policy, now)
	for _, e := range c.Taken {
		if !e.KeptUntil.IsZero() && e.Time.Before(cutoff) { // The later changes may have come back with it.
			cutoff = e.Time
		}
	}
	r := x.Retain(cutoff)
	if c.AwaitsSnapshot || c.OmittedBefore != "" { // An omitted snapshot may be the base of any segment.
		r = changes.Retention{Needed: r.Needed}
	}
	if own := c.newestIn(x.Timelines()); own != nil {
		for _, t := range x.Timelines().WithLastStateKept(own, now) {
			r.KeepState(t.Last)
		}
	}
	r.IsSpared = func(s changes.Segment, written time.Time) bool {
		// The empty segment that closes a chain can be written hours late.
		isPutBack := (s.Last > s.After || s.BeginsChain()) && keptAfterUpload(s.Until, written, now).After(now)
		return isPutBack || c.ownership.Concurrent[s.Timeline()] || c.ownership.Spared[s.Timeline()]
	}
	return r
}

// newestIn returns the timeline of the newest snapshot, or nil.
func (c Catalog) newestIn(all *timeline.Set) *timeline.Timeline {
	for i := range c.Taken {
		if own := all.Of(c.Taken[i].Name); own != nil { // An index leaves out a snapshot in parts.
			return own
		}
	}
	return nil
}

// surplus returns the snapshots beyond retention and keep. It never returns the newest verified one, the newest one
// that was taken with a quorum, one that can undo a recent restore or a mass deletion, or one whose place in the order is unknown.
func (c Catalog) surplus(retention int, keep v1alpha1.KeepPolicy, now time.Time) (out []Entry) {
	unplaced := map[string]bool{}
	for _, e := range c.Taken[:c.firstOrdered()] {
		if e.isAhead(now) {
			unplaced[e.Name] = true
		}
	}
	// A time in the future takes no period away from another snapshot. It gets its own, in case it is the present that is wrong.
	own := without(c.Taken, func(e Entry) bool { return e.IsOfOtherWriter })
	byAge := keptByAge(without(own, func(e Entry) bool { return e.isAhead(now) }), keep)
	maps.Copy(byAge, keptByAge(own, keep))
	verified := slices.IndexFunc(c.Taken, func(e Entry) bool { return e.Verified != nil && !unplaced[e.Name] })
	fresh := slices.IndexFunc(c.Taken, func(e Entry) bool { return e.Fresh() && !unplaced[e.Name] })
	// Without the snapshot after a restore, the default would be the rejected data again.
	byDefault := slices.IndexFunc(c.Taken, func(e Entry) bool { return e.Kind().MayBeDefault() && !unplaced[e.Name] })
	out = slices.Grow(out, max(0, len(c.Taken)-retention))
	kept := 0
	for i, e := range c.Taken {
		switch {
		case c.canUndoRestore(i, now), unplaced[e.Name], e.IsOfOtherWriter:
		case e.isAdditional() && i != verified && i != fresh && i != byDefault: // PlanPrune keeps it for as long as it is needed.
			out = append(out, e)
		case e.isAdditional():
		case e.DataDisputed && kept < retention: // Its data may be wrong, so it pushes out no other snapshot.
		case kept < retention || i == verified || i == fresh || byAge[e.Name]:
			kept++
		default:
			out = append(out, e)
		}
	}
	forDrops := c.keptForDrops(now)
	return slices.DeleteFunc(out, func(e Entry) bool { return forDrops[e.Name] })
}

// keptByAge returns the names of the last snapshots of the most recent days, weeks and months. Only periods with a
// snapshot count, so neither an outage nor a step of the clock empties the store.
func keptByAge(entries []Entry, keep v1alpha1.KeepPolicy) map[string]bool {
	names := map[string]bool{}
	if keep == (v1alpha1.KeepPolicy{}) {
		return names
	}
	entries = sortedBy(entries, func(a, b Entry) int { return b.Time.Compare(a.Time) })
	keepLast := func(count int32, startOf func(time.Time) time.Time) {
		var period time.Time
		for _, e := range entries {
			// A safety snapshot has the data that somebody chose to replace.
			isSound := !e.isAdditional() && !e.isOfRestore() && !e.DataDisputed && !e.WithoutQuorum()
			if start := startOf(e.Time.UTC()); count > 0 && isSound && !start.Equal(period) {
				names[e.Name], period = true, start
				count--
			}
		}
	}
	keepLast(keep.Daily, func(t time.Time) time.Time { return t.Truncate(day) })
	keepLast(keep.Weekly, func(t time.Time) time.Time { return t.Truncate(7 * day) }) // The zero time is a Monday.
	keepLast(keep.Monthly, func(t time.Time) time.Time { return t.Truncate(day).AddDate(0, 0, 1-t.Day()) })
	return names
}

// DaysBeforeRestore returns the last snapshot of each day before a restore of the last week. A Talos restore also
// reverts the backup's spec, and the user needs time to set spec.keep again.
func (c Catalog) DaysBeforeRestore(now time.Time) map[string]bool {
	var before []Entry
	if i := slices.IndexFunc(c.Taken, func(e Entry) bool { return e.UndoOf != "" && now.Sub(e.Time) < timeline.UndoAge }); i >= 0 {
		before = without(c.Taken, func(e Entry) bool { return !e.Time.Before(c.Taken[i].Time.Truncate(day)) })
	}
	return keptByAge(before, v1alpha1.KeepPolicy{Daily: MaxListed})
}

// expired are the derived snapshots that are older than a week. Imports are never deleted: each may be
// the only copy, and a restoreFrom anywhere may name it.
func (c Catalog) expired(now time.Time) (out []Entry) {
	for _, e := range c.NotTaken {
		if e.Kind() == snapshot.KindDerived && now.Sub(e.Time) >= timeline.UndoAge {
			out = append(out, e)
		}
	}
	return out
}

// canUndoRestore reports whether a snapshot can undo a restore of the last week. That is a safety snapshot, or the last
// one before the revision fell, which happens if somebody restores etcd without Quorate.
func (c Catalog) canUndoRestore(i int, now time.Time) bool {
	e := c.Taken[i]
	if e.UndoOf != "" {
		return now.Sub(e.Time) < timeline.UndoAge
	}
	return i > 0 && 0 < c.Taken[i-1].Revision && c.Taken[i-1].Revision < e.Revision && now.Sub(c.Taken[i-1].Time) < timeline.UndoAge
}

// leftovers returns the metadata that has had no data for a day, and the copies of restores that never began or did not end.
func (c Catalog) leftovers(now time.Time) (out []store.Info) {
	for _, o := range slices.Concat(c.Incomplete, c.Copies) {
		if now.Sub(o.Modified) >= LeftoverAge && !c.isUnattributed(o) {
			out = append(out, o)
		}
	}
	return out
}

// isUnattributed reports whether an incomplete object is a snapshot's data. Only metadata or a record says whose data that is, and
// whether anybody still needs it.
func (c Catalog) isUnattributed(o store.Info) bool {
	_, isData := snapshot.ParseName(o.Name)
	return isData && !slices.ContainsFunc(c.Records, func(r changes.Parts) bool { return r.Name == o.Name })
}

// Unattributed names the snapshots whose data has had no metadata for a day, oldest first. They are never deleted.
func (c Catalog) Unattributed(now time.Time) (names []string) {
	for _, o := range c.Incomplete {
		if now.Sub(o.Modified) >= LeftoverAge && c.isUnattributed(o) {
			names = append(names, o.Name)
		}
	}
	return names
}

// Cutoff returns the earliest time that must stay restorable. Without spec.continuous, the changes
// stay for as long as the retention keeps a snapshot before them.
func (c Catalog) Cutoff(policy Policy, now time.Time) time.Time {
	var counted, bases []time.Time
	for i, e := range c.Taken {
		switch {
		case e.isAhead(now), e.IsOfOtherWriter:
		case e.isAdditional():
			bases = append(bases, e.Time)
		case !c.canUndoRestore(i, now) && !e.DataDisputed:
			counted = append(counted, e.Time)
		}
	}
	var at time.Time
	switch kept := max(1, int(policy.Retention)); {
	case policy.Continuous != nil:
		at = now.Add(-policy.window())
	case len(counted) >= kept:
		at = counted[kept-1]
	}
	if len(bases) >= maxBases {
		at = timeline.Later(at, bases[maxBases-1])
	}
	return c.withOtherWindows(at, now)
}
