package preflight

import (
	"bytes"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestLatestIsRefusedOnlyIfItMayUndoARestore(t *testing.T) {
	taken := time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC)
	operation := func(name string, age time.Duration) *v1alpha1.TalosOperation {
		return &v1alpha1.TalosOperation{ObjectMeta: metav1.ObjectMeta{Name: name, CreationTimestamp: metav1.NewTime(taken.Add(-age))}}
	}
	at, err := store.NewFolder(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := Sources{Store: at, Key: sample.Key("prod"), ClusterID: "prod"}
	sample.Put(t, at, s.Key, snapshot.Meta{Name: snapshot.SnapshotName(taken), Time: taken, Namespace: "default", Cluster: "prod", TalosClusterID: "prod", UndoOf: "rewind"})
	request := Request{Target: &v1alpha1.RestoreTarget{Latest: true}}
	for name, c := range map[string]struct {
		operation *v1alpha1.TalosOperation
		// revision is etcd's, or 0 if it does not respond.
		revision  int64
		isRefused bool
	}{
		"the first attempt has failed":      {nil, sample.Revision + 5, false},
		"the restore has happened":          {nil, sample.Revision + snapshot.RevisionBump, true},
		"etcd does not respond":             {nil, 0, true},
		"etcd has started empty":            {nil, 1, true},
		"it is the operation's own":         {operation("rewind", time.Minute), 0, false},
		"it is of another operation":        {operation("other", time.Minute), 0, true},
		"it is of an earlier one so called": {operation("rewind", -time.Minute), 0, true},
	} {
		f := &Facts{Request: request}
		f.Operation = c.operation
		if c.revision > 0 {
			f.Nodes = []Node{{Etcd: restore.Probe{MemberID: 1, Revision: c.revision}}}
		}
		if err := f.resolveTarget(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		if f.refuseUndo(); strings.Contains(f.prospect.Unrestorable, "from before restore rewind") != c.isRefused || f.Point == nil {
			t.Errorf("%s: got %v and %q", name, f.Point, f.prospect.Unrestorable)
		}
	}

	if err := Gather(t.Context(), s, request).Err(); err == nil || !strings.Contains(err.Error(), "from before restore rewind") {
		t.Errorf("the whole preflight gives %v", err)
	}
}

func TestRefusalAfterAnotherBootstrapLeadsToTheEarlierData(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	at, err := store.NewFolder(t.TempDir())
	must(err)
	s := Sources{Store: at, Key: sample.Key("prod"), ClusterID: "prod"}
	record := func(hour int, revision int64) string {
		taken := time.Date(2030, 1, 2, hour, 0, 0, 0, time.UTC)
		m := snapshot.Meta{
			Name: snapshot.SnapshotName(taken), Time: taken, TalosClusterID: "prod", EtcdClusterID: "c1", Revision: revision,
			Size: 1, PlainSize: 1, Sum: "sha256:0", PlainSum: "sha256:0",
		}
		signed, err := m.Sign(s.Key)
		must(err)
		for name, data := range map[string][]byte{m.Name: {0}, snapshot.MetaName(m.Name): signed} {
			_, err := at.Put(t.Context(), name, bytes.NewReader(data))
			must(err)
		}
		recorded.After(t, at, s.Key, m, "a", "b")
		return m.Name
	}
	earlier := record(1, 100)
	record(2, 10)
	f := &Facts{Request: Request{Target: &v1alpha1.RestoreTarget{Latest: true}}}
	must(f.resolveTarget(t.Context(), s))
	if !strings.Contains(f.prospect.Unrestorable, earlier+" --revision 102") {
		t.Errorf("got %v and %q", f.Point, f.prospect.Unrestorable)
	}
	f = &Facts{Request: Request{Target: &v1alpha1.RestoreTarget{Revision: 102, BaseSnapshot: v1alpha1.SnapshotName(earlier)}}}
	must(f.resolveTarget(t.Context(), s))
	if f.Point == nil || f.Point.Revision != 102 {
		t.Errorf("got %v and %q", f.Point, f.prospect.Unrestorable)
	}
}
