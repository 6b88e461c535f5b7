package changes

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// search is an index with the choice of a target's base.
type search struct {
	*Index
	// named is the target's baseSnapshot, or nil.
	named *candidate
}

func (x *Index) search(t v1alpha1.RestoreTarget) (search, error) {
	set := 0
	for _, is := range []bool{t.Time != nil, t.Revision > 0, t.Latest} {
		if is {
			set++
		}
	}
	if set != 1 || t.Revision < 0 {
		return search{}, TargetError{errors.New("set exactly one of time, revision and latest")}
	}
	if t.BaseSnapshot == "" {
		return search{Index: x}, nil
	}
	i := slices.IndexFunc(x.snapshots, func(s *candidate) bool { return s.Name == string(t.BaseSnapshot) })
	if i < 0 {
		return search{}, x.refuse("the backup has no snapshot %s", t.BaseSnapshot)
	}
	return search{x, x.snapshots[i]}, nil
}

func (f search) accepts(s *candidate) bool { return f.named == nil && s.eligible || f.named == s }

// acceptsState keeps a named base to its own timeline. A restored Talos cluster can have the same source.
func (f search) acceptsState(id timeline.Source, revision int64) bool {
	return f.named == nil || f.named.source == id && !snapshot.IsAcrossRestore(f.named.revision, revision)
}

func (f search) acceptsTimeline(t *timeline.Timeline) bool {
	return f.named == nil || f.named.timeline == nil || !f.named.timeline.IsSiblingOf(t)
}

func (f search) acceptsSegment(n *node) bool {
	return (f.acceptsState(n.source, n.After) || f.acceptsState(n.source, n.root.After)) && f.acceptsTimeline(n.chain.Timeline)
}

// refuse returns an ErrTarget that names what can be restored.
func (x *Index) refuse(why string, args ...any) error {
	const most = 5
	var can []string
	ranges := x.StatusRanges()
	for _, r := range ranges[:min(len(ranges), most)] {
		can = append(can, fmt.Sprintf("%s to %s (revisions %d to %d)", stamp(r.From.Time), stamp(r.To.Time), r.FromRevision, r.ToRevision))
	}
	text := "no recorded changes can be restored"
	if len(can) > 0 {
		text = "recorded changes cover " + strings.Join(can, ", ")
	}
	if len(ranges) > most {
		text += " and earlier ranges"
	}
	if held := x.heldRevisions(most); held != "" {
		text += "; snapshots hold revisions " + held
	}
	return TargetError{fmt.Errorf("%s; %s", fmt.Sprintf(why, args...), text)}
}

// heldRevisions lists the newest runs of revisions in the snapshots' histories.
func (x *Index) heldRevisions(most int) string {
	var runs []Range
	for _, s := range slices.Backward(x.snapshots) {
		oldest := cmp.Or(s.OldestRevision, s.revision)
		switch last := len(runs) - 1; {
		case !s.eligible:
		case last >= 0 && runs[last].source == s.source && runs[last].FromRevision <= s.revision+1 && s.revision <= runs[last].ToRevision:
			runs[last].FromRevision = min(runs[last].FromRevision, oldest)
		default:
			runs = append(runs, Range{FromRevision: oldest, ToRevision: s.revision, source: s.source})
		}
	}
	var texts []string
	for _, r := range runs[:min(len(runs), most)] {
		texts = append(texts, fmt.Sprintf("%d to %d", r.FromRevision, r.ToRevision))
	}
	if len(runs) > most {
		texts = append(texts, "and earlier ones")
	}
	return strings.Join(texts, ", ")
}

// replay returns the point at a revision of a segment. If anyTime is false, segments from other times are not
// compared: they may have the same revisions because somebody has set etcd back.
func (x *Index) replay(n *node, base *candidate, revision int64, anyTime bool) Point {
	p := Point{Base: *base.Meta, Segments: n.pathFrom(base, revision), Revision: revision}
	if len(p.Segments) == 0 {
		return p
	}
	used := make(map[string]bool, len(p.Segments))
	for _, s := range p.Segments {
		used[s.Name] = true
	}
	for _, o := range x.nodes {
		concurrent := o.root == n.root || !o.From.After(n.Until) && !o.Until.Before(p.Segments[0].From)
		if o.source == n.source && max(o.After, base.revision) < min(o.Last, revision) && !used[o.Name] && (anyTime || concurrent) {
			p.overlaps = append(p.overlaps, *o.Segment)
		}
	}
	return p
}

