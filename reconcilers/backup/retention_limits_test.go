package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

func TestWhichKindTakesThePlaceOfAnOlderSnapshot(t *testing.T) {
	const week = 7 * 24 * time.Hour
	firstPart := snapshot.Meta{}
	firstPart.MarkFirstPart("rewind")
	for name, c := range map[string]struct {
		newer               snapshot.Meta
		age                 time.Duration
		inRetention, inKeep bool
	}{
		"ordinary":               {snapshot.Meta{}, 0, true, true},
		"from the future":        {snapshot.Meta{}, -week, false, false},
		"for a recording":        {snapshot.Meta{ForRecording: true}, 0, false, false},
		"first part":             {firstPart, 0, false, false},
		"disputed":               {snapshot.Meta{DataDisputed: true}, 0, false, false},
		"without a quorum":       {snapshot.Meta{Quorum: &snapshot.Quorum{}}, 0, true, false},
		"safety, in its week":    {snapshot.Meta{UndoOf: "rewind"}, week - 1, false, false},
		"safety, after its week": {snapshot.Meta{UndoOf: "rewind"}, week, true, false},
	} {
		c.newer.Name, c.newer.EtcdUID, c.newer.Time = "newer", "uid", start.Add(-c.age)
		older := snapshot.Meta{Name: "older", EtcdUID: "uid", Time: start.Add(-2 * week)}
		catalog := Catalog{Whole: []Entry{{Meta: c.newer}, {Meta: older}}}
		for keep, want := range map[v1alpha1.KeepPolicy]bool{{}: c.inRetention, {Daily: 1}: c.inKeep} {
			if got := slices.ContainsFunc(catalog.surplus(1, keep, start), func(e Entry) bool { return e.Name == "older" }); got != want {
				t.Errorf("%s, with %+v: the older snapshot is surplus: %t", name, keep, got)
			}
		}
		if cutoff := catalog.cutoff(v1alpha1.TalosEtcdBackupSpec{Retention: 1}, start); cutoff.After(older.Time) != c.inRetention {
			t.Errorf("%s: the recorded changes are kept from %v", name, cutoff)
		}
	}
}
