package backup

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

var start = time.Date(2030, 1, 2, 11, 30, 0, 0, time.UTC)

// At most 500 are listed, the newest first.
//
// covers: C-4
func TestListIsBounded(t *testing.T) {
	var objects []store.Info
	metas := map[string]stored.Description{}
	for n := range 600 {
		name := snapshot.SnapshotName(start.Add(time.Duration(n) * time.Minute))
		objects = append(objects, store.Info{Name: name, Size: 7})
		metas[name] = stored.Description{Meta: snapshot.Meta{Name: name, Size: 7, Namespace: "default", Cluster: "quay", Time: start.Add(time.Duration(n) * time.Minute)}}
	}
	got := arrange(objects, metas, true).StatusSnapshots()
	if len(got) != 500 || got[0].Name != "etcd-20300102T212900Z.snapshot.age" || !slices.IsSortedFunc(got, func(a, b v1alpha1.Snapshot) int { return b.Time.Compare(a.Time.Time) }) {
		t.Errorf("listed %d, first %s", len(got), got[0].Name)
	}
}

// Names that others have taken stop no snapshot in silence.
func TestNamesAreTaken(t *testing.T) {
	var c Catalog
	for n := range 59 {
		c.Foreign = append(c.Foreign, snapshot.SnapshotName(start.Add(time.Duration(n)*time.Second)))
	}
	if c.IsCrowded(start) {
		t.Error("one second is free")
	}
	c.Incomplete = []store.Info{{Name: snapshot.SnapshotName(start.Add(59 * time.Second))}}
	if !c.IsCrowded(start) {
		t.Error("no second is free")
	}
}

func TestOwnDeletionsHaveNotVanished(t *testing.T) {
	spec := Policy{Retention: 48, Continuous: &v1alpha1.ContinuousBackup{Window: metav1.Duration{Duration: time.Hour}}}
	ago := func(minutes int) time.Time { return start.Add(-time.Duration(minutes) * time.Minute) }
	for name, c := range map[string]struct {
		// gone and left are ages in minutes.
		gone, left int
		was        v1alpha1.Snapshot
		leftUndoOf string
		vanished   bool
	}{
		"an additional snapshot before the window": {90, 70, v1alpha1.Snapshot{Additional: true}, "", false},
		"an additional snapshot in the window":     {30, 10, v1alpha1.Snapshot{Additional: true}, "", true},
		"the newest snapshot, an additional one":   {90, 120, v1alpha1.Snapshot{Additional: true}, "", true},
		"a scheduled snapshot before the window":   {90, 70, v1alpha1.Snapshot{}, "", true},
		"a superseded safety snapshot":             {30, 10, v1alpha1.Snapshot{UndoOf: "rewind"}, "rewind", false},
		"the last safety snapshot of a restore":    {10, 30, v1alpha1.Snapshot{UndoOf: "rewind"}, "rewind", true},
		"the safety snapshot of another restore":   {30, 10, v1alpha1.Snapshot{UndoOf: "rewind"}, "other", true},
	} {
		c.was.Name, c.was.Time = snapshot.SnapshotName(ago(c.gone)), metav1.NewTime(ago(c.gone))
		seen := Catalog{Taken: []Entry{{Meta: snapshot.Meta{Name: snapshot.SnapshotName(ago(c.left)), Time: ago(c.left), UndoOf: c.leftUndoOf}}}}
		if got := seen.Vanished([]v1alpha1.Snapshot{c.was}, spec, start); (len(got) > 0) != c.vanished {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestShortRecordingIsNotTakenForPartOfASafetySnapshot(t *testing.T) {
	part := SpentPart{Entry: Entry{Meta: snapshot.Meta{Time: start.Add(time.Minute)}}}
	for taken, want := range map[time.Time]bool{start: true, start.Add(-time.Minute): false} {
		c := Catalog{Taken: []Entry{{Meta: snapshot.Meta{Time: taken, Verified: &snapshot.Verified{At: taken}}}}}
		if got := c.wasRecordedBefore(part, []changes.Segment{{From: start}}); got != want {
			t.Errorf("with a snapshot of %v: got %t", taken, got)
		}
	}
}
