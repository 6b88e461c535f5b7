package changes

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestLatestBesideObjectsOfAnotherKey(t *testing.T) {
	for name, c := range map[string]struct {
		other    Source
		since    int64
		ownerUID string
		want     error
	}{
		"another cluster":                       {other: Source{"other", "c2"}, since: 15},
		"a recreated cluster, for one UID":      {other: Source{"other", "c2"}, since: 45, ownerUID: "uid", want: ErrTarget},
		"a recreated cluster":                   {other: Source{"other", "c2"}, since: 45, want: ErrTarget},
		"a recreated cluster with a slow clock": {other: Source{"other", "c2"}, since: 39, want: ErrTarget},
		"a moved cluster":                       {other: Source{"other", "c1"}, since: 15, want: ErrTarget},
		"a restored cluster with a new key":     {other: Source{"uid", "c2"}, since: 15, want: ErrTarget},
	} {
		for _, isContinuous := range []bool{false, true} {
			w := newWorld(t)
			w.Owner.EtcdUID = c.ownerUID
			w.describe(10)
			w.begin(10)
			w.record(40)
			other := *w
			other.Key, other.source = sample.Key("b"), c.other
			other.describe(c.since)
			if isContinuous {
				other.begin(c.since)
				other.record(50)
			} else {
				other.describe(50)
			}
			if x := w.index(); len(x.Problems()) == 0 && !x.NamesakeUntil().Equal(at(50)) {
				t.Errorf("%s, continuous %t: the index does not report the other key's objects", name, isContinuous)
			}
			p, err := w.Resolve(t.Context(), toLatest)
			warnings := strings.Join(p.Warnings(), " ")
			if !errors.Is(err, c.want) || err == nil && (p.Revision != 40 || !strings.Contains(warnings, "later data, up to "+stamp(at(50)))) {
				t.Errorf("%s, continuous %t: got revision %d with warnings %q, %v", name, isContinuous, p.Revision, warnings, err)
			}
		}
	}
}

// An earlier release ignores the record of another key.
func TestMergeKeepsAnotherClustersSnapshot(t *testing.T) {
	w := newWorld(t)
	r, other := w.inParts(), *w
	other.Key, other.source = sample.Key("b"), Source{"other", "c2"}
	other.describe(10)
	if _, err := w.Merge(t.Context(), r, atNoon); !errors.Is(err, store.ErrExists) || string(w.get(r.Name)) != "x" {
		t.Errorf("got %v, want %v and an unchanged snapshot", err, store.ErrExists)
	}
}

func TestRecordGivesWayToASnapshot(t *testing.T) {
	w := newWorld(t)
	r, slow := w.inParts(), w.Archive
	name := snapshot.SnapshotName(r.Time.Add(time.Second))
	slow.Store = interrupted{w.Store, new(1), func() error {
		w.put(name, []byte("theirs"))
		return nil
	}}
	if _, err := slow.WriteParts(t.Context(), r); !errors.Is(err, store.ErrExists) {
		t.Errorf("got %v, want %v", err, store.ErrExists)
	}
	must(t, store.CheckAbsent(t.Context(), w.Store, snapshot.PartsName(name)))
}
