package console

import (
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate"
)

func TestNewestDefaultSnapshotIsSuggested(t *testing.T) {
	var all []operate.Snapshot
	for _, s := range []v1alpha1.Snapshot{
		{UndoOf: "rewind"}, {FirstPart: true}, {Imported: true}, {DerivedFrom: "base"}, {Name: "base", Additional: true}, {Name: "scheduled"},
	} {
		all = append(all, operate.Snapshot{Snapshot: s})
	}
	if got := suggested(all); got.Name != "base" {
		t.Errorf("got %+v", got)
	}
}
