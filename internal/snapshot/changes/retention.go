package changes

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// maxReplay is how many bytes of segments may lie between two snapshots that retention keeps. It bounds the time of a replay.
const maxReplay = 128 << 20

// MaxReplaySegments is how many segments should lie between two snapshots. Each costs a restore one request,
// and none can expire before the window has passed the later snapshot.
const MaxReplaySegments = 20_000

// Retention is what a window allows and requires. It is small, however many segments there are.
type Retention struct {
	// Needed has the names of the snapshots that must be kept. Delete others only after Archive.Expire has succeeded.
	Needed map[string]bool

	// IsSpared may be nil. It keeps an expired segment, and the later ones of its timeline. written is the time of the upload.
	IsSpared func(s Segment, written time.Time) bool
	// expiredBefore has a time for each Etcd with expired segments, by its UID's hash. Those that end before it are expired.
	expiredBefore map[string]time.Time
	unmerged      []Parts
	held          []held
	// baseless has the expired chains to whose end no snapshot leads. Without its first segment, such a chain could seem to
	// follow another cluster's snapshot, so it expires as a whole.
	baseless []*timeline.Chain
}

// held describes the segments that lead from a snapshot to the end of a chain.
type held struct {
	chain *timeline.Chain
	after int64
}

func (h held) needs(s Segment) bool { return s.Last > h.after && s.isIn(h.chain) }

func (s Segment) isIn(c *timeline.Chain) bool {
	return s.source == c.Source && s.Until.After(c.From) && !s.Until.After(c.Until)
}

// KeepState changes the retention so that a state stays restorable.
func (r *Retention) KeepState(s timeline.State) {
	r.Needed[s.Base.Name] = true
	if s.Chain != nil {
		r.held = append(r.held, held{s.Chain, revisionOf(&s.Base)})
	}
}

// HasExpired reports whether any segment is outside the window, and not needed for it.
func (r Retention) HasExpired() bool { return len(r.expiredBefore) > 0 }

// Keep changes the retention so that it deletes no part of these snapshots.
func (r *Retention) Keep(all ...Parts) {
	if r.Needed == nil {
		r.Needed = map[string]bool{}
	}
	for _, p := range all {
		r.Needed[p.Base.Name] = true
	}
	r.unmerged = append(r.unmerged, all...)
}

// Expire deletes the expired segments while it lists them, and returns their number. It begins with the oldest
// and stops at the first failure, because a hole in a chain would be reported as damage. Only a chain without a base is
// deleted from its end.
func (a Archive) Expire(ctx context.Context, r Retention) (deleted int, _ error) {
	if !r.HasExpired() {
		return 0, nil
	}
	before := maps.Clone(r.expiredBefore)
	end := slices.MaxFunc(slices.Collect(maps.Values(before)), time.Time.Compare)
	spared := map[timeline.ID]bool{}
	deleteBackward := func(names ...string) error {
		for _, name := range slices.Backward(names) {
			if err := a.Store.Delete(ctx, name); err != nil {
				return err
			}
			deleted++
		}
		return nil
	}
	pending := map[*timeline.Chain][]string{}
	err := a.eachSegment(ctx, func(object store.Info, s Segment, invalid error) error {
		isValid := invalid == nil
		switch {
		case isValid && !s.Until.Before(end):
			return errEnough
		case !isValid || !s.Until.Before(before[s.source.UID]):
		case spared[s.Timeline()] || r.IsSpared != nil && r.IsSpared(s, object.Modified):
			spared[s.Timeline()] = true
		case slices.ContainsFunc(r.held, func(h held) bool { return h.needs(s) }):
		case slices.ContainsFunc(r.unmerged, func(p Parts) bool { return p.Needs(s.Name) }):
			delete(before, s.source.UID)
		case slices.ContainsFunc(r.baseless, s.isIn):
			chain := r.baseless[slices.IndexFunc(r.baseless, s.isIn)]
			pending[chain] = append(pending[chain], s.Name)
			if names := pending[chain]; s.Until.Equal(chain.Until) { // A chain of which anything is kept never gets here.
				delete(pending, chain)
				return deleteBackward(names...)
			}
		default:
			return deleteBackward(s.Name)
		}
		return nil
	})
	return deleted, err
}

