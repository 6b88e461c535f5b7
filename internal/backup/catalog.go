package backup

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// Catalog classifies the snapshots in a repository.
type Catalog struct {
	// Taken are the complete snapshots that were taken of the cluster, newest first. Their names may be in another order.
	Taken []Entry
	// NotTaken are imported and derived snapshots, newest first. Their data is older than their
	// names, so they count as no backup, and are restored only by name.
	NotTaken []Entry
	// Incomplete has data without metadata, and metadata without data.
	Incomplete []store.Info
	// Untrusted snapshots are not listed, counted or deleted.
	Untrusted []Untrusted
	// Foreign names the snapshots of other clusters, and those that a newer Quorate wrote. They are left alone.
	Foreign []string
	// Copies are the copies of snapshots that Talos restores have made.
	Copies []store.Info

	// Records are those of the safety snapshots in parts, including merged ones that are yet to be deleted. Nothing may be
	// deleted while RecordsErr says why one cannot be read.
	Records    []changes.Parts
	RecordsErr error
	// OmittedBefore is set if the store has too many snapshots to list. Those with an earlier name are in no field.
	OmittedBefore string

	// SeenBy sets the fields below. Current is the cluster that is backed up now, or zero if that is unknown.
	Current changes.Source
	// AwaitsSnapshot is set after a restore, and while it is unclear which snapshots are that cluster's. Nothing is pruned then.
	AwaitsSnapshot bool
	// Concurrent are the snapshots of clusters that have run beside the current one, newest first.
	Concurrent []Entry
	timelines  *timeline.Set
	ownership  timeline.Ownership
}

// Entry is a complete snapshot.
type Entry struct {
	snapshot.Meta
	// MetaObject has the metadata. MetaSum is its SHA-256, if it is not signed.
	MetaObject store.Info
	MetaSum    string
	// KeptUntil is set by NotePutBack.
	KeptUntil time.Time
	// IsOfOtherWriter is set by NoteOtherCommands and NoteOtherResources. The snapshot then stays, and counts for neither the schedule
	// nor the retention.
	IsOfOtherWriter bool
	isConcurrent    bool
	// showsLateArrival is set by NoteLateArrivals.
	showsLateArrival bool
}

// isAdditional reports whether a snapshot takes no place in the retention, because a recording or a restore has caused it.
func (e Entry) isAdditional() bool { return e.Kind().IsTaken() && !e.Kind().CountsForRetention() }

// isOfRestore reports whether a restore took the snapshot.
func (e Entry) isOfRestore() bool {
	return e.Kind() == snapshot.KindSafety || e.Kind() == snapshot.KindFirstPart
}

// Untrusted is a snapshot whose metadata cannot be verified.
type Untrusted struct {
	Name string
	Why  error
}

func byNameDescending(a, b Entry) int { return strings.Compare(b.Name, a.Name) }

// sortedBy copies the entries only if a wrong clock has put them in another order.
func sortedBy(entries []Entry, compare func(a, b Entry) int) []Entry {
	if slices.IsSortedFunc(entries, compare) {
		return entries
	}
	return slices.SortedStableFunc(slices.Values(entries), compare)
}

func has(entries []Entry, name string) bool {
	for i := range entries {
		if entries[i].Name == name {
			return true
		}
	}
	return false
}

// Add lists a snapshot that was just taken.
func (c *Catalog) Add(e Entry) {
	c.Taken = slices.Insert(c.Taken, 0, e)
	c.sortTaken()
}

// Others are the snapshots that count as no backup, newest first. A first part is among them for as long as
// it is kept: it is all that is left if the second part is lost, and can be the only base of recorded changes.
func (c Catalog) Others() []Entry {
	out := slices.Clone(c.NotTaken)
	for _, e := range c.Taken {
		if c.isPart(e) {
			out = append(out, e)
		}
	}
	// A copy must not keep imports out of the status.
	out = append(out, c.Concurrent[:min(len(c.Concurrent), max(0, MaxListed-len(out)))]...)
	slices.SortFunc(out, byNameDescending)
	return out
}

// Past returns the snapshots that were taken, newest first, except those with a time in the future.
func (c Catalog) Past(now time.Time) []snapshot.Meta {
	out := make([]snapshot.Meta, 0, len(c.Taken))
	for _, e := range c.Taken {
		if !e.isAhead(now) {
			out = append(out, e.Meta)
		}
	}
	return out
}

