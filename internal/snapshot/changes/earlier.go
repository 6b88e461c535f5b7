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
	// chains has the newest ones, oldest first. reached is the last revision of all.
	chains  []chainEnds
	reached int64
}

// chainEnds describes a chain that has the revisions after after, up to last.
type chainEnds struct {
	after, last int64
	until       time.Time
}

// maxChains is more than the gaps that can be expected after a cluster's last snapshot.
const maxChains = 64

func (l *Listing) addEarlier(s Segment) {
	e, isKnown := l.earlier[s.source]
	isFull := !isKnown && len(l.earlier) == maxEarlier
	if isFull || s.Last < e.reached {
		return
	}
	if !isKnown {
		e.oldest = s.Until
	}
	if !isKnown || s.BeginsChain() || s.After > e.reached {
		e.chains = append(e.chains, chainEnds{after: s.After})
		e.chains = e.chains[max(0, len(e.chains)-maxChains):]
	}
	newest := &e.chains[len(e.chains)-1]
	newest.last, newest.until = s.Last, s.Until
	e.reached = s.Last
	l.earlier[s.source] = e
}

// isOfEarlierEtcd reports whether a backup's status remembers the predecessor of the owner, and not the owner.
func (l *Listing) isOfEarlierEtcd(owner Owner, r Recorded) bool {
	earlierReachedIt := slices.ContainsFunc(slices.Collect(maps.Values(l.earlier)), func(e extent) bool { return e.reached >= r.Revision })
	ownerExisted := slices.ContainsFunc(l.Segments, func(s Segment) bool { return !s.From.After(r.Until) }) ||
		slices.ContainsFunc(l.Snapshots, func(m snapshot.Meta) bool { return m.EtcdUID == owner.EtcdUID && !m.Time.After(r.Until) })
	return earlierReachedIt && !ownerExisted
}

// LastState is the end of what can be restored of an earlier Etcd.
type LastState struct {
	Base     snapshot.Meta
	Revision int64
	Time     time.Time
	// PrecedesGap is set if a later chain has no base, so that the target latest is refused.
	PrecedesGap bool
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
		if s.source.uid != x.uid && s.Kind().IsTaken() && isBetter {
			bases[s.EtcdUID] = s
		}
	}
	for _, base := range bases {
		state := LastState{Base: *base.Meta, Revision: base.revision, Time: base.Time}
		for _, chain := range x.earlier[base.source].chains {
			state.PrecedesGap = chain.after > base.revision
			if isSound(base) && !state.PrecedesGap && chain.last >= base.revision {
				state.Revision, state.Time = chain.last, latest(base.Time, chain.until)
			}
		}
		all = append(all, state)
	}
	slices.SortFunc(all, func(a, b LastState) int { return b.Base.Time.Compare(a.Base.Time) })
	return all
}
