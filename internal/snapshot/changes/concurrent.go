package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

// Without a status, only these margins tell a cluster from a copy that has been stopped.
const (
	// originalMargin is how long the history that began first must have outlasted the other.
	originalMargin = time.Hour
	// silentMargin is enough for any history.
	silentMargin = 7 * 24 * time.Hour
)

// Attribution names the snapshots that a backup's status attributes to its own cluster, newest first, and to a concurrent one.
type Attribution struct{ Own, Concurrent []string }

func attributionOf(status *v1alpha1.TalosEtcdBackupStatus) (a Attribution) {
	for _, s := range status.AllSnapshots() {
		if s.Concurrent {
			a.Concurrent = append(a.Concurrent, s.Name)
		} else if s.IsTaken() && !s.OfEarlierEtcd {
			a.Own = append(a.Own, s.Name)
		}
	}
	return a
}

// Histories says which timelines ran at the same time, and which of them may be chosen without being named.
// It stays valid without its index.
type Histories struct {
	periods Periods
	// order has all timelines, beginning with the one that ran last. newest is the first that may be chosen.
	order  []Timeline
	newest Timeline
	// current has the timelines that may be the running cluster's.
	current []Timeline
	// rivals overlap a timeline. A timeline is set aside if one of them is preferred, and contested by one if neither is.
	rivals    map[Timeline][]Timeline
	setAside  map[Timeline]bool
	contested map[Timeline]Timeline
	// lastSnapshots has the newest snapshot of each timeline.
	lastSnapshots map[Timeline]*snapshot.Meta
	refusal       error
}

// HistoriesIn judges the timelines of an index, without any request.
func (a Archive) HistoriesIn(x *Index) Histories {
	h := Histories{
		periods: x.periods(), rivals: map[Timeline][]Timeline{}, setAside: map[Timeline]bool{}, contested: map[Timeline]Timeline{},
		lastSnapshots: map[Timeline]*snapshot.Meta{},
	}
	byName := map[string]Timeline{}
	for _, s := range x.snapshots {
		if s.hasTimeline() {
			byName[s.Name], h.lastSnapshots[s.timeline()] = s.timeline(), s.Meta
		}
	}
	h.findRivals()
	for _, t := range h.order {
		h.setAside[t] = x.uid != "" && t.source.uid != x.uid
	}
	h.applyStatus(a.Attribution, byName)
	h.applyMargins()
	h.current = append(h.current, h.newest)
	for _, s := range slices.Backward(x.snapshots) {
		if s.hasTimeline() && !h.setAside[s.timeline()] {
			h.current = append(h.current, s.timeline())
			break
		}
	}
	if rival, isContested := h.contested[h.newest]; isContested {
		h.current = append(h.current, rival)
		h.refusal = h.refuse(x, h.newest, rival, latestOf)
	}
	return h
}

func (h *Histories) findRivals() {
	h.order = slices.SortedFunc(maps.Keys(h.periods), func(a, b Timeline) int {
		return cmp.Or(h.periods[b].Until.Compare(h.periods[a].Until), cmp.Compare(b.epoch, a.epoch),
			cmp.Compare(a.source.uid, b.source.uid), cmp.Compare(a.source.cluster, b.source.cluster))
	})
	for i, t := range h.order {
		for _, other := range h.order[i+1:] {
			if h.periods[other].Until.Before(h.periods[t].From) {
				break
			}
			if h.periods.Overlap(t, other) {
				h.addRivals(t, other)
			}
		}
	}
}

func (h *Histories) addRivals(a, b Timeline) {
	if !slices.Contains(h.rivals[a], b) {
		h.rivals[a], h.rivals[b] = append(h.rivals[a], b), append(h.rivals[b], a)
	}
}

// applyStatus prefers the backup's own cluster. The status of an earlier release lists both clusters, and so decides nothing.
func (h *Histories) applyStatus(status Attribution, byName map[string]Timeline) {
	var own []Timeline
	for _, name := range status.Own {
		if t, isStored := byName[name]; isStored && !h.setAside[t] && !slices.Contains(own, t) {
			own = append(own, t)
		}
	}
	if len(own) == 0 {
		return
	}
	h.current = append(h.current, own[0])
	// The controller knows that its cluster still runs, even if that cluster has stored nothing since the other began.
	for _, name := range status.Concurrent {
		if t, isStored := byName[name]; isStored && !slices.Contains(own, t) {
			h.addRivals(own[0], t)
		}
	}
	for _, t := range own {
		for _, rival := range h.rivals[t] {
			h.setAside[rival] = h.setAside[rival] || !slices.Contains(own, rival)
		}
	}
}

