package changes

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// describeWithLineage is describe for a writer that records its lineage, and has nothing to compare.
func (w *world) describeWithLineage(minute, at int64, edits ...func(*snapshot.Meta)) {
	x := w.index()
	w.describe(minute, revision(at), func(m *snapshot.Meta) {
		for _, edit := range edits {
			edit(m)
		}
		writing := timeline.Writing{Began: m.Time, Recorded: x.End()}
		for _, s := range x.snapshots {
			writing.Earlier = append(writing.Earlier, s.Meta)
		}
		var err error
		m.Lineage, err = x.timelines.Describe(m, writing, nil)
		must(w.t, err)
	})
}

func (w *world) describeAs(source Source, minute, at int64, edits ...func(*snapshot.Meta)) {
	w.source = source
	w.describeWithLineage(minute, at, edits...)
}

func external(m *snapshot.Meta) { m.External = &snapshot.External{} }

func (w *world) takeOut(minute int64) (putBack func()) {
	name := snapshot.SnapshotName(at(minute))
	meta := w.get(snapshot.MetaName(name))
	w.remove(name)
	w.remove(snapshot.MetaName(name))
	return func() {
		w.put(name, []byte("x"))
		w.put(snapshot.MetaName(name), meta)
	}
}

// latestOrCandidates returns the revision of the latest state, or those of the candidates.
func (w *world) latestOrCandidates() string {
	p, err := w.Resolve(w.t.Context(), toLatest)
	if err == nil {
		err = w.CheckSuccessorIn(w.t.Context(), w.index(), p)
	}
	doubt, isDoubt := errors.AsType[*timeline.DoubtError](err)
	if !isDoubt {
		must(w.t, err)
		return fmt.Sprint(p.Revision)
	}
	var revisions []int64
	for _, c := range doubt.Candidates {
		revisions = append(revisions, c.Revision)
	}
	return fmt.Sprint(revisions)
}