const ambiguous = "several clusters of this name had %s; choose one with baseSnapshot"

// atRevision prefers recorded changes to a snapshot's history, because their base has the users of that time.
func (f search) atRevision(revision int64) (Point, error) {
	var p Point
	sources := map[timeline.Source]bool{}
	for _, s := range f.snapshots { // The oldest snapshot has the users that are closest in time.
		if f.accepts(s) && revision <= s.revision && cmp.Or(s.OldestRevision, s.revision) <= revision {
			if s.EtcdClusterID != "" { // A Talos snapshot has none if etcd's port could not be reached.
				sources[s.source] = true
			}
			if p.Revision == 0 || s.revision == revision {
				p = Point{Base: *s.Meta, Revision: revision}
			}
		}
	}
	var last *node
	var start *candidate
	for _, n := range f.nodes {
		if n.After >= revision || n.Last < revision {
			continue
		}
		if base := n.newestBase(revision, f.accepts); base != nil {
			sources[n.source], last, start = true, n, base
		}
	}
	if last != nil && !p.isAtBase() {
		p = f.replay(last, start, revision, f.named == nil)
	}
	if len(sources) > 1 {
		return Point{}, f.refuse(ambiguous, fmt.Sprint("revision ", revision))
	}
	if p.isAtBase() && p.Base.Kind().IsTaken() {
		p.Time = p.Base.Time
	}
	if p.Revision != 0 {
		return p, nil
	}
	// Older versions did not note where a history begins. The next snapshot is the most likely to have the revision.
	for _, s := range f.snapshots {
		if f.accepts(s) && s.OldestRevision == 0 && revision < s.revision {
			sources[s.source] = true
			if p.Revision == 0 || s.revision < p.Base.Revision {
				p = Point{Base: *s.Meta, Revision: revision}
			}
		}
	}
	if p.Revision == 0 {
		return Point{}, f.refuse("no snapshot or recorded change leads to revision %d", revision)
	}
	for _, s := range f.snapshots {
		if f.accepts(s) && sources[s.source] && timeline.SourceOf(&p.Base).UID != s.source.UID {
			return Point{}, f.refuse(ambiguous, fmt.Sprint("revision ", revision))
		}
	}
	return p, nil
}

// covering returns the segment that decides the revision at a time.
func (f search) covering(t time.Time) (found *node, _ error) {
	if err := f.checkUnique(t); err != nil {
		return nil, err
	}
	var catchUp *node
	for _, n := range f.nodes {
		isElsewhere := t.After(n.until) || n.parent != nil && t.Before(n.parent.Until)
		if isElsewhere || !f.acceptsSegment(n) {
			continue
		}
		in := n
		if r, ok := n.span(); !ok || !r.hasTime(t) {
			if r, ok := n.idleSpan(); !ok || !r.hasTime(t) {
				if t.After(n.From) && t.Before(n.Exact) {
					catchUp = n
				}
				continue
			}
			in = n.parent
		}
		if found != nil && found.source != in.source {
			return nil, f.refuse(ambiguous, "changes at "+stamp(t))
		}
		if found == nil || t.After(n.From) { // A segment adds nothing to its predecessor's last moment.
			found = in
		}
	}
	switch {
	case found != nil:
		return found, nil
	case catchUp != nil && catchUp.After == catchUp.Last:
		return nil, f.refuse("the manager's clock skipped %s, so the state at that time is unknown; choose a revision instead", stamp(t))
	case catchUp != nil:
		return nil, f.refuse("the recording was catching up at %s, so the state at that time is unknown; choose a revision from %d to %d instead", stamp(t), catchUp.After, catchUp.Last)
	}
	return nil, f.refuse("no recorded changes cover %s", stamp(t))
}