// Retain decides what is needed to restore every time since a cutoff. Changes that are newer than every
// snapshot never expire, because they may be all that is left of a cluster.
func (x *Index) Retain(cutoff time.Time) Retention {
	r := Retention{expiredBefore: x.abandoned(cutoff), Needed: map[string]bool{}}
	if n := x.oldestUnsuperseded(); n != nil && n.until.Before(cutoff) {
		cutoff = n.until
	}
	chains := map[*node][]*node{}
	for _, n := range x.nodes {
		chains[n.root] = append(chains[n.root], n)
	}
	keepFrom, firsts := len(x.nodes), map[*node]*candidate{}
	for i, n := range x.nodes {
		if n.until.Before(cutoff) {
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
		mayFollowOmitted := x.omitted > 0 && n.root.position == 0
		if base == nil && mayFollowOmitted {
			return x.retainAll()
		}
		if base == nil {
			base = n.firstBase()
		}
		if base == nil {
			continue
		}
		r.Needed[base.Name] = true
		if first := firsts[n.root]; first == nil || base.position < first.position {
			firsts[n.root] = base
		}
		// A segment's predecessor also tells when the idle period between the two began.
		for p, next := n.parent, n; p != nil && (p.Last > base.revision || next.From.After(cutoff)); p, next = p.parent, p {
			keepFrom = min(keepFrom, p.position)
		}
	}
	for _, n := range slices.Backward(x.nodes) {
		switch chain := chains[n.root]; {
		case n != chain[len(chain)-1] || n == n.root || n.firstBase() != nil:
		case n.position >= keepFrom:
			keepFrom = min(keepFrom, n.root.position)
		default:
			r.baseless = append(r.baseless, n.chain)
		}
	}
	for _, n := range x.nodes[:keepFrom] {
		endsWithKept := keepFrom < len(x.nodes) && n.Until.Equal(x.nodes[keepFrom].Until)
		if !endsWithKept {
			r.expiredBefore[n.source.UID] = n.Until.Add(time.Nanosecond)
		}
	}
	for root, first := range firsts {
		keepLaterBases(chains[root], first, r.Needed)
	}
	return r
}

// retainAll is for a window whose base is older than all listed segments. That ends when the window has passed a later snapshot.
func (x *Index) retainAll() Retention {
	r := Retention{Needed: map[string]bool{}}
	for _, s := range x.snapshots {
		r.Needed[s.Name] = true
	}
	return r
}

// abandoned returns the cutoff for each earlier Etcd that has segments before it, and no snapshot left to start from.
func (x *Index) abandoned(cutoff time.Time) map[string]time.Time {
	expiredBefore := map[string]time.Time{}
	if len(x.snapshots) == 0 { // The key may be wrong, or the listing incomplete.
		return expiredBefore
	}
	uids := map[string]bool{}
	for _, s := range x.snapshots {
		uids[s.source.UID] = true
	}
	for source, recorded := range x.earlier {
		if !uids[source.UID] && recorded.oldest.Before(cutoff) {
			expiredBefore[source.UID] = cutoff
		}
	}
	return expiredBefore
}

// oldestUnsuperseded returns the oldest end of a chain whose state no snapshot has reached, or nil. The newest segment
// is not enough: it may follow a gap and have no base, or be the last upload of a former leader.
func (x *Index) oldestUnsuperseded() *node {
	isContinued := make([]bool, len(x.nodes))
	for _, n := range x.nodes {
		if n.parent != nil {
			isContinued[n.parent.position] = true
		}
	}
	for i, n := range x.nodes {
		if !isContinued[i] && (i == len(x.nodes)-1 || n.firstBase() != nil) && !x.isSuperseded(n) {
			return n
		}
	}
	return nil
}

// isSuperseded goes back no further than to the first snapshot with a recorded order, because an older one may have any time.
func (x *Index) isSuperseded(n *node) bool {
	for _, s := range slices.Backward(x.snapshots) {
		if x.supersedes(s, n) {
			return true
		}
		if s.eligible && s.Lineage != nil && !s.WithoutQuorum() {
			break
		}
	}
	return false
}

func (x *Index) supersedes(s *candidate, n *node) bool {
	return s.eligible && x.timelines.IsSupersededBy(s.Meta, n.chain, n.Last, n.Until, len(n.root.snapshots) > 0)
}

// keepLaterBases adds the snapshots without which a restore would have outdated users, or replay too much.
func keepLaterBases(chain []*node, kept *candidate, needed map[string]bool) {
	root, reached := chain[0].root, slices.MaxFunc(chain, func(a, b *node) int { return cmp.Compare(a.Last, b.Last) }).Last
	later := slices.DeleteFunc(slices.Clone(root.snapshots), func(s *candidate) bool {
		return s.position <= kept.position || s.revision > reached || !root.isBase(s)
	})
	for i, s := range later {
		var bytes, segments int64
		for _, n := range chain {
			if n.Last > kept.revision && (i == len(later)-1 || n.After < later[i+1].revision) {
				bytes += n.PlainSize()
				segments++
			}
		}
		accessChanged := s.Access() != kept.Access()
		if accessChanged || bytes > maxReplay || segments > MaxReplaySegments {
			kept, needed[s.Name] = s, true
		}
	}
}
