package offline

import (
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

// The revision starts above all recorded ones, whatever is restored.
func TestRecordedChanges(t *testing.T) {
	for target, revision := range map[*v1alpha1.RestoreTarget]int64{{Latest: true}: 14, {Revision: 12}: 12, {Revision: 5}: 5, nil: sample.Revision} {
		r, _ := world(t)
		base := snapshot.Meta{
			Name: taken, Cluster: "prod", Namespace: "default", TalosClusterID: "prod", EtcdClusterID: "9", Time: time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC),
			Revision: sample.Revision, Authorities: r.Authorities, Compressed: true,
		}
		sample.Put(t, r.Store, r.Key, base)
		recorded.After(t, r.Store, r.Key, base, "a", "b", "c")
		r.ClusterID, r.Target = "prod", target
		if target != nil {
			r.Snapshot = ""
		}
		plan, err := r.Prepare(t.Context())
		must(t, err)
		result, err := r.Run(t.Context(), plan)
		must(t, err)
		if m := result.Marker; result.Outcome != running.Done || m.Snapshot.Revision != revision || m.Pinned.Floor < 14+snapshot.RevisionBump {
			t.Errorf("%v: %s at revision %d, with the floor %d", target, result.Outcome, m.Snapshot.Revision, m.Pinned.Floor)
		}
		if plan, err = r.Prepare(t.Context()); err != nil || !plan.GoesOn {
			t.Errorf("%v: the same command does not resume: %v", target, err)
		}
		r.Target = &v1alpha1.RestoreTarget{Revision: 13}
		if _, err := r.Prepare(t.Context()); !errors.Is(err, ErrOther) {
			t.Errorf("%v: another target gives %v", target, err)
		}
	}
}

func TestSnapshotInParts(t *testing.T) {
	r, _ := world(t)
	base := snapshot.Meta{
		Name: taken, Cluster: "prod", Namespace: "default", TalosClusterID: "prod", EtcdClusterID: "9", Time: time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC),
		Revision: sample.Revision, Authorities: r.Authorities,
	}
	sample.Put(t, r.Store, r.Key, base)
	name := recorded.InParts(t, r.Store, r.Key, base, "a", "b", "c").Name
	r.ClusterID, r.Snapshot = "prod", name
	plan, err := r.Prepare(t.Context())
	must(t, err)
	result, err := r.Run(t.Context(), plan)
	must(t, err)
	if m := result.Marker; result.Outcome != running.Done || m.Snapshot.Name != name || m.Snapshot.Revision != 14 || m.Snapshot.Resolved != nil {
		t.Errorf("%s with %+v", result.Outcome, m.Snapshot)
	}
}
