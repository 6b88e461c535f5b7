package disks

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/internal/testing/sample"
)

// newSaver returns a Saver whose store has the first part of a safety snapshot, and the name of that.
func newSaver(t *testing.T, n *node, revision int64) (Saver, string) {
	folder, err := store.NewFolder(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	key, at := sample.Key("disks"), time.Now().Add(-time.Minute).UTC().Truncate(time.Second)
	first := snapshot.Meta{Name: snapshot.SnapshotName(at), Time: at, Cluster: "mill", UndoOf: "restore", Revision: revision}
	sample.Put(t, folder, key, first)
	taking := stored.Taking{Store: folder, Key: key, Inspector: &snapshot.Worker{}, Scratch: t.TempDir(), Now: time.Now}
	return Saver{Nodes: n, Taking: taking}, first.Name
}

func TestSavedDiskBecomesTheSafetySnapshot(t *testing.T) {
	n := &node{files: survivor.Files(t)}
	saver, first := newSaver(t, n, 100)
	name, records, err := saver.SaveDisks(t.Context(), first, nil, []restore.Node{cp1})
	if err != nil || name == first || len(records) != 1 || records[0].Snapshot != name {
		t.Fatalf("got %s and %+v, %v", name, records, err)
	}
	saved, err := (&stored.Beside{Store: saver.Taking.Store, Key: saver.Taking.Key}).Meta(t.Context(), name)
	if err != nil || saved.Revision != 301 || saved.UndoOf != "restore" {
		t.Errorf("got %+v, %v; want the whole log as the restore's safety snapshot", saved, err)
	}
	if again, _, err := saver.SaveDisks(t.Context(), name, records, []restore.Node{cp1}); err != nil || again != name {
		t.Errorf("an unchanged disk was saved again as %s, %v", again, err)
	}
}

func TestUnreachableDiskIsNotSkipped(t *testing.T) {
	saver, first := newSaver(t, &node{listErr: talos.ErrUnreachable}, 100)
	if _, _, err := saver.SaveDisks(t.Context(), first, nil, []restore.Node{cp1}); err == nil || !strings.Contains(err.Error(), "cp-1") {
		t.Errorf("got %v, want an error that names the node", err)
	}
	saver.GivenUp = []string{"cp-1"}
	if name, _, err := saver.SaveDisks(t.Context(), first, nil, []restore.Node{cp1}); err != nil || name != first {
		t.Errorf("without that disk, got %s, %v", name, err)
	}
}
