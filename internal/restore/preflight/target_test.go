package preflight

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/sample"
	"github.com/quorate/quorate/internal/store"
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
		if f.Operation = c.operation; c.revision > 0 {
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
