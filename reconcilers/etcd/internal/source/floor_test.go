package source

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func TestWhichSnapshotOutdatesRestoreFrom(t *testing.T) {
	for name, c := range map[string]struct {
		change func(chosen, other *snapshot.Meta)
		want   bool
	}{
		"ordinary":             {func(_, _ *snapshot.Meta) {}, true},
		"for a recording":      {func(_, m *snapshot.Meta) { m.ForRecording = true }, true},
		"safety":               {func(_, m *snapshot.Meta) { m.UndoOf = "rewind" }, true},
		"first part":           {func(_, m *snapshot.Meta) { m.MarkFirstPart("rewind") }, true},
		"derived":              {func(_, m *snapshot.Meta) { m.Derived = &snapshot.Derived{} }, false},
		"imported":             {func(_, m *snapshot.Meta) { m.EtcdUID = "" }, false},
		"older":                {func(_, m *snapshot.Meta) { m.Name = "1" }, false},
		"of the same Etcd":     {func(_, m *snapshot.Meta) { m.EtcdUID = "first" }, false},
		"of another namespace": {func(_, m *snapshot.Meta) { m.Namespace = "bank" }, false},
		"newer than the base":  {func(m, _ *snapshot.Meta) { m.Name, m.Derived = "4", &snapshot.Derived{From: "2"} }, true},
	} {
		chosen := snapshot.Meta{Name: "2", Namespace: "shop", Cluster: "main", EtcdUID: "first"}
		other := snapshot.Meta{Name: "3", Namespace: "shop", Cluster: "main", EtcdUID: "second"}
		c.change(&chosen, &other)
		r := &Source{State: &state.Observed{Etcd: &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}}}
		r.restoreFrom = &v1alpha1.RestoreFrom{Target: &v1alpha1.RestoreTarget{}}
		if err := r.checkNewer(chosen, changes.Snapshots{Trusted: []snapshot.Meta{other}}); (err != nil) != c.want {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
