package changes

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// isAcrossRestore reports whether a restore lies between two revisions. A Talos cluster can keep its ID through one.
func isAcrossRestore(a, b int64) bool { return snapshot.IsRestoredSince(min(a, b), max(a, b)) }

// snapshotsAround returns the snapshots of a point's source up to the point and after it, each with the nearest first.
func (x *Index) snapshotsAround(p Point) (earlier, later []*candidate) {
	source := sourceOf(&p.Base)
	for _, s := range x.snapshots {
		switch {
		case !s.eligible, s.source != source, isAcrossRestore(s.revision, p.Revision):
		case s.revision > p.Revision, s.revision == p.Revision && s.Time.After(p.Time):
			later = append(later, s)
		default:
			earlier = append(earlier, s)
		}
	}
	byRevision := func(a, b *candidate) int { return cmp.Compare(a.revision, b.revision) }
	slices.SortStableFunc(earlier, byRevision)
	slices.SortStableFunc(later, byRevision)
	slices.Reverse(earlier)
	return earlier, later
}

// otherAccess returns a snapshot next to a point whose access differs from the base's, or nil. It prefers one that requires authentication.
func (x *Index) otherAccess(p Point) (other *snapshot.Meta) {
	if _, known := p.Base.Authentication(); !known {
		return nil
	}
	earlier, later := x.snapshotsAround(p)
	for _, side := range [][]*candidate{earlier, later} {
		if len(side) == 0 {
			continue
		}
		enabled, known := side[0].Authentication()
		if known && side[0].Access() != p.Base.Access() && (other == nil || enabled) {
			other = new(*side[0].Meta)
		}
	}
	return other
}

// MayOpen reports whether the point needs no authentication, although the cluster may have required it at the target.
func (p Point) MayOpen() bool {
	return p.OtherAccess != nil && p.OtherAccess.AuthEnabled && !p.Base.AuthEnabled
}

// Warnings describes how the point may differ from the state that its target means.
func (p Point) Warnings() (all []string) {
	if other := p.OtherAccess; other != nil {
		state := map[bool]string{true: "enabled", false: "disabled"}
		all = append(all, fmt.Sprintf("The result has the users and roles of snapshot %s, with authentication %s. "+
			"The cluster's access changed between that snapshot and %s (authentication %s), so it may have been different at the target.",
			p.Base.Name, state[p.Base.AuthEnabled], other.Name, state[other.AuthEnabled]))
	}
	if p.clockSetBack > 0 {
		all = append(all, fmt.Sprintf("The manager's clock was later set back by %s. If it was already ahead at the target, the result is that much older than the target.",
			p.clockSetBack.Round(time.Second)))
	}
	return all
}
