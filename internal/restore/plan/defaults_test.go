package plan

import (
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestBaseOfARecordingIsADefault(t *testing.T) {
	b := &v1alpha1.TalosEtcdBackup{}
	b.Status.Snapshots = []v1alpha1.Snapshot{{Name: "safety", UndoOf: "rewind"}, {Name: "base", Additional: true}, {Name: "scheduled"}}
	if got := defaultAmong(b.Status.Snapshots); got.Name != "base" {
		t.Errorf("got %+v", got)
	}
}
