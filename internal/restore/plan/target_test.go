package plan

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestPlanOfATarget(t *testing.T) {
	b := known()
	base := b.meta
	base.Name, base.TalosClusterID, base.EtcdClusterID, base.Revision, base.OldestRevision = newest, "prod", "7", sample.Revision, 1
	var err error
	b.store, err = store.NewFolder(t.TempDir())
	must(t, err)
	sample.Put(t, b.store, key, base)
	recorded.After(t, b.store, key, base, "a", "b", "c")
	open := func(context.Context, *v1alpha1.TalosCluster, *v1alpha1.TalosEtcdBackup, []v1alpha1.TalosMachine) (Access, error) {
		return b, nil
	}
	for target, want := range map[*v1alpha1.RestoreTarget][]string{
		{Time: &metav1.Time{Time: taken.Add(2 * time.Minute)}}: {
			"Target: revision 13 (2030-01-02T15:06:05Z), built from snapshot " + newest, "Deleted since the target (will be restored): 1 object",
			"All writes after 2030-01-02T15:06:05Z will be lost (2h1m, 5221 etcd revisions)", "roles are those of the base snapshot", ".com --time 2030-01-02T15:06:05Z --node",
		},
		{Revision: 5}:  {"Target: revision 5, built from", "All writes after revision 5 will be lost"},
		{Revision: 15}: {"The target cannot be restored: no snapshot or recorded change leads to revision 15; recorded changes cover", "(TargetNotRestorable)"},
	} {
		p, err := Make(t.Context(), apiServer(t, nil, world()...), open, Request{Namespace: "default", Target: target}, later)
		must(t, err)
		var text strings.Builder
		must(t, p.WriteText(&text))
		for _, part := range want {
			if !strings.Contains(text.String(), part) || (len(p.Blocked) > 0) != (target.Revision == 15) {
				t.Errorf("want %q in:\n%s", part, &text)
			}
		}
	}
}

func TestPlanOfASnapshotInParts(t *testing.T) {
	b := known()
	base := b.meta
	base.Name, base.TalosClusterID, base.EtcdClusterID, base.Revision = newest, "prod", "7", sample.Revision
	var err error
	b.store, err = store.NewFolder(t.TempDir())
	must(t, err)
	sample.Put(t, b.store, key, base)
	name := recorded.InParts(t, b.store, key, base, "a", "b", "c").Name
	open := func(context.Context, *v1alpha1.TalosCluster, *v1alpha1.TalosEtcdBackup, []v1alpha1.TalosMachine) (Access, error) {
		return b, nil
	}
	p, err := Make(t.Context(), apiServer(t, nil, world()...), open, Request{Namespace: "default", Snapshot: name}, later)
	if must(t, err); p.Snapshot != name || p.SnapshotRevision != 14 || !p.Signed || p.ResolvedTarget != nil || len(p.Blocked)+len(p.Unknown) > 0 {
		t.Errorf("got %+v", p)
	}
}

func TestUnnamedStateIsBlockedByLaterChanges(t *testing.T) {
	objects := world()
	for _, o := range objects {
		if b, ok := o.(*v1alpha1.TalosEtcdBackup); ok {
			recorded := v1alpha1.RestorableRange{From: metav1.NewTime(taken), To: metav1.NewTime(later), ToRevision: 1 << 20}
			b.Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{recorded}}
		}
	}
	open := func(context.Context, *v1alpha1.TalosCluster, *v1alpha1.TalosEtcdBackup, []v1alpha1.TalosMachine) (Access, error) {
		return nil, errors.New("the status alone decides")
	}
	for snapshot, isBlocked := range map[string]bool{"": true, newest: false} {
		p, err := Make(t.Context(), apiServer(t, nil, objects...), open, Request{Namespace: "default", Snapshot: snapshot}, later)
		must(t, err)
		if strings.Contains(fmt.Sprint(p.Blocked), "or --snapshot "+newest+" for none of them") != isBlocked {
			t.Errorf("with the snapshot %q, got the blockers %v", snapshot, p.Blocked)
		}
	}
}
