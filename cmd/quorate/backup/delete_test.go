package backup

import (
	"os"
	"path/filepath"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/standalone"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestDelete(t *testing.T) {
	w := newDrillWorld(t)
	const confirmed = " --yes --confirm external:main" + fromStore
	const drill = "delete --history --snapshot " + drillSnapshot
	wantObjects := func(count int) {
		t.Helper()
		if left, err := filepath.Glob("bucket/[ce]*"); err != nil || len(left) != count {
			t.Fatalf("got %q, %v; want %d objects", left, err, count)
		}
	}
	w.says(1, drill+confirmed, "may be the current one")
	w.says(1, "delete --history --snapshot "+twoOClock+confirmed, "may be the current one")
	w.outlastDrill()
	w.says(1, "delete --history --snapshot "+twoOClock+confirmed, "may be the current one")
	w.says(1, "delete --snapshot "+drillSnapshot+confirmed, "pass --history")
	w.says(1, drill+confirmed, "in the last week", "pass --force")
	w.says(0, drill+" --force --plan"+confirmed, "Delete 1 snapshot and 1 segment", "SnapshotsVanished",
		"Deleted history: from 2030-01-02T14:01:00Z to 2030-01-02T14:05:00Z", "Kept history:    from 2030-01-02T14:00:00Z")
	w.says(1, drill+" --force -y --confirm typo"+fromStore, "typo")
	check(t, os.WriteFile("bucket/"+snapshot.MarkerName, nil, 0o600))
	w.says(1, drill+confirmed, "unfinished restore")
	check(t, os.Remove("bucket/"+snapshot.MarkerName))
	wantObjects(8)
	w.says(0, drill+" --force"+confirmed, "Deleted changes-", "Deleted "+drillSnapshot)
	wantObjects(5)
	w.says(0, "keys --revision 14"+fromStore, "/registry/namespaces/shop")

	imported := snapshot.Meta{Name: threeOClock, Namespace: "factory", Cluster: "external:main"}
	sample.Put(t, w.store, sample.Key("other"), imported)
	w.says(1, "delete --snapshot "+threeOClock+confirmed, "no complete snapshot of the cluster named")
	sample.Put(t, w.store, w.key, imported)
	w.says(0, "delete --snapshot "+threeOClock+confirmed, "Deleted "+threeOClock)
	wantObjects(5)
}

func TestDeleteAcceptsTheListedName(t *testing.T) {
	w := newStoreWorld(t)
	remove := "delete --snapshot " + threeOClock + fromStore + " --source " + standalone.Namespace + "/external:demo --yes --confirm "
	for _, name := range []string{"demo", "external:demo"} {
		sample.Put(t, w.store, w.key, snapshot.Meta{Name: threeOClock, Namespace: standalone.Namespace, Cluster: "external:demo"})
		w.says(1, remove+"main", "main")
		w.says(0, remove+name, "Deleted "+threeOClock)
	}
}

func TestDeleteKeepsWhatARestoreNeeds(t *testing.T) {
	w := newReadWorld(t, nil)
	check(t, os.WriteFile("a.db", sample.Of(t, "/a"), 0o600))
	w.storesFile(twoOClock, "a.db", 2)
	w.storesFile(threeOClock, "a.db", snapshot.RevisionBump+3)
	const earlier = "delete hourly -n factory --history --force --plan --snapshot " + twoOClock
	w.says(0, earlier, "Delete 1 snapshot and 0 segments")

	base, err := changes.Archive{Store: w.store, Key: w.key}.Describe(t.Context(), twoOClock)
	check(t, err)
	recorded.InParts(t, w.store, w.key, base, "/last")
	w.says(1, earlier, "is not merged yet")

	op := &v1alpha1.TalosOperation{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "rewind"}}
	op.Spec.ClusterRef.Name = "mill"
	check(t, w.api.Create(t.Context(), op))
	w.says(1, earlier, "TalosOperation rewind may need")
}
