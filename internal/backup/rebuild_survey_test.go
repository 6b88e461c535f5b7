package backup

import (
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

func repositoryWith(t *testing.T, snapshots ...snapshot.Meta) Repository {
	t.Helper()
	folder, err := store.NewFolder(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	r := Open(folder, sample.Key("own"), changes.Owner{Namespace: "shop", Cluster: "main", EtcdUID: "new"})
	for _, m := range snapshots {
		m.Schema, m.Size, m.PlainSize, m.Sum, m.PlainSum, m.KeyFingerprint = 1, 1, 1, "sha256:0", "sha256:0", r.Key.Fingerprint()
		signed, err := m.Sign(r.Key)
		if err != nil {
			t.Fatal(err)
		}
		for name, content := range map[string]string{m.Name: "x", snapshot.MetaName(m.Name): string(signed)} {
			if _, err := folder.Put(t.Context(), name, strings.NewReader(content)); err != nil {
				t.Fatal(err)
			}
		}
	}
	return r
}

func snapshotOfRestored(uid string, hour int) snapshot.Meta {
	m := snapshotOfEtcd(uid, hour)
	m.Revision += snapshot.RevisionBump
	return m
}

func TestRebuildJudgesBothStores(t *testing.T) {
	type snapshots = []snapshot.Meta
	early, late := snapshotOfEtcd("first", 1), snapshotOfEtcd("first", 12)
	copied, copiedLater, recovered := snapshotOfRestored("copy", 9), snapshotOfRestored("copy", 13), snapshotOfRestored("first", 14)
	renamed, outdated := late, snapshotOfRestored("third", 15)
	renamed.Cluster = "source"
	outdated.Origin = &snapshot.Origin{Rebuilds: []snapshot.Rebuild{{DataTime: early.Time, Time: rebuildHour(14), Revision: early.Revision}}}
	latest, named := v1alpha1.RestoreTarget{Latest: true}, v1alpha1.RestoreTarget{}
	withBase := func(m snapshot.Meta) v1alpha1.RestoreTarget {
		return v1alpha1.RestoreTarget{Latest: true, BaseSnapshot: v1alpha1.SnapshotName(m.Name)}
	}
	for name, c := range map[string]struct {
		target v1alpha1.RestoreTarget
		// The first snapshot of inSource is the chosen one.
		inSource, inBackup snapshots
		want               string
	}{
		"a running source":         {latest, snapshots{late}, snapshots{copied}, "waits: an earlier Etcd"},
		"a source of another name": {latest, snapshots{renamed}, snapshots{snapshotOfEtcd("copy", 9)}, "waits: an earlier Etcd"},
		"a backup that comes late": {latest, snapshots{late}, nil, "lacks the copy: true []"},
		"an outgrown predecessor":  {latest, snapshots{late, copied}, snapshots{late, copied}, "lacks the copy: false []"},
		"a drill":                  {latest, snapshots{late, early, copied}, snapshots{copied}, "lacks the copy: false []"},
		"a contested drill":        {withBase(late), snapshots{late, early, copied, copiedLater}, nil, "lacks the copy: false []"},
		"a reset on purpose":       {named, snapshots{early, late}, snapshots{copied}, "lacks the copy: true [The"},
		"the command after a reset": {
			named, snapshots{early, late}, snapshots{copied},
			"quorate restore etcd main -n shop --backup hourly --snapshot " + copied.Name + " --revision 1000000090 --plan",
		},
		"a stale snapshot":       {named, snapshots{early, copied}, nil, "waits: an earlier Etcd"},
		"an outdated Etcd":       {latest, snapshots{outdated}, snapshots{outdated, copied}, "baseSnapshot: " + copied.Name},
		"a chosen outdated Etcd": {withBase(outdated), snapshots{outdated}, snapshots{outdated, copied}, "lacks the copy: false []"},
		"before a recovery":      {withBase(late), snapshots{late, recovered}, nil, "leaves out all changes after revision 120"},
	} {
		p := StateIn(c.inSource[0])
		r := Rebuild{Etcd: "shop/main", From: v1alpha1.RestoreFrom{Target: &c.target}, Time: rebuildHour(20)}
		if c.target == named {
			r.From = v1alpha1.RestoreFrom{Snapshot: v1alpha1.SnapshotName(p.Base.Name)}
		}
		r.Store = repositoryWith(t, c.inSource...).Survey(t.Context(), &r.From)
		r.Backups = []Survey{repositoryWith(t, c.inBackup...).Survey(t.Context(), nil)}
		r.Backups[0].Backup = "hourly"
		got := fmt.Sprint("lacks the copy: ", timeline.IsLeftOut(r.Origin(p), copied.Time, copied.Revision), r.Warnings(p))
		if err := r.Check(p); err != nil {
			got = "waits: " + err.Error()
		}
		if r.Store.Err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s (%v), want %s", name, got, r.Store.Err, c.want)
		}
	}
}

type denyingReads struct{ store.Store }

func (denyingReads) Get(context.Context, string) (io.ReadCloser, store.Info, error) {
	return nil, store.Info{}, store.ErrDenied
}

type denyingSegments struct{ store.Store }

func (s denyingSegments) List(ctx context.Context, prefix string) iter.Seq2[store.Info, error] {
	if prefix == "etcd-" {
		return s.Store.List(ctx, prefix)
	}
	return func(yield func(store.Info, error) bool) { yield(store.Info{}, store.ErrDenied) }
}

func TestRebuildWarnsOfAPartlyReadBackup(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Repository)
		want   bool
	}{
		"another identity":    {func(r *Repository) { r.Key = sample.Key("other") }, true},
		"unreadable metadata": {func(r *Repository) { r.Store = denyingReads{r.Store} }, true},
		"denied segments":     {func(r *Repository) { r.Store = denyingSegments{r.Store} }, true},
		"a shared prefix":     {func(r *Repository) { r.Key, r.Owner.Cluster = sample.Key("other"), "other" }, false},
	} {
		repository := repositoryWith(t, snapshotOfEtcd("second", 3))
		c.change(&repository)
		got := Rebuild{Backups: []Survey{repository.Survey(t.Context(), nil)}}.Warnings(StateIn(snapshotOfEtcd("first", 2)))
		if strings.Contains(fmt.Sprint(got), "could not check") != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
