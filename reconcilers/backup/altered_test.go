package backup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

func (w *world) key() *snapshot.Key {
	w.t.Helper()
	bundle, err := bundleYAML()
	if err != nil {
		w.t.Fatal(err)
	}
	key, err := snapshot.DeriveKey(bundle)
	if err != nil {
		w.t.Fatal(err)
	}
	return key
}

// signed is what the controller would write beside a snapshot.
func (w *world) signed(name string) string {
	w.t.Helper()
	data, err := snapshot.Meta{Name: name, Namespace: "default", Cluster: "quay", Size: 5, PlainSize: 1, Sum: "s", PlainSum: "s"}.Sign(w.key())
	if err != nil {
		w.t.Fatal(err)
	}
	return string(data)
}

// described is what is written beside a snapshot.
func (w *world) described(name string) string {
	w.t.Helper()
	data, _, err := store.ReadSmall(w.t.Context(), w.disk, metaOf(name))
	if err != nil {
		w.t.Fatal(err)
	}
	return string(data)
}

// unsign has a snapshot be as older versions left it.
func (w *world) unsign(name string) {
	w.t.Helper()
	m, err := snapshot.DecodeMeta([]byte(w.described(name)))
	if err != nil {
		w.t.Fatal(err)
	}
	m.Signature = ""
	data, err := m.Encode()
	if err != nil {
		w.t.Fatal(err)
	}
	w.put(metaOf(name), string(data))
}

// copyAs passes a snapshot off as another one.
func (w *world) copyAs(from, to string) {
	w.t.Helper()
	r, _, err := w.disk.Get(w.t.Context(), from)
	if err != nil {
		w.t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	if _, err := w.disk.Put(w.t.Context(), to, r); err != nil {
		w.t.Fatal(err)
	}
	w.put(metaOf(to), strings.ReplaceAll(w.described(from), from, to))
}

// An old snapshot is not taken for a new one, whoever writes to the store: it is told, left
// alone, and counts for nothing.
func TestOldSnapshotPassedOffAsANewOne(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 1 })
	w.to(12, 0)
	w.reconcile()
	w.took()
	const forged = "etcd-20300102T123000Z.snapshot.age"
	w.copyAs(noon, forged)
	w.to(12, 40)
	w.reconcile()
	w.lists(noon)
	const text = "The store contains untrusted snapshots, which Quorate does not list, count or delete: " + forged + " (" + forged +
		": the snapshot's origin cannot be verified: its signature is invalid). " +
		"(1) If you have replaced the secrets bundle, put the earlier secrets bundle back. " +
		"(2) If you need a snapshot that you trust, restore it by name with --allow-unsigned. " +
		"(3) Otherwise, check who has write access to the store and delete them."
	w.is(v1alpha1.ConditionSnapshotsUnproved, metav1.ConditionTrue, v1alpha1.ReasonChangedInStore, text)
	statusscreen.Check(t, statusscreen.OfTalos(w.backup()), "kubectl describe talosetcdbackup/nightly", "3. Otherwise, check who has")
	if got := w.took(); !slices.Equal(got, []string{"Warning SnapshotsUnproved: " + text}) {
		t.Errorf("told %q", got)
	}
	w.to(13, 0)
	w.reconcile()
	w.lists(one)
	w.stores(forged, metaOf(forged), one, metaOf(one))
	w.unstore(forged)
	w.unstore(metaOf(forged))
	w.to(13, 10)
	w.reconcile()
	if c := meta.FindStatusCondition(w.backup().Status.Conditions, v1alpha1.ConditionSnapshotsUnproved); c != nil {
		t.Errorf("it is told still: %+v", c)
	}
}

