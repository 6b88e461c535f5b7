package backup

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// maxBases bounds the snapshots that a recording keeps, so that the status can list the scheduled ones.
const maxBases = 200

// surplus returns the snapshots beyond the retention. It never returns the newest verified one, the newest one
// that was taken with a quorum, one that can undo a recent restore, or one whose time is in the future.
func (c Catalog) surplus(retention int, now time.Time) (out []Entry) {
	proved := slices.IndexFunc(c.Whole, func(e Entry) bool { return e.Verified != nil && !e.ahead(now) })
	fresh := slices.IndexFunc(c.Whole, func(e Entry) bool { return e.Fresh() && !e.ahead(now) })
	kept := 0
	for i, e := range c.Whole {
		switch {
		case c.leadsBack(i, now), e.ahead(now):
		case e.isAdditional() && i != proved && i != fresh: // Its recording pins it for as long as it is needed.
			out = append(out, e)
		case e.isAdditional():
		case e.DataDisputed && kept < retention: // Its data may be wrong, so it pushes out no other snapshot.
		case kept < retention || i == proved || i == fresh:
			kept++
		default:
			out = append(out, e)
		}
	}
	return out
}

// expired are the derived snapshots that are older than a week. Imports are never deleted: each may be
// the only copy, and a restoreFrom anywhere may name it.
func (c Catalog) expired(now time.Time) (out []Entry) {
	for _, e := range c.NotTaken {
		if e.Kind() == snapshot.KindDerived && now.Sub(e.Time) >= undoAge {
			out = append(out, e)
		}
	}
	return out
}

// leadsBack reports whether a snapshot can undo a restore of the last week. That is a safety snapshot, or the last
// one before the revision fell, which happens if somebody restores etcd without Quorate.
func (c Catalog) leadsBack(i int, now time.Time) bool {
	e := c.Whole[i]
	if e.UndoOf != "" {
		return now.Sub(e.Time) < undoAge
	}
	return i > 0 && 0 < c.Whole[i-1].Revision && c.Whole[i-1].Revision < e.Revision && now.Sub(c.Whole[i-1].Time) < undoAge
}

// leftovers are what is not whole and has been so for a day, and copies of restores that
// never began or did not end.
func (c Catalog) leftovers(now time.Time) (out []store.Info) {
	for _, o := range slices.Concat(c.Partial, c.Copies) {
		if now.Sub(o.Modified) >= leftoverAge {
			out = append(out, o)
		}
	}
	return out
}

// cutoff returns the earliest time that must stay restorable. Without spec.continuous, the changes
// stay for as long as the retention keeps a snapshot before them.
func (c Catalog) cutoff(spec v1alpha1.TalosEtcdBackupSpec, now time.Time) time.Time {
	var counted, bases []time.Time
	for i, e := range c.Whole {
		switch {
		case e.ahead(now):
		case e.isAdditional():
			bases = append(bases, e.Time)
		case !c.leadsBack(i, now) && !e.DataDisputed:
			counted = append(counted, e.Time)
		}
	}
	var at time.Time
	switch kept := max(1, int(spec.Retention)); {
	case spec.Continuous != nil:
		at = now.Add(-orDefault(spec.Continuous.Window, v1alpha1.DefaultContinuousWindow))
	case len(counted) >= kept:
		at = counted[kept-1]
	}
	if len(bases) >= maxBases {
		return later(at, bases[maxBases-1])
	}
	return at
}

func orDefault(d metav1.Duration, otherwise time.Duration) time.Duration {
	if d.Duration <= 0 {
		return otherwise
	}
	return d.Duration
}
