package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

// A restored copy of a cluster has the backup's keys, and may write into the same prefix while the original still runs.

// No record can show that a cluster has stopped for good. Without a status, only these margins tell a cluster from a copy that
// has been stopped. They can only confirm the timeline that has written last, and a warning still names the other one.
const (
	// originalMargin is how long the timeline that began first must have outlasted the other.
	originalMargin = time.Hour
	// silentMargin is enough for any timeline.
	silentMargin = 7 * 24 * time.Hour
)

// Attribution names the snapshots that a backup's status attributes to its own cluster, newest first, and to a concurrent one.
type Attribution struct{ Own, Concurrent []string }

// AttributionOf returns what a backup's status says.
func AttributionOf(status *v1alpha1.TalosEtcdBackupStatus) (a Attribution) {
	for _, s := range status.AllSnapshots() {
		if s.Concurrent {
			a.Concurrent = append(a.Concurrent, s.Name)
		} else if s.IsTaken() && !s.OfEarlierEtcd {
			a.Own = append(a.Own, s.Name)
		}
	}
	return a
}

// Preference says which timelines may be chosen without being named.
type Preference struct {
	set *Set
	// order has all timelines, beginning with the one that ran last. Newest is the first that may be chosen, or nil.
	order  []*Timeline
	Newest *Timeline
	// current has the timelines that may be the running cluster's.
	current []*Timeline
	// A timeline is set aside if a rival is preferred, and contested by the rivals of which neither is.
	setAside  map[*Timeline]bool
	contested map[*Timeline][]*Timeline
}

// Prefer decides between rivals, and adds those that only the status shows. If uid is set, it sets all other Etcds aside.
func (s *Set) Prefer(uid string, status Attribution) *Preference {
	p := &Preference{set: s, order: s.byEnd(), setAside: map[*Timeline]bool{}, contested: map[*Timeline][]*Timeline{}}
	for _, t := range p.order {
		p.setAside[t] = uid != "" && t.UID != uid
	}
	p.applyStatus(status)
	p.applyMargins()
	if p.Newest != nil {
		p.current = append(append(p.current, p.Newest), p.contested[p.Newest]...)
	}
	if i := slices.IndexFunc(p.order, func(t *Timeline) bool { return !p.setAside[t] && t.Last.Base.Name != "" }); i >= 0 {
		p.current = append(p.current, p.order[i])
	}
	return p
}

// applyStatus prefers the backup's own cluster. The status of an earlier release lists both clusters, and so decides nothing.
func (p *Preference) applyStatus(status Attribution) {
	var own []*Timeline
	for _, name := range status.Own {
		if t := p.set.Of(name); t != nil && !p.setAside[t] && !slices.Contains(own, t) {
			own = append(own, t)
		}
	}
	if len(own) == 0 {
		return
	}
	p.current = append(p.current, own[0])
	// The controller knows that its cluster still runs, even if that cluster has stored nothing since the other began.
	for _, name := range status.Concurrent {
		t := p.set.Of(name)
		if t == nil || slices.Contains(own, t) {
			continue
		}
		addRivals(own[0], t)
		// The copy may have begun another timeline since. Only a Talos restore can give the original the ID of its copy.
		if !slices.ContainsFunc(own, func(o *Timeline) bool { return o.Source == t.Source }) {
			for _, sibling := range p.set.byID[t.ID] {
				addRivals(own[0], sibling)
			}
		}
	}
	for _, t := range own {
		for _, rival := range t.Rivals {
			p.setAside[rival] = p.setAside[rival] || !slices.Contains(own, rival)
		}
	}
}

func (p *Preference) applyMargins() {
	for _, t := range p.order {
		if p.setAside[t] {
			continue
		}
		p.Newest = cmp.Or(p.Newest, t)
		for _, rival := range t.Rivals {
			margin := t.Until.Sub(rival.Until)
			// Pruning can make the original seem to have begun later, but a copy also has the higher revisions.
			isOriginal := !t.beganAfterRival() && t.epoch <= rival.epoch
			hasOutlasted := t.end > rival.end && (margin >= silentMargin || isOriginal && margin >= originalMargin)
			// Nothing could be restored from a timeline without a snapshot, so its rival must stay a candidate.
			if p.setAside[rival] || hasOutlasted && t.Last.Base.Name != "" || t.hasResumedAfter(rival) {
				p.setAside[rival] = true
			} else {
				p.contested[t] = append(p.contested[t], rival)
			}
		}
	}
}

func (t *Timeline) beganAfterRival() bool {
	return slices.ContainsFunc(t.Rivals, func(rival *Timeline) bool { return t.begin >= rival.begin })
}

// HasRivals reports whether any two timelines ran at the same time.
func (s *Set) HasRivals() bool {
	return slices.ContainsFunc(s.all, func(t *Timeline) bool { return len(t.Rivals) > 0 })
}

// CheckNewest returns a DoubtError if nothing shows which of several clusters has the newest state.
func (p *Preference) CheckNewest() error {
	if len(p.contested[p.Newest]) == 0 {
		return nil
	}
	rivals := append(p.Newest.lastRivals(), p.Newest)
	for _, t := range p.contested[p.Newest] {
		if !slices.Contains(rivals, t) {
			rivals = append(rivals, t)
		}
	}
	doubt := RivalsError(rivals, func(t *Timeline) (State, bool) { return t.Last, true })
	for _, rival := range slices.Clone(doubt.Candidates) {
		for _, t := range p.missedBy(rival.State) {
			if !slices.ContainsFunc(doubt.Candidates, func(c Candidate) bool { return c.Base.Name == t.Last.Base.Name }) {
				doubt.Candidates = append(doubt.Candidates, Candidate{State: t.Last})
			}
		}
	}
	return doubt
}