// What an older version took is listed at once, and stays; once a snapshot is signed, none
// without a signature is added or changed.
func TestSnapshotsOfAnOlderVersion(t *testing.T) {
	w := newWorld(t)
	w.to(12, 0)
	w.reconcile()
	w.to(13, 0)
	w.reconcile()
	w.unsign(noon)
	w.unsign(one)
	b := w.backup()
	b.Status.SignedSince = nil
	for i := range b.Status.Snapshots {
		b.Status.Snapshots[i].Signed = false
	}
	if err := w.api.Status().Update(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	w.restart()
	w.to(13, 30)
	w.reconcile()
	w.lists(one, noon)
	if w.backup().Status.SignedSince != nil {
		t.Error("nothing is signed")
	}
	w.to(14, 0)
	w.reconcile()
	const two = "etcd-20300102T140000Z.snapshot.age"
	w.lists(two, one, noon)
	if b := w.backup(); b.Status.SignedSince == nil || !b.Status.Snapshots[0].Signed || b.Status.Snapshots[1].MetadataSum != snapshot.SumOf([]byte(w.described(one))) {
		t.Errorf("the status remembers %+v", b.Status)
	}
	const added = "etcd-20300102T123000Z.snapshot.age"
	w.copyAs(noon, added)
	w.put(metaOf(one), strings.Replace(w.described(one), `"keys": 12`, `"keys": 13`, 1))
	w.unsign(two)
	w.restart()
	w.to(14, 30)
	w.reconcile()
	w.lists("etcd-20300102T143000Z.snapshot.age", noon)
	c := meta.FindStatusCondition(w.backup().Status.Conditions, v1alpha1.ConditionSnapshotsUnproved)
	if c == nil || !strings.Contains(c.Message, two+", "+one+", "+added+" (") {
		t.Errorf("got %+v", c)
	}
}

// Snapshots that somebody else removed are told for a day. Those that the retention removes
// are not, also if the process died before it could say so.
func TestSnapshotsVanish(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 2 })
	for hour := 12; hour < 15; hour++ {
		w.to(hour, 0)
		w.reconcile()
	}
	const two = "etcd-20300102T140000Z.snapshot.age"
	w.lists(two, one)
	b := w.backup()
	b.Status.Snapshots = append(b.Status.Snapshots, v1alpha1.Snapshot{Name: noon})
	if err := w.api.Status().Update(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	w.took()
	w.to(14, 10)
	w.reconcile()
	w.is(v1alpha1.ConditionSnapshotsVanished, "", "", "")
	w.unstore(two)
	w.unstore(metaOf(two))
	w.to(14, 20)
	w.reconcile()
	const text = "The store has lost snapshots that Quorate did not delete: " + two + ". The latest remaining snapshot is " + one +
		". Check the bucket's lifecycle rules and who has write access."
	w.is(v1alpha1.ConditionSnapshotsVanished, metav1.ConditionTrue, v1alpha1.ReasonRemovedFromStore, text)
	told := w.took()
	if !slices.Contains(told, "Warning SnapshotsVanished: "+text) {
		t.Errorf("told %q", told)
	}
	w.to(14, 30)
	w.reconcile()
	w.is(v1alpha1.ConditionSnapshotsVanished, metav1.ConditionTrue, v1alpha1.ReasonRemovedFromStore, text)
	w.clock.SetTime(w.clock.Now().Add(24 * time.Hour))
	w.reconcile()
	if c := meta.FindStatusCondition(w.backup().Status.Conditions, v1alpha1.ConditionSnapshotsVanished); c != nil {
		t.Errorf("after a day: %+v", c)
	}
}

// What a name says is all that a message repeats of somebody else's text.
func TestUnprovedTextIsShort(t *testing.T) {
	var all []backup.Untrusted
	for n := range 1000 {
		all = append(all, backup.Untrusted{Name: snapshot.SnapshotName(start.Add(time.Duration(n) * time.Hour)), Why: snapshot.ErrSignature})
	}
	text := newWorld(t).report(backup.Catalog{Untrusted: all}).Condition(v1alpha1.ConditionSnapshotsUnproved).Message
	if !strings.Contains(text, " and 995 more (") || len(text) > 700 {
		t.Errorf("got %s", text)
	}
}
