package changes

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// The recording ends at revision 40 in minute 40, and is all that is left of the cluster unless a snapshot has its state.
func TestWhichSnapshotLetsTheLastChangesExpire(t *testing.T) {
	withoutQuorum := func(m *snapshot.Meta) { m.Quorum.Answered = false }
	for name, c := range map[string]struct {
		minute, revision int64
		change           func(*snapshot.Meta)
		want             bool
	}{
		"the last revision":            {41, 40, func(*snapshot.Meta) {}, true},
		"a revision behind":            {41, 39, func(*snapshot.Meta) {}, false},
		"no quorum":                    {50, 40, withoutQuorum, true},
		"no quorum, a revision behind": {50, 39, withoutQuorum, false},
		"an earlier cluster":           {40, 50, func(m *snapshot.Meta) { m.EtcdClusterID = "c2" }, false},
		"for a recording":              {50, 50, func(m *snapshot.Meta) { m.ForRecording = true }, true},
		"safety":                       {50, 50, beforeRestore, true},
		"first part":                   {50, 50, func(m *snapshot.Meta) { m.MarkFirstPart("rewind") }, true},
		"disputed":                     {50, 50, func(m *snapshot.Meta) { m.DataDisputed = true }, false},
		"disputed, at the end":         {40, 40, func(m *snapshot.Meta) { m.DataDisputed = true }, false},
		"derived":                      {50, 50, func(m *snapshot.Meta) { m.Derived = &snapshot.Derived{From: "x"} }, false},
		"imported":                     {50, 50, func(m *snapshot.Meta) { m.EtcdUID = "" }, false},
	} {
		w := newWorld(t)
		usual(w)
		w.describe(c.minute, revision(c.revision), c.change)
		if expired := w.expire(w.index().Retain(at(1000))); slices.Contains(expired, 40) != c.want {
			t.Errorf("%s: the segments up to %v have expired", name, expired)
		}
	}
}

func TestSegmentThatEndsAtTheCutoffIsKept(t *testing.T) {
	for after, want := range map[time.Duration]bool{0: false, 1: true} {
		w := newWorld(t)
		usual(w)
		w.describe(50)
		if expired := w.expire(w.index().Retain(at(40).Add(after))); slices.Contains(expired, 40) != want {
			t.Errorf("%v after the end, the segments up to %v have expired", after, expired)
		}
	}
}
