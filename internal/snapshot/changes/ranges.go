package changes

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// Range is a period in which every time and every revision can be restored. Both ends are included.
type Range struct {
	From, To                 time.Time
	FromRevision, ToRevision int64

	timeline *timeline.Timeline
	source   timeline.Source
}

func (r Range) hasTime(t time.Time) bool { return !t.Before(r.From) && !t.After(r.To) }

// span returns what a segment makes restorable. From is after To if that is no time.
func (n *node) span() (Range, bool) {
	base := n.firstBase()
	if base == nil {
		return Range{}, false
	}
	r := Range{
		From: timeline.Later(n.Exact, base.Time), To: n.until, FromRevision: max(n.After, base.revision), ToRevision: n.Last,
		timeline: n.chain.Timeline, source: n.source,
	}
	if base.revision > n.After { // The name does not say when the base's revision arrived.
		r.From = timeline.Later(r.From, n.Until)
	}
	return r, true
}

// idleSpan returns the period before a segment, in which nothing changed.
func (n *node) idleSpan() (Range, bool) {
	if n.parent == nil {
		return Range{}, false
	}
	r, ok := n.parent.span()
	r.From, r.To, r.FromRevision = timeline.Later(r.From, n.parent.Until), n.From, n.After
	return r, ok && !n.parent.isBehind() && !r.From.After(r.To)
}

// Ranges returns what can be restored from segments, newest first. A catch-up separates two ranges in
// time, but not in revisions.
func (x *Index) Ranges() (all []Range) {
	add := func(r Range, ok bool) {
		if !ok {
			return
		}
		timeless := r.From.After(r.To)
		for i := len(all) - 1; i >= max(0, len(all)-maxRanges); i-- {
			to := &all[i]
			if to.source != r.source || r.FromRevision > to.ToRevision || r.ToRevision < to.FromRevision || !timeless && (r.From.After(to.To) || r.To.Before(to.From)) {
				continue
			}
			to.ToRevision = max(to.ToRevision, r.ToRevision)
			if !timeless {
				to.To = timeline.Later(to.To, r.To)
			}
			return
		}
		if !timeless {
			all = append(all, r)
		}
	}
	for _, n := range x.nodes {
		add(n.idleSpan())
		add(n.span())
	}
	all = x.withoutRepeatedTimes(all)
	slices.SortStableFunc(all, func(a, b Range) int {
		return cmp.Or(cmp.Compare(b.timeline.Place(b.To), a.timeline.Place(a.To)), b.To.Compare(a.To))
	})
	return all
}

// StatusRanges returns the ranges as the API has them: at most 50, in whole seconds, rounded inwards.
func (x *Index) StatusRanges() []v1alpha1.RestorableRange { return StatusRanges(x.Ranges()) }

// StatusRanges converts ranges as Index.StatusRanges does.
func StatusRanges(ranges []Range) (all []v1alpha1.RestorableRange) {
	for _, r := range ranges {
		from, to := r.From.Add(time.Second-1).Truncate(time.Second), r.To.Truncate(time.Second)
		if !from.After(to) && len(all) < maxRanges {
			all = append(all, v1alpha1.RestorableRange{From: metav1.NewTime(from), To: metav1.NewTime(to), FromRevision: r.FromRevision, ToRevision: r.ToRevision})
		}
	}
	return all
}
