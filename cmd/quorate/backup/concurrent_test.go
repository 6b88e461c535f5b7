package backup

import (
	"os"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

const drillSnapshot = "etcd-20300102T140100Z.snapshot.age"

// newDrillWorld adds a copy that began a minute after the original, and has uploaded last.
func newDrillWorld(t *testing.T) *backupWorld {
	w := newStoreWorld(t)
	w.storesHistory(drillSnapshot, "external:main", "/drill/1", "/drill/2", "/drill/3", "/drill/4")
	return w
}

// outlastDrill adds a snapshot of the original, long after the copy's last upload.
func (w *backupWorld) outlastDrill() {
	original, err := changes.Archive{Store: w.store, Key: w.key}.Named(w.t.Context(), twoOClock)
	check(w.t, err)
	m := original.Base
	m.Name, m.Time, m.Revision = snapshot.SnapshotName(backupNow), backupNow, 15
	signed, err := m.Sign(w.key)
	check(w.t, err)
	check(w.t, os.WriteFile("bucket/"+snapshot.MetaName(m.Name), signed, 0o600))
	check(w.t, os.WriteFile("bucket/"+m.Name, make([]byte, m.Size), 0o600))
}

func TestDrillIsNeverReadInSilence(t *testing.T) {
	w := newDrillWorld(t)
	const save, during = "save --output-file etcd.db", " --time 2030-01-02T14:03:00Z"
	const original = "--snapshot " + twoOClock + " --revision 14"
	for _, command := range []string{
		save, save + " --latest", save + during, "keys --revision 14", "export" + during, "keys", "keys --latest", "verify", "diff", "history",
	} {
		w.says(1, command+fromStore, "ran at the same time", original, "--snapshot "+drillSnapshot)
	}
	w.says(0, "keys "+original+fromStore, "/registry/namespaces/shop")
	w.says(0, "keys --latest --snapshot "+drillSnapshot+fromStore, "/drill/4")
	w.says(0, "list"+fromStore, "ran at the same time", "(of a concurrent history)")

	w.outlastDrill()
	w.says(0, "keys"+during+fromStore, "ran at the same time", "/registry/namespaces/shop")
	w.says(0, "history --prefix /drill/ --revision 14"+fromStore, "ran at the same time", "No changes found.")
}

func TestListMarksConcurrentAndKeptSnapshots(t *testing.T) {
	w := newBackupWorld(t)
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "hourly"}}
	b.Status.Snapshots = []v1alpha1.Snapshot{{Name: twoOClock, KeptUntil: &metav1.Time{Time: backupNow}}}
	b.Status.OtherSnapshots = []v1alpha1.Snapshot{{Name: drillSnapshot, Concurrent: true, OfEarlierEtcd: true}}
	b.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionConcurrentHistory, Status: metav1.ConditionTrue, Message: "Stop it."}}
	check(t, w.api.Create(t.Context(), b))
	w.says(0, "list -n shop", "- (kept until 2030-01-02T15:30:00Z)", "- (of a concurrent history)  ", "shop/hourly: Stop it.")
}
