package stored

import (
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

func TestEachKindOfSnapshot(t *testing.T) {
	firstPart := snapshot.Meta{EtcdUID: "uid", UndoOf: "rewind"}
	firstPart.MarkFirstPart("rewind")
	for name, c := range map[string]struct {
		meta                       snapshot.Meta
		kind                       snapshot.Kind
		isTaken, counts, isDefault bool
	}{
		"of an Etcd":         {snapshot.Meta{EtcdUID: "uid"}, snapshot.KindOrdinary, true, true, true},
		"of Talos":           {snapshot.Meta{TalosClusterID: "id"}, snapshot.KindOrdinary, true, true, true},
		"for a recording":    {snapshot.Meta{EtcdUID: "uid", ForRecording: true}, snapshot.KindRecordingBase, true, false, true},
		"safety":             {snapshot.Meta{EtcdUID: "uid", UndoOf: "rewind"}, snapshot.KindSafety, true, true, false},
		"safety, and a base": {snapshot.Meta{EtcdUID: "uid", UndoOf: "rewind", ForRecording: true}, snapshot.KindSafety, true, true, false},
		"first part":         {firstPart, snapshot.KindFirstPart, true, false, false},
		"derived":            {snapshot.Meta{UndoOf: "r", Derived: &snapshot.Derived{From: "a"}}, snapshot.KindDerived, false, false, false},
		"imported":           {snapshot.Meta{}, snapshot.KindImported, false, false, false},
	} {
		c.meta.Name = "newest"
		newest := Listed(c.meta)
		if c.meta.Kind() != c.kind || KindOf(newest) != c.kind {
			t.Errorf("%s: the kind is %d in the store and %d in the status, want %d", name, c.meta.Kind(), KindOf(newest), c.kind)
		}
		if c.kind.IsTaken() != c.isTaken || c.kind.CountsForRetention() != c.counts {
			t.Errorf("%s: IsTaken is %t, and CountsForRetention is %t", name, c.kind.IsTaken(), c.kind.CountsForRetention())
		}
		got, found := DefaultSnapshot([]v1alpha1.Snapshot{newest, {Name: "older"}})
		_, foundAlone := DefaultSnapshot([]v1alpha1.Snapshot{newest})
		if !found || (got.Name == "newest") != c.isDefault || foundAlone != c.isDefault {
			t.Errorf("%s: the default is %q; without an older snapshot there is one: %t", name, got.Name, foundAlone)
		}
	}
}
