package backup

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// A mass deletion is followed by snapshots that are sound and nearly empty. They must not push out those that have the keys.

const (
	// emptiedFactor allows for the keys that clients write again at once after all were deleted.
	emptiedFactor = 10
	// maxDrops bounds the kept snapshots of a cluster that is emptied as a matter of course, such as a queue.
	maxDrops = 30
)

func (e Entry) hasFarMoreKeysThan(other Entry) bool { return e.Keys > emptiedFactor*other.Keys }

// drop is a mass deletion.
type drop struct {
	// before has the snapshots from just before the keys began to fall up to the last one that has far more than after.
	before []Entry
	// after stays too, because nothing else shows the drop once keys have returned.
	after Entry
}

func (d drop) keysBefore() int64 { return d.before[len(d.before)-1].Keys }

// keptForDrops returns the names of the snapshots that stay because of mass deletions.
func (c Catalog) keptForDrops(now time.Time) map[string]bool {
	names, counted := map[string]bool{}, without(c.Taken, func(e Entry) bool { return e.InParts }) // Parts have no number of keys.
	for _, e := range counted {
		if e.hasFarMoreKeysThan(counted[0]) {
			names[e.Name] = true
		}
	}
	drops := findDrops(without(counted, func(e Entry) bool { return e.IsOfOtherWriter || c.isOfEarlierEtcd(e) }))
	drops = slices.DeleteFunc(drops, func(d drop) bool { return now.Sub(d.after.Time) >= timeline.EmptiedAge })
	slices.Reverse(drops) // Of equal drops, the newest stay.
	slices.SortStableFunc(drops, func(a, b drop) int { return cmp.Compare(b.keysBefore(), a.keysBefore()) })
	for _, d := range drops[:min(len(drops), maxDrops)] {
		names[d.after.Name] = true
		for _, e := range d.before {
			names[e.Name] = true
		}
	}
	return names
}

// findDrops takes snapshots newest first, and returns the drops oldest first.
func findDrops(entries []Entry) (drops []drop) {
	peak := len(entries) - 1
	for i, e := range slices.Backward(entries) {
		if entries[peak].hasFarMoreKeysThan(e) {
			last := i + slices.IndexFunc(entries[i:], func(earlier Entry) bool { return earlier.hasFarMoreKeysThan(e) })
			// A deletion may have been in progress during that snapshot, if it has lost more than a tenth of the keys.
			first := last
			for first < peak && entries[first+1].Keys-entries[first].Keys > entries[first+1].Keys/emptiedFactor {
				first++
			}
			drops, peak = append(drops, drop{entries[last : first+1], e}), i
		}
		if e.Keys >= entries[peak].Keys {
			peak = i
		}
	}
	return drops
}
