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

// compareAccess notes whether a snapshot next to a point has another access than its base.
func (x *Index) compareAccess(p *Point) {
	earlier, later := x.snapshotsAround(*p)
	for _, side := range [][]*candidate{earlier, later} {
		if len(side) == 0 {
			continue
		}
		if _, known := side[0].Authentication(); known {
			p.doubtAccess(side[0].Access())
		}
	}
}

// doubtAccess notes an access that the cluster may have had at the target. It keeps one that requires authentication.
func (p *Point) doubtAccess(other snapshot.Access) {
	_, known := p.Base.Authentication()
	if known && other != p.Base.Access() && (p.OtherAccess == nil || other.Enabled) {
		p.OtherAccess = &other
	}
}

// MayOpen reports whether the point needs no authentication, although the cluster may have required it at the target.
func (p Point) MayOpen() bool {
	return p.OtherAccess != nil && p.OtherAccess.Enabled && !p.Base.AuthEnabled
}

// Warnings describes how the point may differ from the state that its target means.
func (p Point) Warnings() (all []string) {
	if p.OtherAccess != nil {
		state := "disabled"
		if p.Base.AuthEnabled {
			state = "enabled"
		}
		all = append(all, fmt.Sprintf("The users or authentication may differ from those at the target, because they changed between two snapshots. "+
			"The result has the users and roles of snapshot %s, with authentication %s.", p.Base.Name, state))
	}
	if p.clockSetBack > 0 {
		all = append(all, fmt.Sprintf("The manager's clock was later set back by %s. If it was already ahead at the target, the result is that much older than the target.",
			p.clockSetBack.Round(time.Second)))
	}
	return all
}
