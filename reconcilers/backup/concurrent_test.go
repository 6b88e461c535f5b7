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
	original.restart()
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
