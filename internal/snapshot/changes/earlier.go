package changes

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// extent is all that a listing keeps of the segments of an earlier Etcd's source.
type extent struct {
	// oldest is the first segment's Until.
	oldest time.Time
	// last is the segment with the highest revision. Its chain has the revisions after chainAfter.
	last       Segment
	chainAfter int64
}

func (l *Listing) addEarlier(s Segment) {
	e, isKnown := l.earlier[s.source]
	switch {
	case !isKnown && len(l.earlier) == maxEarlier, s.Last < e.last.Last:
		return
	case !isKnown:
		e.oldest, e.chainAfter = s.Until, s.After
	case s.previous == noPrevious || s.After > e.last.Last:
		e.chainAfter = s.After
	}
	e.last = s
	l.earlier[s.source] = e
}

// isOfEarlierEtcd reports whether a backup's status remembers the predecessor of the owner, and not the owner.
func (l *Listing) isOfEarlierEtcd(owner Owner, r Recorded) bool {
	earlierReachedIt := slices.ContainsFunc(slices.Collect(maps.Values(l.earlier)), func(e extent) bool { return e.last.Last >= r.Revision })
	ownerExisted := slices.ContainsFunc(l.Segments, func(s Segment) bool { return !s.From.After(r.Until) }) ||
		slices.ContainsFunc(l.Snapshots, func(m snapshot.Meta) bool { return m.EtcdUID == owner.EtcdUID && !m.Time.After(r.Until) })
	return earlierReachedIt && !ownerExisted
}

// LastState is the end of what can be restored of an earlier Etcd.
type LastState struct {
	Base     snapshot.Meta
	Revision int64
	Time     time.Time
}

// EarlierEtcds returns the last state of each other Etcd of the owner's name that has a snapshot, newest first.
func (x *Index) EarlierEtcds() (all []LastState) {
	if x.uid == "" {
		return nil
	}
	isSound := func(s *candidate) bool { return !s.DataDisputed && !s.WithoutQuorum() }
	bases := map[string]*candidate{}
	for _, s := range x.snapshots {
		older := bases[s.EtcdUID]
		isBetter := older == nil || isSound(s) || !isSound(older)
		if s.source.uid != x.uid && s.Kind().MayBeBase() && isBetter {
			bases[s.EtcdUID] = s
		}
	}
	for _, base := range bases {
		state := LastState{Base: *base.Meta, Revision: base.revision, Time: base.Time}
		recorded := x.earlier[base.source]
		leadsToEnd := isSound(base) && recorded.chainAfter <= base.revision
		if leadsToEnd && recorded.last.Last >= base.revision {
			state.Revision, state.Time = recorded.last.Last, latest(base.Time, recorded.last.Until)
		}
		all = append(all, state)
	}
	slices.SortFunc(all, func(a, b LastState) int { return b.Base.Time.Compare(a.Base.Time) })
	return all
}
