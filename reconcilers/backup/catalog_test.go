package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// What is not whole is never listed, and removed after a day; what is another cluster's,
// or a newer Quorate's, or for which nobody vouches, is left alone.
//
// covers: C-4, C-10
func TestWhatIsNotWhole(t *testing.T) {
	w := newWorld(t)
	w.to(12, 0)
	w.reconcile()
	const half, other, newer, sized, alone = "etcd-20300102T090000Z.snapshot.age", "etcd-20300102T091000Z.snapshot.age", "etcd-20300102T092000Z.snapshot.age", "etcd-20300102T093000Z.snapshot.age", "etcd-20300102T094000Z.snapshot.json"
	beside := func(name, cluster string, size int) string {
		return fmt.Sprintf(`{"schema":1,"name":%q,"namespace":"default","cluster":%q,"size":%d,"plainSize":1,"sum":"s","plainSum":"s"}`, name, cluster, size)
	}
	w.put(half, "half")
	w.put(other, "whole")
	w.put(metaOf(other), beside(other, "pier", 5))
	w.put(newer, "whole")
	w.put(metaOf(newer), `{"schema":9}`)
	w.put(sized, "shorter")
	w.put(metaOf(sized), beside(sized, "quay", 99))
	w.put(alone, beside("etcd-20300102T094000Z.snapshot.age", "quay", 5))
	w.put("etcd-20300102T095000Z.snapshot.json", w.signed("etcd-20300102T095000Z.snapshot.age"))
	w.put("etcd-restore.snapshot.age", "pinned")
	w.put("etcd-restore-1a2b.snapshot.age", "pinned by a restore that died")
	w.put("notes.txt", "a person's")
	w.aged()
	w.touch("etcd-restore-1a2b.snapshot.age", w.clock.Now().Add(-time.Hour))
	kept := w.files()
	w.reconcile()
	w.lists(noon)
	w.stores(kept...)
	w.clock.SetTime(w.clock.Now().Add(day))
	w.reconcile()
	const next = "etcd-20300103T120000Z.snapshot.age"
	w.lists(next, noon)
	w.stores(half, other, metaOf(other), newer, metaOf(newer), sized, metaOf(sized), alone, noon, metaOf(noon), next, metaOf(next),
		"etcd-restore.snapshot.age", "notes.txt")
}

func TestNext(t *testing.T) {
	at := time.Date(2030, 1, 2, 11, 30, 0, 0, time.FixedZone("east", 5*3600))
	for schedule, want := range map[string]string{
		"5 * * * *": "2030-01-02T07:05:00Z", "@hourly": "2030-01-02T07:00:00Z", "@daily": "2030-01-03T00:00:00Z",
		"@weekly": "2030-01-06T00:00:00Z", "30 6 * * *": "2030-01-03T06:30:00Z", "0 0 29 2 *": "2032-02-29T00:00:00Z",
	} {
		got, err := snapshot.Due(schedule, at)
		if err != nil || got.Format(time.RFC3339) != want {
			t.Errorf("%s: %v, %v; want %s", schedule, got, err, want)
		}
	}
}

// The way back from a restore is taken beside the schedule, says what it is, and does not
// put off the next one.
func TestUndo(t *testing.T) {
	w := newWorld(t)
	name, err := w.r.Undo(t.Context(), w.backup(), "rewind")
	if err != nil || name != "etcd-20300102T113000Z.snapshot.age" {
		t.Fatalf("undo: %s, %v", name, err)
	}
	w.to(12, 0)
	w.reconcile()
	w.lists(noon, name)
	if got := w.backup().Status.Snapshots; got[1].UndoOf != "rewind" || got[0].UndoOf != "" || got[1].Verified == nil {
		t.Errorf("listed: %+v", got)
	}
	w.broken.Store("settings", fmt.Errorf("%w: no Secret", store.ErrSettings))
	if _, err := w.r.Undo(t.Context(), w.backup(), "rewind"); err == nil || err.Error() != "Cannot use bucket backups at https://s3.example.com: invalid object store settings: no Secret. Quorate retries automatically." {
		t.Errorf("without a store: %v", err)
	}
}

// Long requests fill the catalog with a few hundred snapshots.
func TestFullCatalogStopsNoBackupAndIsPruned(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 1 })
	key := w.key()
	for hours := range 600 {
		at := start.Add(-time.Duration(hours) * time.Hour)
		m := snapshot.Meta{
			Name: snapshot.SnapshotName(at), Time: at, Namespace: "default", Cluster: "quay", Request: strings.Repeat("x", 58_000),
			Size: 1, PlainSize: 1, Sum: "s", PlainSum: "s",
		}
		data, err := m.Sign(key)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(w.dir, m.Name), []byte("x"), 0o600))
		must(t, os.WriteFile(filepath.Join(w.dir, metaOf(m.Name)), data, 0o600))
	}
	w.r.Log = logr.Discard()
	w.broken.Store("delete", store.ErrDenied)
	w.after(30 * time.Minute)
	if listed := w.listed(); len(listed) == 0 || listed[0] != noon || len(w.files()) != 2*601 {
		t.Fatalf("%d snapshots are listed, and %d objects are stored", len(listed), len(w.files()))
	}
	w.broken.Clear()
	w.after(time.Minute)
	if len(w.listed()) == 1 {
		t.Fatal("the catalog was not full")
	}
	w.after(time.Second)
	w.stores(noon, metaOf(noon))
	w.is(v1alpha1.ConditionSnapshotsVanished, "", "", "")
}

// Such data may be the only copy, and age -d can read it.
func TestDataWithoutMetadataIsReportedAndStays(t *testing.T) {
	w := newWorld(t)
	w.to(12, 0)
	w.reconcile()
	w.unstore(metaOf(noon))
	w.aged()
	w.after(40 * day)
	if !slices.Contains(w.files(), noon) {
		t.Errorf("only %q are left", w.files())
	}
	c := meta.FindStatusCondition(w.backup().Status.Conditions, v1alpha1.ConditionSnapshotsUnproved)
	if c == nil || !strings.Contains(c.Message, "without metadata") || !strings.Contains(c.Message, noon) {
		t.Errorf("the condition is %+v", c)
	}
}
