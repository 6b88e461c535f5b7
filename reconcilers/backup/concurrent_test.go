package backup

import (
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

// The copy has the original's secrets bundle and cluster ID, so only its revisions differ.
func TestRestoredCopyOfATalosClusterSharesThePrefix(t *testing.T) {
	keepOne := func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 1 }
	original, drill := newWorld(t, keepOne), newWorld(t, keepOne)
	drill.disk, drill.revision = original.disk, snapshot.RevisionBump+100
	original.to(12, 0)
	original.reconcile()
	drill.to(13, 0)
	drill.reconcile()
	drill.lists(one, noon)

	const own, copied = "etcd-20300102T130500Z.snapshot.age", "etcd-20300102T140000Z.snapshot.age"
	original.to(13, 5)
	original.reconcile()
	original.lists(own, noon) // The oldest snapshot shows that the two clusters overlap.
	if others := original.backup().Status.OtherSnapshots; len(others) != 1 || others[0].Name != one || !others[0].Concurrent {
		t.Errorf("the other snapshots are %+v", others)
	}
	drill.to(14, 0)
	drill.reconcile()
	drill.lists(copied, one)
	original.stores(noon, metaOf(noon), one, metaOf(one), own, metaOf(own), copied, metaOf(copied))

	original.after(time.Hour)
	original.is(v1alpha1.ConditionSnapshotsVanished, "", "", "")
	if !meta.IsStatusConditionTrue(original.backup().Status.Conditions, v1alpha1.ConditionConcurrentHistory) {
		t.Error("the copy is not reported")
	}
	original.after(30 * day)
	original.is(v1alpha1.ConditionConcurrentHistory, "", "", "")
	if !slices.Contains(original.files(), copied) {
		t.Error("the copy's last snapshot was pruned")
	}
}

func TestExternalHistoryContinuesBesideACopyAfterARestart(t *testing.T) {
	s := newExternalShelf(t)
	own := s.keepOf("current", 2*time.Hour, 1)
	s.expectListed(own)
	s.keepOf("copy", time.Hour, 1)
	s.r.backups.end(externalKind, nightly)
	if status := s.expectListed(own); len(status.EarlierEtcds) > 0 || len(status.OtherSnapshots) != 1 {
		t.Errorf("the status is %+v", status)
	}
}

func (w *world) restoreTalos() {
	cluster := w.cluster()
	cluster.Status.RestoreEpoch = w.clock.Now().Add(time.Second).UnixMilli()
	must(w.t, w.api.Update(w.t.Context(), cluster))
	w.revision += snapshot.RevisionBump
}

func (w *world) wantConcurrent(want ...string) {
	w.t.Helper()
	others := w.backup().Status.OtherSnapshots
	if !slices.EqualFunc(others, want, func(s v1alpha1.Snapshot, name string) bool { return s.Concurrent && s.Name == name }) {
		w.t.Errorf("the other snapshots are %+v, want the concurrent ones %v", others, want)
	}
}

func TestOriginalKnowsItselfWithoutAStatusAndAfterARestore(t *testing.T) {
	original, drill := newWorld(t), newWorld(t)
	drill.disk, drill.revision = original.disk, 5*snapshot.RevisionBump
	original.after(30 * time.Minute)
	drill.after(90 * time.Minute)
	original.after(65 * time.Minute)
	drill.after(time.Hour)
	const two = "etcd-20300102T140000Z.snapshot.age"
	original.loseStatus()
	original.after(time.Hour)
	original.wantConcurrent(two, one)
	original.restoreTalos()
	original.after(time.Hour)
	original.wantConcurrent(two, one)
}

func TestOwnLaterDataIsNotConcurrent(t *testing.T) {
	for name, setBack := range map[string]func(*world, v1alpha1.TalosEtcdBackupStatus){
		"the status is reverted, and no member responds": func(w *world, old v1alpha1.TalosEtcdBackupStatus) {
			b := w.backup()
			b.Status = old
			w.broken.Store("inspect", snapshot.ErrWorker)
			must(w.t, w.api.Status().Update(w.t.Context(), b))
			w.restart()
		},
		"the cluster starts empty": func(w *world, _ v1alpha1.TalosEtcdBackupStatus) { w.revision = 2 },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.revision = 1
			w.after(30 * time.Minute)
			w.revision = 100
			w.after(time.Hour)
			old := w.backup().Status
			w.revision += snapshot.RevisionBump
			w.after(time.Hour)
			setBack(w, old)
			w.after(time.Hour)
			w.wantConcurrent()
		})
	}
}

func TestDataBeforeARestoreWithoutASafetySnapshotStaysForAWeek(t *testing.T) {
	w := newWorld(t)
	w.after(30 * time.Minute)
	w.after(time.Hour)
	w.broken.Store("inspect", snapshot.ErrWorker)
	for range 8 {
		w.after(time.Hour)
	}
	b := w.backup()
	b.Spec.Retention = 1
	must(t, w.api.Update(t.Context(), b))
	w.restoreTalos()
	w.after(time.Minute)
	w.after(time.Second)
	w.lists(one, noon)
	w.broken.Clear()
	w.after(time.Minute) // The earlier failures do not delay the snapshot.
	w.lists(snapshot.SnapshotName(w.clock.Now()), one, noon)
	for days := 1; days <= 7; days++ {
		w.after(day)
		if isKept := slices.Contains(w.listed(), one); isKept != (days < 7) {
			t.Errorf("after %d days, %v are left", days, w.listed())
		}
	}
}

func TestLastSnapshotBeforeAnEmptyStartStaysForFourWeeks(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 1 })
	w.after(30 * time.Minute)
	w.revision = 2
	w.after(time.Hour)
	w.revision = 5000 // The new cluster has outgrown its predecessor.
	for weeks := 1; weeks <= 5; weeks++ {
		w.after(7*day - time.Hour)
		if isKept := slices.Contains(w.files(), noon); isKept != (weeks < 5) {
			t.Fatalf("after %d weeks, %v are left", weeks, w.listed())
		}
	}
}
