package backup

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

func TestBrokenPromiseIsNoticedWithinFiveMinutes(t *testing.T) {
	for name, harm := range map[string]func(w *safetyWorld, base string){
		"a lifecycle rule deletes the data": func(w *safetyWorld, base string) { w.unstore(base) },
		"the metadata is deleted":           func(w *safetyWorld, base string) { w.unstore(snapshot.MetaName(base)) },
		"the identity is replaced": func(w *safetyWorld, _ string) {
			identity, err := age.GenerateX25519Identity()
			secret := &corev1.Secret{}
			must(w.t, err)
			must(w.t, w.api.Get(w.t.Context(), client.ObjectKey{Namespace: "default", Name: "identity"}, secret))
			secret.Data[v1alpha1.KeyIdentity] = []byte(identity.String())
			must(w.t, w.api.Update(w.t.Context(), secret))
		},
	} {
		t.Run(name, func(t *testing.T) {
			beforeRestore(t, &v1alpha1.ContinuousBackup{}, func(w *safetyWorld) {
				w.run()
				synctest.Wait()
				queue := &countingQueue{}
				w.r.backups.queues = map[string]workqueue.TypedRateLimitingInterface[reconcile.Request]{etcdKind: queue}
				w.calls = nil
				if w.write(5 * time.Minute); queue.immediate.Load() > 0 || slices.Contains(w.calls, "list") {
					w.t.Fatalf("a sound store caused %d reconciles, and the calls %q", queue.immediate.Load(), w.calls)
				}
				harm(w, w.get().Status.Snapshots[0].Name)
				if w.write(5 * time.Minute); queue.immediate.Load() == 0 {
					w.t.Fatal("no reconcile was requested")
				}
				w.run()
				all := w.get().Status.Conditions
				if !meta.IsStatusConditionTrue(all, v1alpha1.ConditionSnapshotsVanished) &&
					!meta.IsStatusConditionTrue(all, v1alpha1.ConditionSnapshotsUnproved) {
					w.t.Errorf("the conditions are %+v", all)
				}
			})
		})
	}
}