// isAhead reports whether the snapshot was taken by a clock that was so far ahead that its time means nothing.
func (e Entry) isAhead(now time.Time) bool { return e.Time.After(now.Add(timeline.MaxAhead)) }

// Newest returns the newest snapshot whose time is not in the future, or nil.
func (c Catalog) Newest(now time.Time) *Entry {
	if i := slices.IndexFunc(c.Taken, func(e Entry) bool { return !e.isAhead(now) && !c.isPart(e) }); i >= 0 {
		return new(c.Taken[i]) // Add moves the entries.
	}
	return nil
}

// Last returns the snapshot that was taken last, whatever the clock shows now, or nil.
func (c Catalog) Last(now time.Time) *Entry {
	ordered := c.firstOrdered()
	for i, e := range c.Taken {
		if !c.isPart(e) && (i >= ordered || !e.isAhead(now)) {
			return &e
		}
	}
	return nil
}

// firstOrdered returns the position in Taken from which on the order is recorded. Before it, a time in the future means nothing.
func (c Catalog) firstOrdered() int {
	for i := range c.Taken {
		if c.Taken[i].Lineage != nil {
			return i
		}
	}
	return len(c.Taken)
}

// LastScheduled returns the time from which the schedule continues, or zero. Safety snapshots postpone no backup.
func (c Catalog) LastScheduled(now time.Time) time.Time {
	for _, e := range c.Taken {
		switch {
		case e.isOfRestore() || e.isAhead(now) || e.IsOfOtherWriter:
		case e.Time.After(now):
			return now
		default:
			return e.Time
		}
	}
	return time.Time{}
}

// IsCrowded reports whether every name of the next minute is in use.
func (c Catalog) IsCrowded(now time.Time) bool {
	for n := range 60 {
		if !c.HasName(snapshot.SnapshotName(now.Add(time.Duration(n) * time.Second))) {
			return false
		}
	}
	return true
}

// HasName reports whether any object uses a snapshot's name.
func (c Catalog) HasName(name string) bool {
	return slices.Contains(c.Foreign, name) ||
		slices.ContainsFunc(c.Untrusted, func(u Untrusted) bool { return u.Name == name }) ||
		has(c.Taken, name) || has(c.NotTaken, name) || has(c.Concurrent, name) ||
		slices.ContainsFunc(c.Incomplete, func(o store.Info) bool { return o.Name == name })
}

// MayHaveSegments reports whether the store may have segments of which the backup's status knows nothing:
// those of a restore, of a deleted backup, or of an earlier Etcd.
func (c Catalog) MayHaveSegments() bool {
	return len(c.EarlierUIDs()) > 0 || slices.ContainsFunc(c.Taken, func(e Entry) bool { return e.isOfRestore() || e.isAdditional() })
}

// Listed returns the snapshots that were taken, without the parts of others. The caller must not change the result.
func (c Catalog) Listed() []Entry { return without(c.Taken, c.isPart) }

// without copies the entries only if one is left out, because 10,000 of them take megabytes.
func without(entries []Entry, isLeftOut func(Entry) bool) []Entry {
	if !slices.ContainsFunc(entries, isLeftOut) {
		return entries
	}
	return slices.DeleteFunc(slices.Clone(entries), isLeftOut)
}

// DisputesFrom returns the disputes with saved versions that began at a time or later, oldest first. A dispute begins again
// whenever a member changes sides, and only its first snapshots may have a version that was overwritten later.
func (c Catalog) DisputesFrom(since time.Time) (disputes []time.Time) {
	for _, e := range c.Taken {
		if dispute, isVersion := e.Dispute(); isVersion && !dispute.Before(since) {
			disputes = append(disputes, dispute)
		}
	}
	slices.SortFunc(disputes, time.Time.Compare)
	return slices.CompactFunc(disputes, time.Time.Equal)
}

// SavedVersions returns the snapshots of a dispute's versions, oldest first.
func (c Catalog) SavedVersions(dispute time.Time) (saved []Entry) {
	for _, e := range slices.Backward(c.Taken) {
		if e.VersionOf(dispute) != nil {
			saved = append(saved, e)
		}
	}
	return saved
}
