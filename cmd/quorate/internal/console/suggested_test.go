package console

import (
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestNewestDefaultSnapshotIsSuggested(t *testing.T) {
	all := make([]v1alpha1.TalosEtcdBackup, 1)
	all[0].Status.Snapshots = []v1alpha1.Snapshot{
		{UndoOf: "rewind"}, {FirstPart: true}, {Imported: true}, {DerivedFrom: "base"}, {Name: "base", Additional: true}, {Name: "scheduled"},
	}
	if got := suggested(all); got.Name != "base" {
		t.Errorf("got %+v", got)
	}
}
