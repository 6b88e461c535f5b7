package timeline

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/snapshot"
)

// State is a revision that a snapshot and the changes after it give.
type State struct {
	Base     snapshot.Meta
	Revision int64
	Time     time.Time
	// Keys is the number of keys at the revision KeysAt, which is 0 if that number is unknown.
	Keys, KeysAt int64
	// Origin is that of Base, or nil.
	Origin *v1alpha1.DataOrigin
	// Chain ends with the state, or is nil.
	Chain *Chain
	// PrecedesGap is set if a later chain has no base, so that the target latest is refused.
	PrecedesGap bool
}

// StateOf returns the state that a snapshot has.
func StateOf(m snapshot.Meta) State {
	s := State{Base: m, Revision: revisionOf(&m), Time: m.Time, Keys: m.Keys, Origin: OriginOf(m)}
	if m.Keys > 0 || m.Digest != "" {
		s.KeysAt = s.Revision
	}
	return s
}

// Candidate is one of the states that a request may mean.
type Candidate struct {
	State
	// Period is set for a rival. MissesTarget is set if that rival cannot give the target, so that this is its last state instead.
	Period       Period
	MissesTarget bool
}

// Flags selects the state in a command.
func (s State) Flags() string {
	return fmt.Sprintf("--snapshot %s --revision %d", s.Base.Name, s.Revision)
}

func (c Candidate) String() string {
	if c.Base.Name == "" {
		return fmt.Sprintf("the timeline %s has no snapshot", c.Period)
	}
	facts := []string{stamp(cmp.Or(c.Time, c.Base.Time))}
	if c.Period != (Period{}) {
		facts[0] += ", in the timeline " + c.Period.String()
	}
	switch keys := format.Count(int(c.Keys), "key", "keys"); c.KeysAt {
	case 0:
	case c.Revision:
		facts = append(facts, keys)
	default:
		facts = append(facts, fmt.Sprintf("%s at revision %d", keys, c.KeysAt))
	}
	if c.MissesTarget {
		facts = append(facts, "does not have the target")
	}
	return fmt.Sprintf("%s (%s)", c.Flags(), strings.Join(facts, ", "))
}

// DoubtError refuses a request that the evidence does not decide.
type DoubtError struct {
	// AreRivals is set if the first candidates ran at the same time. Otherwise, the first candidate is the newest state,
	// and may lack the data of the others.
	AreRivals  bool
	Candidates []Candidate
}

func (e *DoubtError) Error() string {
	return e.Explain() + ". In a manifest, these are target.baseSnapshot and target.revision"
}

// Explain names the flags of each candidate.
func (e *DoubtError) Explain() string {
	cause := "the newest state is of a cluster that was not shown to start with the data of its predecessor. Choose one, listed newest first"
	if e.AreRivals {
		cause = "several clusters of this name ran at the same time, such as an original and its restored copy. Choose one"
	}
	var choices []string
	for _, c := range e.Candidates {
		choices = append(choices, c.String())
	}
	return cause + ": " + strings.Join(choices, "; ")
}

// IsSuccessor reports whether an error is a DoubtError about a cluster that may lack its predecessor's data.
func IsSuccessor(err error) bool {
	doubt, is := errors.AsType[*DoubtError](err)
	return is && !doubt.AreRivals
}

// Furthest returns the candidate with the most writes.
func Furthest(candidates []Candidate) State {
	return slices.MaxFunc(candidates, func(a, b Candidate) int {
		return cmp.Compare(WithoutRecoveries(a.Origin, a.Revision), WithoutRecoveries(b.Origin, b.Revision))
	}).State
}

// CheckSuccessor returns a DoubtError if a state is of a cluster that may have started empty, or with outdated data, in place
// of another one. The set must have every Etcd of the name.
func (p *Preference) CheckSuccessor(chosen State) error {
	missed := p.missedBy(chosen)
	if len(missed) == 0 {
		return nil
	}
	doubt := &DoubtError{Candidates: []Candidate{{State: chosen}}}
	for _, t := range missed {
		doubt.Candidates = append(doubt.Candidates, Candidate{State: t.Last})
	}
	return doubt
}

// missedBy is Set.MissedBy without the copies that are set aside.
func (p *Preference) missedBy(chosen State) []*Timeline { return p.set.missedBy(chosen, p.IsSetAside) }

// MissedBy returns the timelines whose last state a state may lack, newest first. It leaves out those that another of them has
// replaced, and copies, which are no predecessors.
func (s *Set) MissedBy(chosen State) []*Timeline {
	return s.missedBy(chosen, func(*Timeline) bool { return false })
}

