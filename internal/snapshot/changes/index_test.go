package changes

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

// usual has a snapshot of revision 10, and segments up to 20, 30 and 40.
func usual(w *world) []Segment {
	w.describe(10)
	w.begin(10)
	return w.record(20, 30, 40)
}

func revision(r int64) func(*snapshot.Meta) {
	return func(m *snapshot.Meta) { m.Revision, m.OldestRevision = r, r }
}

func oldest(r int64) func(*snapshot.Meta) { return func(m *snapshot.Meta) { m.OldestRevision = r } }

func beforeRestore(m *snapshot.Meta) { m.UndoOf = "rewind" }

func TestRangesAndTargets(t *testing.T) {
	type ask struct {
		target v1alpha1.RestoreTarget
		want   string // a point, or a part of the refusal
	}
	for _, c := range []struct {
		name            string
		fill            func(*world)
		ranges, problem string
		asks            []ask
	}{
		{"empty store", func(*world) {}, "", "", []ask{
			{toLatest, "the backup has no snapshot that was taken"}, {v1alpha1.RestoreTarget{}, "set exactly one"},
			{v1alpha1.RestoreTarget{Latest: true, Revision: 3}, "set exactly one"}, {from(1, toLatest), "has no snapshot etcd-"},
		}},
		{"one chain", func(w *world) { usual(w) }, "10-40 r10-40", "", []ask{
			{toTime(10), "r10=10+0"}, {toTime(25), "r25=10+2"}, {toTime(30), "r30=10+2"}, {toRevision(11), "r11=10+1"}, {toLatest, "r40=10+3"},
			{toTime(9), "no recorded changes cover"}, {toRevision(41), "leads to revision 41"},
			{toTime(41), "the target cannot be restored: no recorded changes cover 2030-01-02T00:41:00Z; recorded changes cover " +
				"2030-01-02T00:10:00Z to 2030-01-02T00:40:00Z (revisions 10 to 40); snapshots hold revisions 10 to 10"},
		}},
		{"the newest base at or before the target", func(w *world) { usual(w); w.describe(25, oldest(5)) }, "10-40 r10-40", "", []ask{
			{toTime(24), "r24=10+2"}, {toTime(26), "r26=25+1"}, {toRevision(24), "r24=10+2"}, {toRevision(25), "r25=25+0"}, {toRevision(7), "r7=25+0"},
			{toLatest, "r40=25+2"}, {from(10, toLatest), "r40=10+3"}, {from(25, toRevision(24)), "r24=25+0"}, {from(25, toTime(24)), "no unbroken recording from snapshot etcd-"},
		}},
		{"the watch began before the snapshot", func(w *world) { w.begin(5); w.record(20, 30); w.describe(12) }, "20-30 r12-30", "", []ask{
			{toRevision(13), "r13=12+1"}, {toRevision(11), "leads to revision 11"}, {toTime(20), "r20=12+1"},
		}},
		{"a snapshot after the last segment", func(w *world) { usual(w); w.describe(41) }, "10-40 r10-40", "", []ask{{toLatest, "r41=41+0"}}},
		{"snapshots that are no base", func(w *world) {
			usual(w)
			w.describe(31, func(m *snapshot.Meta) { m.DataDisputed = true })
			w.describe(32, func(m *snapshot.Meta) { m.EtcdUID, m.Quorum = "", nil })
			w.describe(33, func(m *snapshot.Meta) { m.Derived = &snapshot.Derived{From: "x"} })
			w.Attribution.Own = []string{snapshot.SnapshotName(at(10))}
			w.describe(34, func(m *snapshot.Meta) { m.EtcdClusterID = "c2" })
			w.describe(35, func(m *snapshot.Meta) { m.Cluster = "other" })
			w.describe(36, func(m *snapshot.Meta) { m.Quorum.Answered = false })
			w.describe(50, func(m *snapshot.Meta) { m.Derived = &snapshot.Derived{From: "x"} })
		}, "10-40 r10-40", "", []ask{{toLatest, "r40=10+3"}, {toRevision(32), "r32=10+3"}, {from(32, toRevision(32)), "r32=32+0"}}},
		{"history without segments", func(w *world) { w.describe(20, oldest(5)); w.describe(30, oldest(15)) }, "", "", []ask{
			{toRevision(17), "r17=20+0"}, {toRevision(21), "r21=30+0"}, {toRevision(4), "snapshots hold revisions 5 to 30"}, {toLatest, "r30=30+0"},
		}},
		{"history of unknown length", func(w *world) { w.describe(20, oldest(0)); w.describe(30, oldest(0)) }, "", "", []ask{{toRevision(4), "r4=20+0"}, {toRevision(21), "r21=30+0"}}},
		{"a gap", func(w *world) { usual(w); w.begin(50); w.describe(50); w.record(60) }, "50-60 r50-60, 10-40 r10-40", "", []ask{
			{toTime(45), "no recorded changes cover"}, {toRevision(45), "leads to revision 45"}, {toLatest, "r60=50+1"},
		}},
		{"a gap without a new snapshot", func(w *world) { usual(w); w.begin(50); w.record(60) }, "10-40 r10-40", "", []ask{{toLatest, "leads to the latest recorded revision, 60"}}},
		{"a missing middle", func(w *world) { w.remove(usual(w)[1].Name) }, "10-20 r10-20", "a segment is missing between 2030-01-02T00:20:00Z (revision 20) and 2030-01-02T00:30:00Z (revision 30)", []ask{
			{toLatest, "leads to the latest recorded revision, 40"}, {toTime(25), "no recorded changes cover"}, {toRevision(35), "leads to revision 35"},
		}},
		{"a missing middle before a snapshot", func(w *world) { w.remove(usual(w)[1].Name); w.describe(30) }, "30-40 r30-40, 10-20 r10-20", "a segment is missing", []ask{{toLatest, "r40=30+1"}}},
		{"a missing tail", func(w *world) { w.remove(usual(w)[2].Name); w.Recorded = Recorded{40, at(45)} }, "10-30 r10-30", "recorded up to revision 40", []ask{
			{toLatest, "recorded up to revision 40, but the object store has them only up to revision 30"}, {toTime(35), "no recorded changes cover"},
		}},
		{"a resized tail", func(w *world) { w.put(usual(w)[2].Name, []byte("x")) }, "10-30 r10-30", "its signature is invalid", []ask{{toLatest, "a later state may exist"}}},
		{"a renamed segment", func(w *world) {
			s := usual(w)[2]
			w.put(strings.Replace(s.Name, "-30-40-", "-30-41-", 1), w.get(s.Name))
		}, "10-40 r10-40", "its signature is invalid", []ask{{toRevision(41), "leads to revision 41"}}},
		{"another key", func(w *world) {
			usual(w)
			other := *w
			other.Key = sample.Key("b")
			other.record(50)
		}, "10-40 r10-40", "its signature is invalid", []ask{{toTime(45), "no recorded changes cover"}, {toLatest, "a later state may exist"}}},
		{"another owner", func(w *world) {
			usual(w)
			other := *w
			other.Owner.Cluster = "other"
			other.record(50)
		}, "10-40 r10-40", "", []ask{{toLatest, "r40=10+3"}}},
		{"another owner's segment under our name", func(w *world) {
			usual(w)
			other := *w
			other.Owner.Cluster = "other"
			s := other.record(50)[0]
			w.put(strings.Replace(s.Name, other.Owner.Prefix(), w.Owner.Prefix(), 1), w.get(s.Name))
		}, "10-40 r10-40", "its signature is invalid", nil},
		{"a newer format", func(w *world) { usual(w); w.put(w.Owner.Prefix()+"2-x.age", nil) }, "10-40 r10-40", "a newer version of Quorate", nil},
		{"the newest snapshot is gone", func(w *world) { w.describe(10); w.describe(20); w.remove(snapshot.SnapshotName(at(20))) }, "", "the snapshot is missing", []ask{{toLatest, "a later state may exist"}}},
		{"two Etcds of one name", func(w *world) { usual(w); w.source.EtcdUID = "new"; w.describe(15); w.begin(15); w.record(35) }, "10-40 r10-40, 15-35 r15-35", "", []ask{
			{toRevision(20), "several clusters of this name had revision 20"}, {toTime(20), "several clusters"}, {from(15, toTime(20)), "r20=15+1"},
		}},
		{"one of two Etcds", func(w *world) {
			usual(w)
			w.source.EtcdUID, w.Owner.EtcdUID = "new", "new"
			w.describe(15)
			w.begin(15)
			w.record(35)
		}, "15-35 r15-35", "", []ask{{toRevision(20), "r20=15+1"}, {toLatest, "r35=15+1"}, {from(10, toLatest), "r40=10+3"}}},
		{"the status remembers an earlier Etcd", func(w *world) {
			usual(w)
			w.source.EtcdUID, w.Owner.EtcdUID, w.Recorded = "new", "new", Recorded{40, at(45)}
		}, "", "", nil},
		{"a missing tail below an earlier Etcd's revision", func(w *world) {
			usual(w)
			w.source.EtcdUID, w.Owner.EtcdUID, w.Recorded = "new", "new", Recorded{20, at(70)}
			w.describe(50, revision(1))
		}, "", "recorded up to revision 20", []ask{{toLatest, "recorded up to revision 20"}}},
		{"before and after a restore", func(w *world) {
			usual(w)
			w.source.EtcdClusterID, w.Recorded, w.position = "c2", Recorded{1000, at(60)}, Position{Revision: 1000, Time: at(50)}
			w.describe(50, revision(1000))
			w.write(at(60), func(*Writer) {})
		}, "50-60 r1000-1000, 10-40 r10-40", "", []ask{{toLatest, "r1000=50+0"}, {from(10, toLatest), "r40=10+3"}, {toRevision(15), "r15=10+1"}}},
		{"a safety snapshot", func(w *world) { w.describe(10); w.describe(20, beforeRestore) }, "", "", []ask{
			{toLatest, "from before restore rewind"}, {toLatest, "replace --latest with --snapshot " + snapshot.SnapshotName(at(20))},
			{from(20, toLatest), "r20=20+0"}, {toRevision(20), "r20=20+0"},
		}},
		{"a safety snapshot at the end of the recording", func(w *world) { usual(w); w.describe(40, beforeRestore) }, "10-40 r10-40", "", []ask{
			{toLatest, "from before restore rewind"}, {from(40, toLatest), "r40=40+0"}, {from(10, toLatest), "r40=10+3"},
		}},
		{"changes after a canceled restore", func(w *world) { usual(w); w.describe(30, beforeRestore) }, "10-40 r10-40", "", []ask{{toLatest, "r40=30+1"}}},
		{"a snapshot after a restore", func(w *world) { w.describe(20, beforeRestore); w.describe(30) }, "", "", []ask{{toLatest, "r30=30+0"}}},
		{"a snapshot without a cluster ID", func(w *world) {
			w.describe(20, oldest(5), func(m *snapshot.Meta) { m.EtcdClusterID = "" })
			w.describe(30, oldest(5))
		}, "", "", []ask{{toRevision(17), "r17=20+0"}}},
		{"idle, as the status remembers", func(w *world) { usual(w); w.Recorded = Recorded{40, at(90)}; w.describe(60, revision(40)) }, "10-90 r10-40", "", []ask{
			{toTime(50), "r40=10+3"}, {toTime(90), "r40=60+0"}, {toTime(91), "no recorded changes cover"}, {toLatest, "r40=60+0"},
		}},
		{"idle, as an empty segment says", func(w *world) { usual(w); w.write(at(90), func(*Writer) {}) }, "10-90 r10-40", "", []ask{{toTime(70), "r40=10+4"}}},
		{"idle, and then a catch-up", func(w *world) { usual(w); w.position.Time = at(60); w.catchUp(50, 70, at(80)) }, "70-80 r40-50, 10-60 r10-40", "", []ask{
			{toTime(55), "r40=10+3"}, {toTime(60), "r40=10+3"}, {toTime(65), "was catching up at 2030-01-02T01:05:00Z"}, {toTime(70), "r50=10+4"}, {toRevision(45), "r45=10+4"},
		}},
		{"an unfinished catch-up", func(w *world) { usual(w); w.catchUp(50, 70, time.Time{}); w.Recorded = Recorded{50, at(40)} }, "10-40 r10-50", "", []ask{
			{toTime(70), "was catching up"}, {toLatest, "r50=10+4"},
		}},
		{"two leaders", func(w *world) {
			usual(w)
			former := *w
			w.record(55, 60)
			former.catchUp(45, 61, at(61))
		}, "61-61 r40-45, 10-60 r10-60", "", []ask{{toLatest, "r60=10+5"}, {toTime(43), "r43=10+4"}}},
		{"etcd was set back", func(w *world) {
			usual(w)
			w.describe(30)
			w.position = Position{Revision: 15, Time: at(100)}
			w.describe(100, revision(15))
			w.catchUp(35, 100, at(110))
		}, "100-110 r15-35, 10-40 r10-40", "", []ask{{toTime(25), "r25=10+2"}, {toLatest, "r35=100+1"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			c.fill(w)
			if got := w.ranges(); got != c.ranges {
				t.Errorf("ranges: %q, want %q", got, c.ranges)
			}
			if got := w.index().Problems(); c.problem == "" && len(got) > 0 || c.problem != "" && (len(got) != 1 || !strings.Contains(got[0].Message, c.problem)) {
				t.Errorf("problems: %v, want %q", got, c.problem)
			}
			for i, a := range c.asks {
				if got := w.resolve(a.target); got != a.want && (!strings.HasPrefix(got, ErrTarget.Error()) || !strings.Contains(got, a.want)) {
					t.Errorf("target %d: %q, want %q", i, got, a.want)
				}
			}
		})
	}
}

func TestFollowsGap(t *testing.T) {
	const last = snapshot.RevisionBump + 20
	for name, c := range map[string]struct {
		next int64
		want bool
	}{
		"no revision is missing":         {last, false},
		"revisions are missing":          {last + 5, true},
		"a restore":                      {last + snapshot.RevisionBump, false},
		"a set-back":                     {last - 5, true},
		"a set-back to before a restore": {10, true},
	} {
		w := newWorld(t)
		for i, after := range []int64{last - 1, c.next} {
			w.position = Position{Revision: after, Time: at(int64(10 * i))}
			end := w.position.Time.Add(time.Minute)
			w.write(end, func(s *Writer) { must(t, s.Add([]*mvccpb.Event{put(after + 1)}, Arrival{Time: end})) })
		}
		if tail, _ := w.index().Newest(w.source); tail.After != c.next || tail.FollowsGap != c.want {
			t.Errorf("%s: got %+v, want FollowsGap to be %t", name, tail, c.want)
		}
	}
}

func TestStatusRoundsInwards(t *testing.T) {
	w := newWorld(t)
	w.describe(10)
	w.position = Position{Revision: 10, Time: at(10).Add(time.Millisecond)}
	w.write(at(20).Add(999*time.Millisecond), func(*Writer) {})
	got := w.index().StatusRanges()
	if len(got) != 1 || !got[0].From.Time.Equal(at(10).Add(time.Second)) || RecordedOf(&v1alpha1.ContinuousStatus{Ranges: got}) != (Recorded{10, at(20)}) {
		t.Errorf("got %v", got)
	}
}

// Released managers list only etcd-*, and a store takes names of up to 200 characters.
func TestLongestName(t *testing.T) {
	w := newWorld(t)
	w.position = Position{Revision: math.MaxInt64, Time: epoch.AddDate(80, 0, 0)}
	w.write(time.Time{}, func(*Writer) {})
	s := w.write(time.Time{}, func(*Writer) {})
	got, err := parseSegment(store.Info{Name: s.Name, Size: s.Size}, w.Owner.Prefix(), w.Key)
	if err != nil || got != s || strings.HasPrefix(s.Name, "etcd-") {
		t.Errorf("got %+v, %v; want %+v", got, err, s)
	}
}

// Whoever has the backup's key can sign any number of segments with the same revisions.
func TestManyOverlapsAreCollectedOnce(t *testing.T) {
	w := newWorld(t)
	base := w.meta(10)
	base.Revision = 10
	l := Listing{Snapshots: []snapshot.Meta{base}}
	for i := range 500 {
		l.Segments = append(l.Segments, Segment{
			Name: fmt.Sprint(i), After: 10, Last: 20, From: at(10), Exact: at(10), Until: at(20), source: w.source.id(), previous: noPrevious, sum: snapshot.ShortHash(sumLength, fmt.Sprint(i)),
		})
	}
	f := search{Index: NewIndex(w.Owner, l, Recorded{})}
	allocations := testing.AllocsPerRun(1, func() {
		if p, err := f.atRevision(15); err != nil || len(p.overlaps) != len(l.Segments)-1 {
			t.Errorf("%d overlaps, %v", len(p.overlaps), err)
		}
	})
	if allocations > 100 {
		t.Errorf("%v allocations", allocations)
	}
}

// An index of the longest window is made, and asked, without a single request.
func TestLongestWindow(t *testing.T) {
	w := newWorld(t)
	var l Listing
	previous := noPrevious
	for i := int64(1); i <= 20_000; i++ {
		s := Segment{After: i, Last: i + 1, From: at(i), Exact: at(i), Until: at(i + 1), source: w.source.id(), previous: previous, sum: snapshot.ShortHash(sumLength, fmt.Sprint(i))}
		s.sign(w.Owner, w.Key)
		l.Segments, previous = append(l.Segments, s), s.sum[:linkLength]
		if i%40 == 1 {
			m := w.meta(i)
			m.Revision = i
			l.Snapshots = append(l.Snapshots, m)
		}
	}
	began := time.Now()
	x := NewIndex(w.Owner, l, Recorded{})
	ranges, problems, r := x.Ranges(), x.Problems(), x.Retain(at(100))
	p, err := newWorld(t).ResolveIn(t.Context(), x, toLatest)
	t.Log(time.Since(began))
	expired := r.expiredBefore[w.source.id().UID]
	if len(ranges) != 1 || len(problems) != 0 || minuteOf(expired) != 81 || len(r.Needed) != 1 || err != nil || len(p.Segments) != 40 {
		t.Errorf("ranges %v, problems %v, expired before %v, needed %v, %d segments to replay, %v", ranges, problems, expired, r.Needed, len(p.Segments), err)
	}
}
