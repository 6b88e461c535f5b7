package backup

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestTwoBackupsInOnePlaceDoNotPruneEachOther(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 2 })
	w.to(12, 0)
	w.reconcile() // Nothing shows whose snapshot this is.
	weekly := &v1alpha1.TalosEtcdBackup{Spec: w.backup().Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: "default", Name: "weekly", UID: "b-2", CreationTimestamp: metav1.NewTime(start),
	}}
	weekly.Spec.Schedule, weekly.Spec.ObjectStore.Endpoint = "@weekly", "https://alias.example.com"
	must(t, w.api.Create(t.Context(), weekly))
	runWeekly := func() {
		_, err := w.r.Reconcile(t.Context(), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(weekly)})
		must(t, err)
	}
	w.to(12, 30)
	runWeekly()
	for range 5 {
		w.after(time.Hour)
		runWeekly()
	}
	want := []string{
		"etcd-20300102T173000Z.snapshot.age", "etcd-20300102T163000Z.snapshot.age", "etcd-20300102T123000Z.snapshot.age", noon,
	}
	w.lists(want...)
	must(t, w.api.Get(t.Context(), client.ObjectKeyFromObject(weekly), weekly))
	hasVanished := func(c metav1.Condition) bool { return c.Type == v1alpha1.ConditionSnapshotsVanished }
	if slices.ContainsFunc(weekly.Status.Conditions, hasVanished) {
		t.Errorf("the other backup's pruning is reported: %+v", weekly.Status.Conditions)
	}
}
