package changes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// expire returns the last revisions of the segments that a retention deletes.
func (w *world) expire(r Retention) (lasts []int64) {
	w.t.Helper()
	everyEtcd := w.Archive
	everyEtcd.Owner.EtcdUID = ""
	before, err := everyEtcd.ListSegments(w.t.Context())
	must(w.t, err)
	_, err = w.Expire(w.t.Context(), r)
	must(w.t, err)
	for _, s := range before.Segments {
		if _, err := w.Store.Stat(w.t.Context(), s.Name); err != nil {
			lasts = append(lasts, s.Last)
		}
	}
	return lasts
}

func TestRetain(t *testing.T) {
	for _, c := range []struct {
		name    string
		fill    func(*world)
		cutoff  int64
		expired []int64 // by their last revisions
		needed  []int64
	}{
		{"all is in the window", func(w *world) { usual(w); w.describe(25) }, 5, nil, []int64{10}},
		{"the window begins long after its base", func(w *world) { usual(w) }, 35, nil, []int64{10}},
		{"a later base", func(w *world) { usual(w); w.describe(25) }, 35, []int64{20}, []int64{25}},
		{"a base inside the window", func(w *world) { usual(w); w.describe(37) }, 35, nil, []int64{10}},
		{"users changed", func(w *world) {
			usual(w)
			w.describe(22)
			w.describe(25, func(m *snapshot.Meta) { m.AuthRevision = 2 })
			w.describe(35, func(m *snapshot.Meta) { m.AuthRevision = 2 })
		}, 5, nil, []int64{10, 25}},
		{"authentication was enabled", func(w *world) {
			usual(w)
			w.describe(25, func(m *snapshot.Meta) { m.AuthEnabled = true })
		}, 5, nil, []int64{10, 25}},
		{"the cluster was lost long ago", func(w *world) { usual(w); w.describe(25) }, 1000, []int64{20}, []int64{25}},
		{"a later snapshot of a member that was behind", func(w *world) {
			usual(w)
			w.describe(50, revision(15), func(m *snapshot.Meta) { m.Quorum.Answered = false })
		}, 1000, nil, []int64{10}},
		{"an earlier Etcd that has a snapshot", func(w *world) { usual(w); w.Owner.EtcdUID = "new" }, 1000, nil, nil},
		{"an earlier Etcd that has none", func(w *world) {
			usual(w)
			w.remove(snapshot.MetaName(snapshot.SnapshotName(at(10))))
			w.source.EtcdUID, w.Owner.EtcdUID = "new", "new"
			w.describe(50)
		}, 35, []int64{20, 30}, nil},
		{"an earlier Etcd, and no snapshot at all", func(w *world) { w.begin(10); w.record(20); w.Owner.EtcdUID = "new" }, 1000, nil, nil},
		{"recording was turned off", func(w *world) { usual(w); w.describe(50) }, 1000, []int64{20, 30, 40}, nil},
		{"idle throughout the window", func(w *world) { usual(w); w.describe(50, revision(40)); w.Recorded = Recorded{40, at(200)} }, 100, []int64{20, 30}, []int64{50}},
		{"idle when the window began", func(w *world) {
			usual(w)
			w.describe(50, revision(40))
			w.position.Time = at(150)
			w.catchUp(45, 160, at(170))
		}, 100, []int64{20, 30}, []int64{50}},
		{"two chains", func(w *world) { usual(w); w.begin(50); w.describe(50); w.record(60) }, 35, nil, []int64{10, 50}},
		{"an expired chain", func(w *world) { usual(w); w.begin(50); w.describe(50); w.record(60) }, 45, []int64{20, 30, 40}, []int64{50}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			c.fill(w)
			restorable := func() (all []string) {
				for minute := c.cutoff; minute < c.cutoff+100; minute += 5 {
					point, _, _ := strings.Cut(w.resolve(toTime(minute)), "=")
					all = append(all, fmt.Sprintf("%.10s", point))
				}
				return all
			}
			before, x := restorable(), w.index()
			r := x.Retain(at(c.cutoff))
			expired := w.expire(r)
			var needed []int64
			for _, name := range slices.Sorted(maps.Keys(r.Needed)) {
				taken, _ := snapshot.ParseName(name)
				needed = append(needed, minuteOf(taken))
			}
			if !slices.Equal(expired, c.expired) || !slices.Equal(needed, c.needed) {
				t.Errorf("expired %v and needed %v, want %v and %v", expired, needed, c.expired, c.needed)
			}
			for _, s := range x.snapshots[:max(0, len(x.snapshots)-1)] {
				if !r.Needed[s.Name] {
					w.remove(snapshot.MetaName(s.Name))
				}
			}
			if after := restorable(); !slices.Equal(before, after) || len(w.index().Problems()) > 0 {
				t.Errorf("restorable before: %v\nafter: %v\nproblems: %v", before, after, w.index().Problems())
			}
		})
	}
}