// RivalsError lists the state that find selects in each rival, or else its last state. The rival that began first comes first.
func RivalsError(rivals []*Timeline, find func(*Timeline) (State, bool)) *DoubtError {
	doubt := &DoubtError{AreRivals: true}
	for _, t := range slices.SortedFunc(slices.Values(rivals), func(a, b *Timeline) int { return cmp.Compare(a.begin, b.begin) }) {
		state, isFound := find(t)
		if !isFound {
			state = t.Last
		}
		doubt.Candidates = append(doubt.Candidates, Candidate{State: state, Period: t.Period, MissesTarget: !isFound})
	}
	return doubt
}

// Contesting returns the timelines of which none is preferred, and that a time or a revision could all mean, or nil.
func (p *Preference) Contesting(target v1alpha1.RestoreTarget) []*Timeline {
	for _, t := range p.order {
		if all := t.sharing(target, p.contested[t]); all != nil {
			return all
		}
	}
	return nil
}

// Sharing returns the timeline and the rivals that a time or a revision could mean too. It returns nil without such a rival.
func (t *Timeline) Sharing(target v1alpha1.RestoreTarget) []*Timeline {
	return t.sharing(target, t.Rivals)
}

func (t *Timeline) sharing(target v1alpha1.RestoreTarget, rivals []*Timeline) []*Timeline {
	rivals = slices.DeleteFunc(slices.Clone(rivals), func(rival *Timeline) bool {
		if at := target.Time; at != nil {
			return at.Time.Before(Later(t.From, rival.From)) || at.After(Later(t.Until, rival.Until))
		}
		return target.Revision == 0 || target.Revision > min(t.last, rival.last)
	})
	if len(rivals) == 0 {
		return nil
	}
	return append(rivals, t)
}

// IsSetAside reports whether a timeline is chosen only by name, because another one is preferred.
func (p *Preference) IsSetAside(t *Timeline) bool { return p.setAside[t] }

// IsConcurrent reports whether a timeline ran beside one that is preferred or, if neither is, that began earlier.
func (p *Preference) IsConcurrent(t *Timeline) bool {
	isEarlier := func(rival *Timeline) bool { return rival.begin < t.begin }
	return t != nil && (len(t.Rivals) > 0 && p.setAside[t] || slices.ContainsFunc(p.contested[t], isEarlier))
}

// Of returns the timeline of the named snapshot, or nil.
func (p *Preference) Of(name string) *Timeline { return p.set.Of(name) }

// WithID returns the timelines that have an ID, oldest first.
func (p *Preference) WithID(id ID) []*Timeline { return p.set.byID[id] }

// Current returns the timeline of the backup's own cluster, or else the newest one. There must be a timeline.
func (p *Preference) Current() *Timeline { return p.current[0] }

// MayBeCurrent reports whether the running cluster, or the newest state, may need the objects with a timeline's ID.
func (p *Preference) MayBeCurrent(t *Timeline) bool {
	return slices.ContainsFunc(p.current, func(current *Timeline) bool {
		// Writes alone can take a cluster into the next range of revisions.
		hasGrown := t.Source == current.Source && !snapshot.IsAcrossRestore(t.last, current.first)
		return hasGrown || t.sharesClusterWith(current)
	})
}

// MayBeOriginal reports whether a timeline began before one of its rivals, or has been restored less often.
func (t *Timeline) MayBeOriginal() bool {
	return slices.ContainsFunc(t.Rivals, func(rival *Timeline) bool { return t.begin < rival.begin || t.epoch < rival.epoch })
}

// IsMissedPredecessor reports whether the current cluster has started without a timeline's data.
func (p *Preference) IsMissedPredecessor(t *Timeline) bool {
	return slices.ContainsFunc(p.current, func(current *Timeline) bool {
		return current.Last.Base.Name != "" && !slices.Contains(current.Rivals, t) && p.set.lacks(current.Last, t)
	})
}

// Warning describes the rivals of a timeline that has been chosen. It is empty if there are none, or if t is nil.
func (t *Timeline) Warning() string {
	if t == nil || len(t.Rivals) == 0 {
		return ""
	}
	text := fmt.Sprintf("Several clusters of this name ran at the same time, such as an original and its restored copy. "+
		"The timeline %s is used.", t.Period)
	for _, rival := range t.lastRivals() {
		if rival.Last.Base.Name != "" {
			text += fmt.Sprintf(" For the timeline %s, use %s.", rival.Period, rival.Last.Flags())
		}
	}
	return text
}

// lastRivals leaves out the rivals that another one has followed. A cluster that is copied for a weekly drill has many of those.
func (t *Timeline) lastRivals() []*Timeline {
	return slices.DeleteFunc(slices.Clone(t.Rivals), func(rival *Timeline) bool {
		return slices.ContainsFunc(t.Rivals, func(later *Timeline) bool { return later.Last.Base.Name != "" && later.Follows(rival) })
	})
}