func (s *Set) missedBy(chosen State, isSetAside func(*Timeline) bool) (missed []*Timeline) {
	own := s.Of(chosen.Base.Name)
	if own == nil {
		return nil
	}
	for _, t := range slices.Backward(s.all) {
		if (isSetAside(t) || slices.Contains(own.Rivals, t)) && t.beganAfterRival() {
			continue
		}
		isReplaced := func(later *Timeline) bool {
			isRestored := snapshot.IsRestoredSince(t.Last.Revision, later.Last.Revision) && later.Follows(t) && !s.lacks(later.Last, t)
			return isRestored && !later.beganAfterRival() || s.continues(later, t)
		}
		if s.lacks(chosen, t) && !slices.ContainsFunc(missed, isReplaced) {
			missed = append(missed, t)
		}
	}
	return missed
}

// lacks reports whether a state may lack the last state of a timeline by mistake.
func (s *Set) lacks(chosen State, t *Timeline) bool {
	at, last := s.byName[chosen.Base.Name], t.Last
	own := at.timeline
	switch {
	// The controller of an Etcd knows of each restore and each repair.
	case t == own, last.Base.Name == "", own.UID == t.UID && own.UID != unknown.UID:
		return false
	case own.UID != t.UID && t == s.lastOfEtcd(t.UID) && IsLeftOut(chosen.Origin, last.Time, last.Revision):
		return true
	case last.Base.DataDisputed, s.byName[last.Base.Name].position > at.position, s.outranks(own, chosen.Revision, t):
		return false
	// A restore raises a cluster's revision, so a Talos or external cluster in a lower range was not restored from this timeline. It
	// has gone back to older data, or runs beside the other cluster, whose backup has pruned its earlier snapshots.
	case own.isShownNew() && (own.Source == t.Source || own.isExternal && t.isExternal) && own.epoch < t.epoch:
		return LacksEarlierData(last.Revision, WritesUpTo(chosen.Revision))
	case own.isShownNew() && (t.start == nil || t.start.Sequence != own.start.Sequence),
		own.UID != t.UID && (own.Cluster != t.Cluster || t.isExternal):
		return LacksEarlierData(last.Revision, WithoutRecoveries(chosen.Origin, chosen.Revision))
	case t.sharesClusterWith(own) && t.ID != own.ID: // An Etcd has adopted the volumes, or is the target of a move.
		return toReach(last.Base.Revision, chosen.Revision) > chosen.Revision
	}
	return toReach(last.Revision, chosen.Revision) > chosen.Revision
}

// outranks reports whether a timeline, at a revision, continues another timeline or a state with more writes. The latter is
// a disk that has returned after the cluster had run without it.
func (s *Set) outranks(own *Timeline, revision int64, other *Timeline) bool {
	return slices.ContainsFunc(own.continues, func(c snapshot.Continued) bool {
		t := s.continuedTimeline(c)
		isWhole := t != nil && c.Revision >= t.Last.Revision && c.Revision <= revision
		return isWhole && (t == other || t.begin < other.begin && c.Revision > other.Last.Revision)
	})
}

// ReturnsAt returns the lowest revision from which a new snapshot of a source could show that the cluster has the data of a
// predecessor after all, or 0.
func (s *Set) ReturnsAt(id ID) (revision int64) {
	own := s.Newest(id)
	if own == nil {
		return 0
	}
	for _, t := range s.MissedBy(own.Last) {
		if last := t.Last.Revision; t.epoch == own.epoch && last > own.Last.Base.Revision {
			revision = min(cmp.Or(revision, last), last)
		}
	}
	return revision
}

// lastOfEtcd returns the newest timeline of a UID that has a snapshot, or nil. It prefers one whose data is not in doubt.
func (s *Set) lastOfEtcd(uid string) (found *Timeline) {
	for _, t := range s.byUID[uid] {
		if t.Last.Base.Name != "" && (found == nil || isSound(&t.Last.Base) || !isSound(&found.Last.Base)) {
			found = t
		}
	}
	return found
}

// OtherEtcds returns the last state of each Etcd, or history of an external cluster, except one. It begins with the newest.
func (s *Set) OtherEtcds(uid string) (all []State) {
	for _, t := range s.byEnd() {
		if t.UID != uid && t == s.lastOfEtcd(t.UID) {
			all = append(all, t.Last)
		}
	}
	return all
}

// IsContinued reports whether the newest timeline of a UID is shown to have had a last state.
func (s *Set) IsContinued(last State, uid string) bool {
	own := s.lastOfEtcd(uid)
	return own != nil && s.continues(own, s.Of(last.Base.Name))
}
