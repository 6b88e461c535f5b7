package backup

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// maxBases bounds the snapshots that a recording keeps, so that the status can list the scheduled ones.
const maxBases = 200

// surplus returns the snapshots beyond retention and keep. It never returns the newest verified one, the newest one
// that was taken with a quorum, one that can undo a recent restore, or one whose time is in the future.
func (c Catalog) surplus(retention int, keep v1alpha1.KeepPolicy, now time.Time) (out []Entry) {
	byAge := keptByAge(slices.DeleteFunc(slices.Clone(c.Whole), func(e Entry) bool { return e.ahead(now) }), keep)
	proved := slices.IndexFunc(c.Whole, func(e Entry) bool { return e.Verified != nil && !e.ahead(now) })
	fresh := slices.IndexFunc(c.Whole, func(e Entry) bool { return e.Fresh() && !e.ahead(now) })
	kept := 0
	for i, e := range c.Whole {
		switch {
		case c.leadsBack(i, now), e.ahead(now):
		case e.isAdditional() && i != proved && i != fresh: // Its recording pins it for as long as it is needed.
			out = append(out, e)
		case e.isAdditional():
		case e.DataDisputed && kept < retention: // Its data may be wrong, so it pushes out no other snapshot.
		case kept < retention || i == proved || i == fresh || byAge[e.Name]:
			kept++
		default:
			out = append(out, e)
		}
	}
	return out
}

// keptByAge returns the names of the last snapshots of the most recent days, weeks and months. Only periods with a
// snapshot count, so neither an outage nor a step of the clock empties the store. entries are sorted newest first.
func keptByAge(entries []Entry, keep v1alpha1.KeepPolicy) map[string]bool {
	names := map[string]bool{}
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

// daysBeforeRestore returns the last snapshot of each day before a restore of the last week. A Talos restore also
// reverts the backup's spec, and the user needs time to set spec.keep again.
func (c Catalog) daysBeforeRestore(now time.Time) map[string]bool {
	var before []Entry
	if i := slices.IndexFunc(c.Whole, func(e Entry) bool { return e.UndoOf != "" && now.Sub(e.Time) < undoAge }); i >= 0 {
		before = slices.DeleteFunc(slices.Clone(c.Whole), func(e Entry) bool { return !e.Time.Before(c.Whole[i].Time.Truncate(day)) })
	}
	return keptByAge(before, v1alpha1.KeepPolicy{Daily: maxListed})
}

// fitStatus returns the catalog without the surplus snapshots that would keep retained ones out of the status, as they
// do in a bucket that Quorate does not prune. The oldest one stays, because its loss reveals a rule that deletes too early.
func (c Catalog) fitStatus(spec v1alpha1.TalosEtcdBackupSpec, now time.Time) (_ Catalog, unlisted []v1alpha1.Snapshot) {
	c.Whole = c.listed()
	if len(c.Whole) <= maxListed {
		return c, nil
	}
	protected, seenEtcds := map[string]bool{c.Whole[len(c.Whole)-1].Name: true}, map[string]bool{}
	for _, e := range c.Whole {
		if !seenEtcds[e.EtcdUID] { // This is the last snapshot of its Etcd.
			protected[e.Name], seenEtcds[e.EtcdUID] = true, true
		}
	}
	surplus, lastOfDay := c.surplus(int(spec.Retention), spec.Keep, now), keptByAge(c.Whole, v1alpha1.KeepPolicy{Daily: maxListed})
	omitted := map[string]bool{}
	for _, isLastOfDay := range []bool{false, true} { // Each day keeps a snapshot for as long as there is room.
		for _, e := range slices.Backward(surplus) {
			if len(c.Whole)-len(omitted) > maxListed && !protected[e.Name] && lastOfDay[e.Name] == isLastOfDay {
				omitted[e.Name] = true
				unlisted = append(unlisted, c.listOf([]Entry{e}, false)...)
			}
		}
	}
	c.Whole = slices.DeleteFunc(c.Whole, func(e Entry) bool { return omitted[e.Name] })
	return c, unlisted
}

// expired are the derived snapshots that are older than a week. Imports are never deleted: each may be
// the only copy, and a restoreFrom anywhere may name it.
func (c Catalog) expired(now time.Time) (out []Entry) {
	for _, e := range c.NotTaken {
		if e.Kind() == snapshot.KindDerived && now.Sub(e.Time) >= undoAge {
			out = append(out, e)
		}
	}
	return out
}

// leadsBack reports whether a snapshot can undo a restore of the last week. That is a safety snapshot, or the last
// one before the revision fell, which happens if somebody restores etcd without Quorate.
func (c Catalog) leadsBack(i int, now time.Time) bool {
	e := c.Whole[i]
	if e.UndoOf != "" {
		return now.Sub(e.Time) < undoAge
	}
	return i > 0 && 0 < c.Whole[i-1].Revision && c.Whole[i-1].Revision < e.Revision && now.Sub(c.Whole[i-1].Time) < undoAge
}

// leftovers are what is not whole and has been so for a day, and copies of restores that
// never began or did not end.
func (c Catalog) leftovers(now time.Time) (out []store.Info) {
	for _, o := range slices.Concat(c.Partial, c.Copies) {
		if now.Sub(o.Modified) >= leftoverAge {
			out = append(out, o)
		}
	}
	return out
}

// cutoff returns the earliest time that must stay restorable. Without spec.continuous, the changes
// stay for as long as the retention keeps a snapshot before them.
func (c Catalog) cutoff(spec v1alpha1.TalosEtcdBackupSpec, now time.Time) time.Time {
	var counted, bases []time.Time
	for i, e := range c.Whole {
		switch {
		case e.ahead(now):
		case e.isAdditional():
			bases = append(bases, e.Time)
		case !c.leadsBack(i, now) && !e.DataDisputed:
			counted = append(counted, e.Time)
		}
	}
	var at time.Time
	switch kept := max(1, int(spec.Retention)); {
	case spec.Continuous != nil:
		at = now.Add(-windowOf(spec))
	case len(counted) >= kept:
		at = counted[kept-1]
	}
	if len(bases) >= maxBases {
		return later(at, bases[maxBases-1])
	}
	return at
}

// windowOf needs spec.continuous.
func windowOf(spec v1alpha1.TalosEtcdBackupSpec) time.Duration {
	return orDefault(spec.Continuous.Window, v1alpha1.DefaultContinuousWindow)
}

func orDefault(d metav1.Duration, otherwise time.Duration) time.Duration {
	if d.Duration <= 0 {
		return otherwise
	}
	return d.Duration
}