func TestLatestStateWithLineages(t *testing.T) {
	const bump = snapshot.RevisionBump
	for name, c := range map[string]struct {
		isTalos      bool
		fill         func(*world)
		ranges, want string
	}{
		"a snapshot is put back": {false, func(w *world) {
			w.begin(10)
			w.record(11)
			w.describeWithLineage(11, 11)
			w.record(20, 30, 40)
			putBack := w.takeOut(11)
			w.describeWithLineage(40, 40)
			w.record(50)
			putBack()
		}, "11-50 r11-50", "50"},
		"a released snapshot has a wrong time": {false, func(w *world) {
			w.begin(10)
			w.describe(10)
			w.record(20, 30, 40, 50, 60, 70, 80)
			w.describe(50)
			w.describe(60, revision(40))
			w.describe(70)
		}, "10-80 r10-80", "80"},
		"the only base is released, and its clock was ahead": {false, func(w *world) {
			w.begin(10)
			w.record(11)
			w.describe(16, revision(11))
			w.record(12)
			w.write(at(17), func(*Writer) {})
			w.write(at(21), func(*Writer) {})
		}, "16-21 r12-12", "12"},
		"the released snapshot after a fall is pruned": {true, func(w *world) {
			w.describe(10, revision(5000))
			w.describe(20, revision(300))
			w.describeWithLineage(30, 400)
			w.takeOut(20)
		}, "", "[400 5000]"},
		"only a safety snapshot is left of the first ones": {true, func(w *world) {
			w.describeWithLineage(10, 10)
			w.describe(20, beforeRestore)
			w.describeWithLineage(30, 30)
			w.takeOut(10)
		}, "", "30"},
		"a restored cluster is set back": {true, func(w *world) {
			w.describeWithLineage(10, bump+5000)
			w.describeWithLineage(20, bump+300)
		}, "", "[1000000300 1000005000]"},
		"a cluster that has been restored less often follows": {true, func(w *world) {
			w.describeWithLineage(10, 2*bump+5000)
			w.describeWithLineage(20, bump+300)
		}, "", "[1000000300 2000005000]"},
		"such a cluster has had many more writes": {true, func(w *world) {
			w.describeWithLineage(10, 2*bump+5000)
			w.describeWithLineage(20, bump+6000)
		}, "", "1000006000"},
		"an external cluster goes back to the data from before its second restore": {false, func(w *world) {
			w.describeAs(Source{"first", "c1"}, 10, bump+300, external)
			w.describeAs(Source{"second", "c1"}, 20, 2*bump+5000, external)
			w.describeAs(Source{"third", "c1"}, 30, bump+1400, external)
		}, "", "[1000001400 2000005000]"},
		"such an external cluster has had many more writes": {false, func(w *world) {
			w.describeAs(Source{"second", "c1"}, 20, 2*bump+5000, external)
			w.describeAs(Source{"third", "c1"}, 30, bump+6000, external)
		}, "", "1000006000"},
		"such an external cluster is restored again": {false, func(w *world) {
			w.describeAs(Source{"second", "c1"}, 20, 2*bump+5000, external)
			w.describeAs(Source{"third", "c1"}, 30, bump+1400, external)
			w.describeAs(Source{"fourth", "c1"}, 40, 3*bump+300, external)
		}, "", "3000000300"},
		"an Etcd adopts the volumes from before its second restore": {false, func(w *world) {
			w.describeAs(Source{"first", "c1"}, 10, bump+300)
			w.describeAs(Source{"first", "c2"}, 20, 2*bump+5000)
			w.describeAs(Source{"second", "c1"}, 30, bump+400)
		}, "", "[1000000400 2000005000]"},
		"an Etcd adopts the volumes from before its first restore": {false, func(w *world) {
			w.describeAs(Source{"first", "c1"}, 10, 300)
			w.describeAs(Source{"first", "c2"}, 20, bump+5000)
			w.describeAs(Source{"second", "c1"}, 30, 400)
		}, "", "[400 1000005000]"},
		"a new Etcd is restored with a lower revision than its predecessor's": {false, func(w *world) {
			w.describeAs(Source{"first", "c1"}, 10, 2*bump+5000)
			w.describeAs(Source{"second", "c2"}, 20, bump+400)
		}, "", "1000000400"},
		"an Etcd adopts outdated volumes": {false, func(w *world) {
			w.begin(10)
			w.record(11)
			w.describeWithLineage(11, 11)
			w.record(500)
			w.source.EtcdUID = "second"
			w.describeWithLineage(600, 20)
		}, "11-500 r11-500", "[20 500]"},
		"an Etcd adopts its volumes": {false, func(w *world) {
			w.describeWithLineage(11, 11)
			w.source.EtcdUID = "second"
			w.describeWithLineage(20, 20)
		}, "", "20"},
		"a snapshot is below a chain without a base": {true, func(w *world) {
			w.describeWithLineage(5, 5)
			w.begin(34)
			w.record(39)
			w.describeWithLineage(40, 30)
		}, "", "[30 5]"},
		"the clock is set while the recorder has not seen a restore": {true, func(w *world) {
			w.begin(10)
			w.record(11)
			w.describeWithLineage(11, 11)
			w.describeWithLineage(20, bump+20)
			w.write(time.Time{}, func(s *Writer) { s.MarkClockStep(at(50)) })
		}, "11-11 r11-11", "1000000020"},
		"a restore records from its first part": {true, func(w *world) {
			w.describeWithLineage(10, 10)
			w.begin(10)
			w.record(15)
		}, "10-15 r10-15", "15"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			if c.isTalos {
				w.source.EtcdUID, w.Owner.TalosClusterID = "", "mill"
			}
			c.fill(w)
			if ranges, got := w.ranges(), w.latestOrCandidates(); ranges != c.ranges || got != c.want {
				t.Errorf("got %s and the ranges %q, want %s and %q", got, ranges, c.want, c.ranges)
			}
		})
	}
}

// A snapshot is placed by the clock if the segments cannot be listed, and that clock may have been ahead.
func TestSnapshotBeforeTheBaseDoesNotEndAChain(t *testing.T) {
	w := newWorld(t)
	w.describe(5, func(m *snapshot.Meta) {
		m.Lineage = &snapshot.Lineage{Sequence: 1, Start: snapshot.Start{Sequence: 1}, Recorded: at(1000)}
	})
	w.begin(10)
	w.record(11)
	w.describeWithLineage(11, 11)
	w.record(20)
	if tail, _ := w.index().Newest(w.source); tail.IsReplaced {
		t.Error("a snapshot from before the base has ended the chain")
	}
	w.describeWithLineage(21, 15)
	if tail, _ := w.index().Newest(w.source); !tail.IsReplaced {
		t.Error("a later snapshot with a lower revision has not ended the chain")
	}
}
