package plan

import (
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestBaseOfARecordingIsADefault(t *testing.T) {
	b := &v1alpha1.TalosEtcdBackup{}
	b.Status.Snapshots = []v1alpha1.Snapshot{{Name: "safety", UndoOf: "rewind"}, {Name: "base", Additional: true}, {Name: "scheduled"}}
	if got := defaults(b); got[0].Name != "base" || got[1].Name != "scheduled" {
		t.Errorf("got %+v", got)
	}
}