// atTime returns the point of a time, at which a segment was at a revision.
func (f search) atTime(t time.Time, n *node, revision int64) (Point, error) {
	base := n.newestBase(revision, func(s *candidate) bool { return f.accepts(s) && !s.Time.After(t) })
	if base == nil {
		return Point{}, f.refuse("%s leads to %s", f.noBase(), stamp(t))
	}
	// A snapshot's time is rounded down, so one from the target's second can have users that were created after the target.
	earlier := n.newestBase(revision, func(s *candidate) bool { return f.accepts(s) && !s.Time.Add(time.Second).After(t) })
	if earlier != nil && earlier.Access() != base.Access() {
		base = earlier
	}
	p := f.replay(n, base, revision, false)
	p.Time = t
	p.clockSetBack = f.setBackAfter(t)
	return p, nil
}

func (f search) noBase() string {
	if f.named != nil {
		return "no unbroken recording from snapshot " + f.named.Name
	}
	return "no unbroken recording from a snapshot"
}

// latest returns the newest state, and refuses if anything shows that a newer one existed.
func (f search) latest() (Point, error) {
	var newest *candidate
	for _, s := range f.snapshots {
		// After the clock was set back, the snapshot with the later time can have the older users.
		if newest != nil && s.source == newest.source && s.revision == newest.revision && s.OldestRevision > 0 && s.Access().Before(newest.Access()) {
			continue
		}
		// A member without a quorum may have been behind.
		if s.eligible && f.acceptsState(s.source, s.revision) && f.acceptsTimeline(s.timeline) && (newest == nil || !s.WithoutQuorum() || s.revision >= newest.revision) {
			newest = s
		}
	}
	var tail *node
	for _, n := range f.nodes {
		if f.acceptsSegment(n) && (tail == nil || n.isNewerThan(tail)) {
			tail = n
		}
	}
	var p Point
	switch {
	case newest != nil && f.accepts(newest) && (tail == nil || f.supersedes(newest, tail)):
		p = Point{Base: *newest.Meta, Revision: newest.revision, Time: newest.Time}
		if tail != nil && tail.source == newest.source && tail.Last == newest.revision {
			p.Time = timeline.Later(p.Time, tail.until)
		}
	case tail == nil && f.named == nil:
		return Point{}, f.refuse("the backup has no snapshot that was taken from the cluster")
	case tail == nil || f.named != nil && newest != nil && newest.revision > tail.Last:
		return Point{}, f.refuse("%s leads to the latest state", f.noBase())
	default:
		base := tail.newestBase(tail.Last, f.accepts)
		if base == nil {
			return Point{}, f.refuse("%s leads to the latest recorded revision, %d", f.noBase(), tail.Last)
		}
		p = f.replay(tail, base, tail.Last, false)
		p.Time = tail.until
	}
	// What is remembered may be of a later source than the named snapshot's.
	elsewhere := slices.ContainsFunc(f.nodes, func(n *node) bool { return !f.acceptsSegment(n) && n.Last >= f.recorded.Revision })
	if p.Revision < f.recorded.Revision && !p.Base.Time.After(f.recorded.Until) && !elsewhere {
		return Point{}, f.refuse("%s", f.missingTail(p.Revision).Message)
	}
	for _, problem := range f.rejected {
		if problem.Time.After(p.Time) {
			return Point{}, f.refuse("a later state may exist: %s", problem.Message)
		}
	}
	if f.namesakeUntil.After(p.Time) {
		p.namesakeUntil = f.namesakeUntil
	}
	if at, ok := snapshot.ParseName(f.undescribed); ok && f.undescribed > p.Base.Name && at.After(p.Time) {
		p.Skipped = f.undescribed
	}
	return p, nil
}

// isNewerThan reports whether a segment has a later state than one with an earlier name.
func (n *node) isNewerThan(other *node) bool {
	if own, others := n.chain.Timeline, other.chain.Timeline; own.IsShownToFollow(others) || others.IsShownToFollow(own) {
		return own.IsShownToFollow(others)
	}
	// The last upload of a former leader may be the newest and not the furthest.
	return n.source != other.source || n.Last >= other.Last || n.root != other.root && n.root.From.After(other.Until)
}
