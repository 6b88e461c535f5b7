package changes

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

func TestOverlap(t *testing.T) {
	const bump = snapshot.RevisionBump
	// taken returns a snapshot for each pair of a minute and a revision.
	taken := func(uid, cluster string, states ...int64) (all []snapshot.Meta) {
		for s := range slices.Chunk(states, 2) {
			all = append(all, snapshot.Meta{EtcdUID: uid, EtcdClusterID: cluster, Time: at(s[0]), Revision: s[1]})
		}
		return all
	}
	withLast := func(all []snapshot.Meta, edit func(*snapshot.Meta)) []snapshot.Meta {
		all = slices.Clone(all)
		edit(&all[len(all)-1])
		return all
	}
	external := func(m *snapshot.Meta) { m.External = &snapshot.External{Since: at(10)} }
	etcd, talos := taken("a", "c1", 10, 10, 100, 100), taken("", "c1", 10, 10, 100, 100)
	for name, c := range map[string]struct {
		first, second []snapshot.Meta
		want          bool
	}{
		"a copy that has ended":     {etcd, taken("b", "c2", 50, bump+50), true},
		"a copy that goes on":       {etcd, taken("b", "c2", 50, bump+50, 200, bump+60), true},
		"a Talos copy":              {talos, taken("", "c1", 50, bump+50), true},
		"a copy before a restore":   {withLast(talos, beforeRestore), taken("", "c1", 90, bump+90), true},
		"a pruned original":         {withLast(etcd[1:], external), taken("b", "c1", 50, 50), true},
		"a restore":                 {etcd, taken("a", "c2", 101, bump+100), false},
		"a slow clock":              {talos, taken("", "c1", 99, bump+100), false},
		"set back in a restore":     {withLast(talos, beforeRestore), taken("", "c1", 80, bump+100), false},
		"set back while staging":    {withLast(etcd, beforeRestore), taken("a", "c2", 80, bump+95), false},
		"set back before a rebuild": {taken("a", "c1", 10, 10, 500, 90, 100, 100), taken("b", "c2", 110, 1), false},
		"a move":                    {etcd, taken("b", "c1", 50, 50, 200, 200), false},
		"an unknown cluster ID":     {talos, taken("", "", 50, 50), false},
	} {
		all, a, b := slices.Concat(c.first, c.second), TimelineOf(&c.first[0]), TimelineOf(&c.second[0])
		for range 2 {
			periods := Periods{}
			for _, m := range all {
				periods.AddSnapshot(&m)
			}
			if periods.Overlap(a, b) != c.want || periods.Overlap(b, a) != c.want {
				t.Errorf("%s: want %t for %v", name, c.want, periods)
			}
			slices.Reverse(all)
		}
	}
}

func TestTargetsBesideACopy(t *testing.T) {
	const copied, refused = snapshot.RevisionBump + 20, "ran at the same time"
	nameAt := func(minute int64) []string { return []string{snapshot.SnapshotName(at(minute))} }
	for kind, c := range map[string]struct {
		original, drill Source
		talosID         string
		external        *snapshot.External
	}{
		"Etcd":     {original: Source{"a", "c1"}, drill: Source{"b", "c2"}},
		"external": {original: Source{"a", "c1"}, drill: Source{"b", "c1"}, external: &snapshot.External{}},
		"Talos":    {original: Source{"", "c1"}, drill: Source{"", "c1"}, talosID: "mill"},
	} {
		t.Run(kind, func(t *testing.T) {
			w := newWorld(t)
			w.source, w.Owner.TalosClusterID = c.original, c.talosID
			ofKind := func(m *snapshot.Meta) { m.TalosClusterID, m.External = c.talosID, c.external }
			gives := func(target v1alpha1.RestoreTarget, want string) {
				t.Helper()
				p, err := w.Resolve(t.Context(), target)
				if got := w.resolve(target); !strings.Contains(got, want) || !strings.Contains(fmt.Sprint(p.Warnings(), err), refused) {
					t.Errorf("%v: got %s with %q, want %s", &target, got, p.Warnings(), want)
				}
			}
			w.describe(10, ofKind)
			drill := *w
			drill.source, drill.position = c.drill, Position{Revision: copied, Time: at(20)}
			drill.describe(20, ofKind, revision(copied))
			drill.write(at(50), func(*Writer) {})
			w.Attribution = Attribution{Own: nameAt(10), Concurrent: nameAt(20)}
			gives(toLatest, "r10=10+0") // Only the status shows that the original still runs.

			w.begin(10)
			w.record(40)
			w.Attribution.Concurrent = nil
			gives(toLatest, "r40=10+1")
			gives(toTime(30), "r30=10+1")
			gives(toTime(45), "does not have the target")

			w.Attribution = Attribution{}
			gives(toLatest, nameAt(10)[0]+" --revision 40")
			gives(toTime(30), nameAt(10)[0]+" --revision 30")
			gives(toTime(15), "r15=10+1")
			gives(toRevision(30), "r30=10+1")
			gives(from(10, toLatest), "r40=10+1")
			gives(from(10, toTime(30)), "r30=10+1")
			gives(from(20, toTime(30)), "=20+0")

			w.describe(109, ofKind)
			gives(toLatest, refused)
			w.describe(110, ofKind)
			gives(toLatest, "r110=110+0")
			p, err := w.Resolve(t.Context(), toLatest)
			must(t, errors.Join(err, w.CheckSuccessorIn(w.index(), p)))

			drill.describe(1000, ofKind, revision(copied))
			gives(toLatest, refused)
			drill.describe(20_000, ofKind, revision(copied))
			gives(toLatest, "=20000+0")
			gives(toTime(15), "r15=10+1")
			if c.talosID == "" {
				w.Owner.EtcdUID = c.original.EtcdUID
				gives(toLatest, "r110=110+0")
			}
		})
	}
}

// Each segment is a chain without a base, which is the most work for a search.
func BenchmarkResolveAmongManySnapshots(b *testing.B) {
	for _, count := range []int64{1000, 10_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			w, l := world{source: Source{"uid", "c1"}}, Listing{}
			for i := range count {
				m := w.meta(i)
				m.Revision = 3*i + 1
				l.Snapshots = append(l.Snapshots, m)
				l.Segments = append(l.Segments, Segment{
					Name: m.Name, After: 3*i + 2, Last: 3*i + 3, From: at(i), Exact: at(i), Until: at(i + 1),
					source: w.source.id(), previous: noPrevious, sum: shortHash(sumLength, m.Name),
				})
			}
			for b.Loop() {
				if _, err := w.ResolveIn(b.Context(), NewIndex(w.Owner, l, Recorded{}), toTime(1)); !errors.Is(err, ErrTarget) {
					b.Fatal(err)
				}
			}
		})
	}
}