func (h *Histories) applyMargins() {
	for _, t := range h.order {
		if h.setAside[t] {
			continue
		}
		h.newest = cmp.Or(h.newest, t)
		for _, rival := range h.rivals[t] {
			margin := h.periods[t].Until.Sub(h.periods[rival].Until)
			// Pruning can make the original seem to have begun later, but a copy also has the higher revisions.
			isOriginal := !h.beganAfterRival(t) && t.epoch <= rival.epoch
			if h.setAside[rival] || margin >= silentMargin || isOriginal && margin >= originalMargin {
				h.setAside[rival] = true
			} else {
				h.contested[t] = cmp.Or(h.contested[t], rival)
			}
		}
	}
}

func (h Histories) beganAfterRival(t Timeline) bool {
	return slices.ContainsFunc(h.rivals[t], func(rival Timeline) bool { return !h.periods[t].From.Before(h.periods[rival].From) })
}

// CheckNewest returns a ConcurrentError if nothing shows which of two clusters has the newest state.
func (h Histories) CheckNewest() error { return h.refusal }

// IsConcurrent reports whether a timeline ran beside one that is preferred or, if neither is, that began earlier.
func (h Histories) IsConcurrent(t Timeline) bool {
	rival, isContested := h.contested[t]
	return len(h.rivals[t]) > 0 && h.setAside[t] || isContested && h.periods[rival].From.Before(h.periods[t].From)
}

// AreRivals reports whether two timelines ran at the same time.
func (h Histories) AreRivals(a, b Timeline) bool { return slices.Contains(h.rivals[a], b) }

// MayBeOriginal reports whether a timeline began before one of its rivals, or has been restored less often.
func (h Histories) MayBeOriginal(t Timeline) bool {
	return slices.ContainsFunc(h.rivals[t], func(rival Timeline) bool {
		return h.periods[t].From.Before(h.periods[rival].From) || t.epoch < rival.epoch
	})
}

// PeriodOf returns when a timeline's cluster ran.
func (h Histories) PeriodOf(t Timeline) Period { return h.periods[t] }

// Current returns the timeline of the backup's own cluster, or else the newest one.
func (h Histories) Current() Timeline { return h.current[0] }

// IsMissedPredecessor reports whether the current cluster has started without a timeline's data. x is the index that h has judged.
func (h Histories) IsMissedPredecessor(x *Index, t Timeline) bool {
	return slices.ContainsFunc(h.current, func(current Timeline) bool {
		base := h.lastSnapshots[current]
		if base == nil || h.AreRivals(current, t) {
			return false
		}
		pair := x.Only(func(other Timeline) bool { return other == t || other == current })
		return pair.checkSuccessor(Point{Base: *base, Revision: h.periods[current].last}) != nil
	})
}

// IsSetAside reports whether a timeline is chosen only by name, because another one is preferred.
func (h Histories) IsSetAside(t Timeline) bool { return h.setAside[t] }

// MayBeCurrent reports whether the running cluster, or the newest state, may need a timeline's objects.
func (h Histories) MayBeCurrent(t Timeline) bool {
	return slices.ContainsFunc(h.current, func(current Timeline) bool {
		// Writes alone can take a cluster into the next range of revisions.
		hasGrown := t.source == current.source && !isAcrossRestore(h.periods[t].last, h.periods[current].first)
		return hasGrown || h.periods.isOneCluster(t, current)
	})
}

// WithWarning returns a point whose warnings name a history that ran at the same time, if there is one.
func (h Histories) WithWarning(p Point) Point {
	if p.Base.Kind().IsTaken() {
		p.concurrent = h.warning(TimelineOf(&p.Base))
	}
	return p
}

// Warning describes a history that ran beside the newest one, or is empty.
func (h Histories) Warning() string { return h.warning(h.newest) }

func (h Histories) warning(t Timeline) string {
	if len(h.rivals[t]) == 0 {
		return ""
	}
	rival := h.rivals[t][0]
	text := fmt.Sprintf("Several clusters of this name ran at the same time, such as an original and its restored copy. "+
		"The history %s is used, and not the history %s.", h.periods[t], h.periods[rival])
	if m := h.lastSnapshots[rival]; m != nil {
		text += " For the other history, name one of its snapshots, such as " + m.Name + "."
	}
	return text
}

func (p Period) String() string { return "from " + stamp(p.From) + " to " + stamp(p.Until) }

// Alternative is the state of one of two concurrent histories. Snapshot is empty if that history has none.
type Alternative struct {
	Period   Period
	Snapshot string
	Revision int64
	// MissesTarget is set if the history cannot give the target, so that this is only its newest snapshot.
	MissesTarget bool
}

// ConcurrentError refuses to choose between two histories. The one that began first comes first.
type ConcurrentError struct{ Alternatives []Alternative }

func (e *ConcurrentError) Error() string {
	return ErrTarget.Error() + ": " + e.Explain() + ". In a manifest, these are target.baseSnapshot and target.revision"
}

