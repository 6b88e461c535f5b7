package changes

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// chainOf returns the record of a chain that has only this segment.
func chainOf(s *Segment) *timeline.Chain {
	c := &timeline.Chain{Source: s.source, After: s.After, From: s.From, Seen: s.From, IsWhole: s.BeginsChain()}
	c.WasCurrent = (s.BeginsChain() || s.Exact.Equal(s.From)) && !s.isAheadOfClock()
	extend(c, s)
	return c
}

// extend adds a segment with a later Until. The last upload of a former leader may not be the furthest.
func extend(c *timeline.Chain, s *Segment) {
	c.Until = s.Until
	if isClockStep := s.Last == s.After && s.isBehind(); !isClockStep {
		c.Seen = s.Until
	}
	if s.Last > c.Last {
		c.Reached = s.Until
	}
	if s.Last >= c.Last {
		c.Last, c.End, c.EndSize = s.Last, s.Name, s.Size
	}
}

// buildTimelines needs the linked nodes and the sorted snapshots.
func (x *Index) buildTimelines(snapshots []*snapshot.Meta) {
	records := timeline.Records{Snapshots: snapshots, Repeated: x.repeatedPeriods()}
	for _, n := range x.nodes {
		if n.parent == nil {
			n.chain = chainOf(n.Segment)
			records.Chains = append(records.Chains, n.chain)
		} else {
			n.chain = n.root.chain
			extend(n.chain, n.Segment)
		}
	}
	for _, e := range x.earlier {
		for _, c := range e.chains {
			records.Chains = append(records.Chains, new(*c))
		}
	}
	slices.SortStableFunc(records.Chains, func(a, b *timeline.Chain) int { return a.Until.Compare(b.Until) })
	x.timelines = timeline.Build(records)
}

// Timelines returns those of all Etcds with the owner's name. The result stays valid without the index.
func (x *Index) Timelines() *timeline.Set { return x.timelines }

// EarlierEtcds returns the last state of each other Etcd of the owner's name that has a snapshot, newest first.
func (x *Index) EarlierEtcds() []timeline.State {
	if x.uid == "" {
		return nil
	}
	return x.timelines.OtherEtcds(x.uid)
}

// LastEvents downloads the last segment of a chain, and returns the sum of its last revision.
func (a Archive) LastEvents(ctx context.Context, c *timeline.Chain) (snapshot.EventSum, error) {
	s, err := parseSegment(store.Info{Name: c.End, Size: c.EndSize}, a.Owner.Prefix(), a.Key)
	if err != nil {
		return snapshot.EventSum{}, err
	}
	end, err := a.Resume(ctx, s)
	return end.Sum, err
}

// extent is all that a listing keeps of the segments of an earlier Etcd's source.
type extent struct {
	// oldest is the first segment's Until.
	oldest time.Time
	// chains has the newest ones, oldest first. reached is the last revision of all.
	chains  []*timeline.Chain
	reached int64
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
		e.chains = append(e.chains[max(0, len(e.chains)+1-maxChains):], chainOf(&s))
	}
	extend(e.chains[len(e.chains)-1], &s)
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
