package changes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// snapshotsAround returns the snapshots of a point's source up to the point and after it, each with the nearest first.
func (x *Index) snapshotsAround(p Point) (earlier, later []*candidate) {
	source := timeline.SourceOf(&p.Base)
	for _, s := range x.snapshots {
		switch {
		case !s.eligible, s.source != source, snapshot.IsAcrossRestore(s.revision, p.Revision):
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

// compareAccess sets OtherAccess from the notes, and from the snapshots next to the point.
func (a Archive) compareAccess(ctx context.Context, x *Index, target v1alpha1.RestoreTarget, p Point) (Point, error) {
	own := timeline.SourceOf(&p.Base)
	earlier, later := x.snapshotsAround(p)
	var isNextNoted, changedAtRevision bool
	var undated, dated []snapshot.Access
	err := a.eachNote(ctx, func(_ string, source timeline.Source, n AccessNote) {
		if source != own {
			return
		}
		precedesTarget := n.Revision < p.Revision || n.Revision == p.Revision && n.After.Before(p.Time)
		switch {
		case !n.outdates(&p.Base):
		case precedesTarget:
			p.doubtAccess(n.Access)
		case n.MayBeEarlier:
			undated = append(undated, n.Access)
		default:
			dated = append(dated, n.Access)
		}
		changedAtRevision = changedAtRevision || n.Revision == p.Revision
		// A snapshot's time is rounded down.
		if !n.MayBeEarlier && len(later) > 0 && n.Access == later[0].Access() && n.After.Before(later[0].Time.Add(time.Second)) {
			isNextNoted = true
		}
	})
	// A recorder's first note does not say when the access changed, so only other evidence can put that after the target.
	for _, access := range undated {
		followsSnapshot := len(later) > 0 && later[0].Access().Before(access)
		followsNote := slices.ContainsFunc(dated, func(other snapshot.Access) bool { return !access.Before(other) })
		if !followsSnapshot && !followsNote {
			p.doubtAccess(access)
		}
	}
	others := slices.Clone(earlier[:min(len(earlier), 1)])
	if len(later) > 0 && !isNextNoted {
		others = append(others, later[0])
	}
	if target.Revision > 0 && target.BaseSnapshot == "" && p.isAtBase() { // The revision is older than its snapshot.
		for _, s := range earlier {
			if s.revision == p.Revision || changedAtRevision {
				others = append(others, s)
			}
			if s.revision < p.Revision {
				break
			}
		}
	}
	for _, s := range others {
		if _, known := s.Authentication(); known {
			p.doubtAccess(s.Access())
		}
	}
	return p, err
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
	if p.Rivals != "" {
		all = append(all, p.Rivals)
	}
	if p.Skipped != "" {
		all = append(all, fmt.Sprintf("The newer snapshot %s is ignored, because its metadata is missing or cannot be used. "+
			"If a backup is not still writing that snapshot, the store is incomplete.", p.Skipped))
	}
	if p.OtherAccess != nil {
		state := "disabled"
		if p.Base.AuthEnabled {
			state = "enabled"
		}
		all = append(all, fmt.Sprintf("The users or authentication may differ from those at the target, because they changed between two snapshots. "+
			"The result has the users and roles of snapshot %s, with authentication %s.", p.Base.Name, state))
	}
	if !p.namesakeUntil.IsZero() {
		all = append(all, fmt.Sprintf("The prefix has later data, up to %s, of another cluster with this name and another identity. "+
			"If that cluster has replaced this one, use its identity instead.", stamp(p.namesakeUntil)))
	}
	if p.clockSetBack > 0 {
		all = append(all, fmt.Sprintf("The manager's clock was later set back by %s. If it was already ahead at the target, the result is that much older than the target.",
			p.clockSetBack.Round(time.Second)))
	}
	return all
}