// Explain names each history's flags.
func (e *ConcurrentError) Explain() string {
	text := "several clusters of this name ran at the same time, such as an original and its restored copy"
	for _, a := range e.Alternatives {
		flags := fmt.Sprintf("--snapshot %s --revision %d", a.Snapshot, a.Revision)
		switch {
		case a.Snapshot == "":
			text += fmt.Sprintf(". The history %s has no snapshot", a.Period)
		case a.MissesTarget:
			text += fmt.Sprintf(". The history %s does not have the target; for its newest snapshot, use %s", a.Period, flags)
		default:
			text += fmt.Sprintf(". For the history %s, use %s", a.Period, flags)
		}
	}
	return text
}

// Is implements errors.Is.
func (e *ConcurrentError) Is(target error) bool { return target == ErrTarget }

func latestOf(x *Index) (Point, error) { return search{Index: x}.latest() }

// refuse returns a ConcurrentError with the state that find selects in each timeline, or else the store's error.
func (h Histories) refuse(x *Index, a, b Timeline, find func(*Index) (Point, error)) error {
	if h.periods[b].From.Before(h.periods[a].From) {
		a, b = b, a
	}
	refusal := &ConcurrentError{}
	for _, t := range []Timeline{a, b} {
		alone := x.Only(func(other Timeline) bool { return other == t })
		alone.recorded = Recorded{} // It may be the other cluster's.
		p, err := find(alone)
		if err != nil && !errors.Is(err, ErrTarget) {
			return err
		}
		if m := h.lastSnapshots[t]; err != nil && m != nil {
			p = PointOf(*m)
		}
		refusal.Alternatives = append(refusal.Alternatives, Alternative{h.periods[t], p.Base.Name, p.Revision, err != nil})
	}
	return refusal
}

// findAmongHistories is findPoint, with a refusal or a warning if another cluster ran at the same time.
func (a Archive) findAmongHistories(ctx context.Context, x *Index, target v1alpha1.RestoreTarget) (Point, error) {
	find := func(x *Index) (Point, error) { return a.findPoint(ctx, x, target) }
	f, err := x.search(target)
	if err != nil {
		return Point{}, err
	}
	h := a.HistoriesIn(x)
	var p Point
	switch {
	case len(h.rivals) == 0:
		return find(x)
	case f.named != nil && f.named.hasTimeline() && !h.setAside[f.named.timeline()]:
		p, err = find(h.preferred(x))
	case f.named != nil:
		p, err = find(x)
	default:
		p, err = h.findUnnamed(x, target, find)
	}
	return h.WithWarning(p), err
}

func (h Histories) preferred(x *Index) *Index {
	return x.Only(func(t Timeline) bool { return !h.setAside[t] })
}

func (h Histories) findUnnamed(x *Index, target v1alpha1.RestoreTarget, find func(*Index) (Point, error)) (Point, error) {
	if target.Latest && h.refusal != nil {
		return Point{}, h.refusal
	}
	p, err := find(h.preferred(x))
	isRefused := errors.Is(err, ErrTarget)
	for _, t := range h.order {
		// A revision that only one of them has selects that cluster.
		if rival, ok := h.contested[t]; ok && h.isShared(target, t, rival) && (target.Time != nil || isRefused) {
			return Point{}, h.refuse(x, t, rival, find)
		}
	}
	if !isRefused || target.Latest {
		return p, err
	}
	p, otherErr := find(x)
	if otherErr != nil {
		return Point{}, err
	}
	// A gap in the preferred history must not lead to the other cluster's data.
	t := TimelineOf(&p.Base)
	for _, rival := range h.rivals[t] {
		if h.isShared(target, t, rival) {
			return Point{}, h.refuse(x, t, rival, find)
		}
	}
	return p, nil
}

// isShared reports whether a time or a revision could mean either of two timelines.
func (h Histories) isShared(target v1alpha1.RestoreTarget, a, b Timeline) bool {
	first, second := h.periods[a], h.periods[b]
	if at := target.Time; at != nil {
		return !at.Time.Before(latest(first.From, second.From)) && !at.After(latest(first.Until, second.Until))
	}
	return target.Revision > 0 && target.Revision <= min(first.last, second.last)
}

// CheckSuccessorIn returns a SuccessorError if a point is of an empty or outdated successor. The index must have every
// Etcd of the name. A copy that ran beside a cluster is not its predecessor.
func (a Archive) CheckSuccessorIn(x *Index, p Point) error {
	if h, own := a.HistoriesIn(x), TimelineOf(&p.Base); len(h.rivals) > 0 {
		x = x.Only(func(t Timeline) bool {
			isOther := t != own && (h.setAside[t] || slices.Contains(h.rivals[own], t))
			return !isOther || !h.beganAfterRival(t)
		})
	}
	return x.checkSuccessor(p)
}
