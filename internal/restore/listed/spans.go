package listed

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// Span is what a recorded range, or the history inside a snapshot, can restore.
type Span struct {
	v1alpha1.RestorableRange
	isRecorded bool
	// isOpen means that the store may have changes after this snapshot which the status does not show, as it
	// shows none of an earlier Etcd, or while the clock repeats a period.
	isOpen bool
}

// Spans returns those of the current cluster, or those that a named base may lead to. There are none if it is not listed.
func (v View) Spans(base string) (spans []Span) {
	for _, s := range v.AllSnapshots() {
		isTaken := stored.KindOf(s).IsTaken()
		if s.Name == base || base == "" && isTaken && !s.OfEarlierEtcd && !s.Concurrent {
			// The oldest revision is 0 if it is unknown, and the controller then finds out. An empty cluster is at revision 1.
			held := v1alpha1.RestorableRange{From: s.Time, To: s.Time, FromRevision: s.OldestRevision, ToRevision: max(s.Revision, 1)}
			isOpen := base != "" && isTaken && v.Continuous != nil &&
				!slices.ContainsFunc(v.Continuous.Ranges, func(r v1alpha1.RestorableRange) bool { return !r.From.After(s.Time.Time) })
			spans = append(spans, Span{RestorableRange: held, isOpen: isOpen || s.OfEarlierEtcd || s.Concurrent || v.isClockSetBack()})
		}
	}
	if v.Continuous == nil || base != "" && len(spans) == 0 {
		return spans
	}
	var recorded []Span
	for _, r := range v.Continuous.Ranges {
		recorded = append(recorded, Span{RestorableRange: r, isRecorded: true})
	}
	return append(recorded, spans...)
}

// Has reports whether the span reaches a target.
func (s Span) Has(t *v1alpha1.RestoreTarget) bool {
	switch {
	case t.Time != nil:
		return !t.Time.Before(&s.From) && (s.isOpen || s.isRecorded && !t.Time.After(s.To.Time))
	case t.Revision > 0:
		return s.FromRevision <= t.Revision && (s.isOpen || t.Revision <= s.ToRevision)
	}
	return true
}

// DescribeSpans lists the first few spans for a message.
func DescribeSpans(spans []Span) string {
	var texts []string
	for _, s := range spans {
		if s.isRecorded {
			texts = append(texts, fmt.Sprintf("%s to %s (revisions %d to %d)", conditions.Time(s.From.Time), conditions.Time(s.To.Time), s.FromRevision, s.ToRevision))
		} else {
			texts = append(texts, fmt.Sprintf("the snapshot of %s (revisions %d to %d)", conditions.Time(s.To.Time), max(s.FromRevision, 1), s.ToRevision))
		}
	}
	return conditions.List(texts, 5)
}
