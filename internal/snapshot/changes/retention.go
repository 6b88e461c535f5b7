package changes

import (
	"cmp"
	"slices"
	"time"
)

// maxReplay is how many bytes of segments may lie between two snapshots that retention keeps. Replay keeps
// every version of every key, so a longer one could exceed the cluster's quota.
const maxReplay = 128 << 20

// Retention is what a window allows and requires.
type Retention struct {
	// Expired are the segments to delete. Delete them in this order, stop at the first failure, and
	// delete snapshots only afterwards.
	Expired []Segment
	// Needed has the names of the snapshots that must be kept.
	Needed map[string]bool
}

// Retain decides what is needed to restore every time since a cutoff. Changes that are newer than every
// snapshot never expire, because they may be all that is left of a cluster.
func (x *Index) Retain(cutoff time.Time) Retention {
	r := Retention{Expired: x.abandoned(cutoff), Needed: map[string]bool{}}
	if n := x.newestUnsuperseded(); n != nil && n.until.Before(cutoff) {
		cutoff = n.until
	}
	keepFrom, firsts := len(x.nodes), map[*node]*candidate{}
	position := make(map[*node]int, len(x.nodes))
	for i, n := range x.nodes {
		if position[n] = i; n.until.Before(cutoff) {
			continue
		}
		keepFrom = min(keepFrom, i)
		if n.parent != nil && !n.parent.until.Before(cutoff) && firsts[n.root] != nil {
			continue
		}
		revision := n.After
		if !n.Until.After(cutoff) {
			revision = n.Last
		}
		base := n.newestBase(revision, func(s *candidate) bool { return !s.Time.After(cutoff) })
		if base == nil {
			base = n.firstBase()
		}
		if base == nil {
			continue
		}
		r.Needed[base.Name] = true
		if first := firsts[n.root]; first == nil || base.Time.Before(first.Time) {
			firsts[n.root] = base
		}
		// A segment's predecessor also tells when the idle period between the two began.
		for p, next := n.parent, n; p != nil && (p.Last > base.revision || next.From.After(cutoff)); p, next = p.parent, p {
			keepFrom = min(keepFrom, position[p])
		}
	}
	for _, n := range x.nodes[:keepFrom] {
		r.Expired = append(r.Expired, n.Segment)
	}
	chains := map[*node][]*node{}
	for _, n := range x.nodes {
		chains[n.root] = append(chains[n.root], n)
	}
	for root, first := range firsts {
		keepLaterBases(chains[root], first, r.Needed)
	}
	return r
}

// abandoned returns the segments of earlier Etcds that are outside the window, and have no snapshot left to start from.
func (x *Index) abandoned(cutoff time.Time) []Segment {
	if len(x.snapshots) == 0 { // The key may be wrong, or the listing incomplete.
		return nil
	}
	uids := map[string]bool{}
	for _, s := range x.snapshots {
		uids[s.source.uid] = true
	}
	return slices.DeleteFunc(slices.Clone(x.earlier), func(s Segment) bool { return uids[s.source.uid] || !s.Until.Before(cutoff) })
}

// newestUnsuperseded returns the newest segment, unless a snapshot has its state or a later one.
func (x *Index) newestUnsuperseded() *node {
	if len(x.nodes) == 0 {
		return nil
	}
	n := x.nodes[len(x.nodes)-1]
	if slices.ContainsFunc(x.snapshots, func(s *candidate) bool { return s.supersedes(n) }) {
		return nil
	}
	return n
}

func (s *candidate) supersedes(n *node) bool {
	if s.WithoutQuorum() && s.revision < n.Last { // Its member was behind.
		return false
	}
	if s.source == n.source && !s.Time.After(n.Until.Add(skew)) {
		return s.eligible && s.revision >= n.Last && !s.Time.Add(skew).Before(n.root.From)
	}
	return s.eligible && s.Time.After(n.Until)
}

// keepLaterBases adds the snapshots without which a restore would have outdated users, or replay too much.
func keepLaterBases(chain []*node, kept *candidate, needed map[string]bool) {
	root, reached := chain[0].root, slices.MaxFunc(chain, func(a, b *node) int { return cmp.Compare(a.Last, b.Last) }).Last
	later := slices.DeleteFunc(slices.Clone(root.snapshots), func(s *candidate) bool {
		return !s.Time.After(kept.Time) || s.revision > reached || !root.isBase(s)
	})
	for i, s := range later {
		var bytes int64
		for _, n := range chain {
			if n.Last > kept.revision && (i == len(later)-1 || n.After < later[i+1].revision) {
				bytes += n.Size
			}
		}
		if s.AuthRevision != kept.AuthRevision || bytes > maxReplay {
			kept, needed[s.Name] = s, true
		}
	}
}
