package listed

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

func TestUsesOfTheNewestSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		newest v1alpha1.Snapshot
		want   string
	}{
		"ordinary":                {v1alpha1.Snapshot{}, "base default floor span"},
		"for a recording":         {v1alpha1.Snapshot{Additional: true}, "base default floor span"},
		"safety":                  {v1alpha1.Snapshot{UndoOf: "rewind"}, "base floor span undo"},
		"disputed safety":         {v1alpha1.Snapshot{UndoOf: "rewind", DataDisputed: true}, "floor span"},
		"safety without a quorum": {v1alpha1.Snapshot{UndoOf: "rewind", WithoutQuorum: true}, "base floor span"},
		"first part":              {v1alpha1.Snapshot{FirstPart: true}, "base floor span undo"},
		"derived":                 {v1alpha1.Snapshot{DerivedFrom: "older"}, "floor"},
		"imported":                {v1alpha1.Snapshot{Imported: true}, ""},
		"of an earlier Etcd":      {v1alpha1.Snapshot{OfEarlierEtcd: true}, "default floor"},
	} {
		c.newest.Name, c.newest.Time, c.newest.Revision = "newest", at(20), 20
		view := View{&v1alpha1.TalosEtcdBackupStatus{Snapshots: []v1alpha1.Snapshot{c.newest, {Name: "older", Time: at(10), Revision: 10}}}}
		chosen, _ := view.Snapshot("")
		_, isUndo := view.EndsAtSafetySnapshot()
		for use, got := range map[string]bool{
			"base":    view.Base(&v1alpha1.RestoreTarget{Latest: true}).Name == "newest",
			"default": chosen.Name == "newest",
			"floor":   changes.ListedFloor(view.TalosEtcdBackupStatus) == 20,
			"span":    len(view.Spans("")) == 2,
			"undo":    isUndo,
		} {
			if got != strings.Contains(c.want, use) {
				t.Errorf("%s: %s is %t", name, use, got)
			}
		}
	}
}

func TestRecordedSpanIncludesBothEnds(t *testing.T) {
	span := Span{RestorableRange: v1alpha1.RestorableRange{From: at(10), To: at(20), FromRevision: 10, ToRevision: 20}, isRecorded: true}
	for n, want := range map[int]bool{9: false, 10: true, 20: true, 21: false} {
		for _, target := range []*v1alpha1.RestoreTarget{{Time: new(at(n))}, {Revision: int64(n)}} {
			if got := span.Has(target); got != want {
				t.Errorf("%v: got %t", target, got)
			}
		}
	}
}

func TestOneRecordedChangeFollowsASafetySnapshot(t *testing.T) {
	for recorded, want := range map[int64]bool{20: true, 21: false} {
		view := View{&v1alpha1.TalosEtcdBackupStatus{
			Snapshots:  []v1alpha1.Snapshot{{UndoOf: "rewind", Revision: 20}},
			Continuous: &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{ToRevision: recorded}, {ToRevision: 5}}},
		}}
		if _, got := view.EndsAtSafetySnapshot(); got != want {
			t.Errorf("recorded up to revision %d: got %t", recorded, got)
		}
	}
}