func TestRetainBoundsTheReplay(t *testing.T) {
	w := newWorld(t)
	usual(w)
	w.describe(20)
	w.describe(30)
	l, err := w.ListSegments(t.Context())
	must(t, err)
	must(t, w.listSnapshots(t.Context(), &l))
	for i := range l.Segments {
		l.Segments[i].Size = maxReplay / 2
	}
	got := slices.Sorted(maps.Keys(NewIndex(w.Owner, l, Recorded{}).Retain(epoch).Needed))
	if want := []string{snapshot.SnapshotName(at(10)), snapshot.SnapshotName(at(30))}; !slices.Equal(got, want) {
		t.Errorf("needed %v, want %v", got, want)
	}
}

func TestNewestRestorableStateOutlastsTheWindow(t *testing.T) {
	for name, after := range map[string]func(*world){
		"a chain without a base": func(w *world) {
			w.record(50)
			w.begin(60)
			w.record(70, 2000)
		},
		"a former leader's last upload": func(w *world) {
			former := *w
			w.record(50)
			w.describe(45)
			former.catchUp(45, 61, at(61))
		},
	} {
		w := newWorld(t)
		usual(w)
		after(w)
		r := w.index().Retain(at(1000))
		w.expire(r)
		if p, err := w.Resolve(t.Context(), toRevision(50)); err != nil || !r.Needed[p.Base.Name] {
			t.Errorf("after %s, the bases are %v: %v", name, r.Needed, err)
		}
	}
}

// limitedDeletions refuses deletions once it has made a number of them.
type limitedDeletions struct {
	store.Store
	left int
}

func (s *limitedDeletions) Delete(ctx context.Context, name string) error {
	if s.left--; s.left < 0 {
		return store.ErrUnreachable
	}
	return s.Store.Delete(ctx, name)
}

// recordWithoutBase has another cluster with the same ID pass the revision of an earlier snapshot. That cluster is replaced before it
// has a snapshot of its own.
func recordWithoutBase(t *testing.T) *world {
	w := newWorld(t)
	w.source.EtcdUID, w.Owner.TalosClusterID = "", "mill"
	w.describeWithLineage(5, 20)
	w.begin(10)
	w.record(20, 30, 40)
	w.begin(50)
	w.record(51)
	w.describeWithLineage(51, 51)
	w.record(60)
	return w
}

func TestChainWithoutBaseIsSparedAsAWhole(t *testing.T) {
	w := recordWithoutBase(t)
	r := w.index().Retain(at(45))
	r.IsSpared = func(s Segment, _ time.Time) bool { return s.Last == 30 }
	if expired := w.expire(r); len(expired) > 0 {
		t.Errorf("expired %v", expired)
	}
}

func TestInterruptedExpiryGivesNoChainABase(t *testing.T) {
	const segments = 3
	for deletions := range segments + 1 {
		w := recordWithoutBase(t)
		failing := w.Archive
		failing.Store = &limitedDeletions{w.Store, deletions}
		deleted, err := failing.Expire(t.Context(), w.index().Retain(at(45)))
		if deleted != deletions || (err == nil) != (deletions == segments) {
			t.Fatalf("deleted %d segments instead of %d: %v", deleted, deletions, err)
		}
		if p, err := w.Resolve(t.Context(), toRevision(30)); !errors.Is(err, ErrTarget) {
			t.Errorf("after %d deletions, got %v and %v, want a refusal", deletions, p, err)
		}
		if problems := w.index().Problems(); len(problems) > 0 {
			t.Errorf("after %d deletions: %v", deletions, problems)
		}
	}
}

// A Talos cluster keeps its source when it is restored, and the retention spares the timeline from before the restore for a week.
func TestSparedTimelineLeavesNoHole(t *testing.T) {
	const bump = snapshot.RevisionBump
	w := newWorld(t)
	usual(w)
	w.position = Position{Revision: bump, Time: at(50)}
	w.catchUp(bump+1, 51, at(51))
	w.describe(52, revision(bump+1))
	w.catchUp(bump+2, 60, at(60))
	w.describe(61, revision(bump+2))
	w.catchUp(bump+3, 70, at(70))
	r := w.index().Retain(at(65))
	r.IsSpared = func(s Segment, _ time.Time) bool { return s.Last < bump }
	if expired, problems := w.expire(r), w.index().Problems(); !slices.Equal(expired, []int64{bump + 1, bump + 2}) || len(problems) > 0 {
		t.Errorf("expired %v, with the problems %v", expired, problems)
	}
}
