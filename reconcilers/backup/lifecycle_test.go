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
)

// count returns how many calls have one of these names.
func (w *world) count(names ...string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(w.calls), func(call string) bool { return !slices.Contains(names, call) }))
}

func (w *safetyWorld) expireAfter(days int32) {
	b := w.get()
	b.Spec.LifecycleExpirationDays = days
	must(w.t, w.api.Update(w.t.Context(), b))
}

// warns checks that a condition has some words, or that it is absent if they are empty.
func (w *safetyWorld) warns(kind, words string) {
	w.t.Helper()
	if c := meta.FindStatusCondition(w.get().Status.Conditions, kind); (c == nil) != (words == "") || c != nil && !strings.Contains(c.Message, words) {
		w.t.Errorf("%s is %+v, want %q", kind, c, words)
	}
}

func TestRefusedDeletionsDoNotPreventTheVerification(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	whileRecording(t, func(w *watchedWorld) {
		w.broken.Store("delete", store.ErrDenied)
		w.broken.Store("remove", store.ErrDenied)
		w.hours(3)
		b := w.backup()
		b.Status.Continuous.Verified = nil
		must(t, w.api.Status().Update(t.Context(), b))
		w.hours(1)
		s := w.backup().Status
		if s.Continuous.Verified == nil || !meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionReady) || !meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionRetentionFailed) {
			t.Errorf("verified at %v, with %+v", s.Continuous.Verified, s.Conditions)
		}
	})
}

func TestOnlyAnEarlyExpiryRaisesAnAlarm(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.expireAfter(3)
		for range 3 {
			w.write(day)
			w.run()
		}
		if w.lists("104 103 102 100"); w.count("delete", "remove") > 0 {
			t.Errorf("Quorate has pruned: %v", w.calls)
		}
		all := w.get().Status.Snapshots
		w.unstore(all[3].Name)
		if w.run(); w.warned("") {
			t.Errorf("an alarm after the stated age: %+v", w.get().Status.Conditions)
		}
		w.unstore(all[2].Name)
		w.run()
		w.warns(v1alpha1.ConditionSnapshotsVanished, all[2].Name)
	})
}

func TestOnlyAnEarlyExpiryOfChangesRaisesAnAlarm(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		b := w.backup()
		b.Spec.LifecycleExpirationDays = 1
		must(t, w.api.Update(t.Context(), b))
		w.hours(1)
		w.r.backups.end(talosKind, nightly) // A day of recording is slow to simulate.
		w.write(day - 2*time.Hour)
		w.reconcile()
		w.hours(2)
		w.took()
		segments := w.named("changes-")
		w.unstore(segments[3])
		if w.reconcile(); w.warned("") {
			t.Errorf("an alarm for a hole after the stated age: %+v", w.backup().Status.Conditions)
		}
		for _, name := range segments[:len(segments)-2] {
			w.unstore(name)
		}
		if w.reconcile(); !w.warned(v1alpha1.EventChangesDamaged) {
			t.Errorf("no alarm for the start of the window: %+v", w.backup().Status.Continuous)
		}
	})
}

func TestLastSnapshotIsReportedBeforeItExpires(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates a month four times")
	}
	for name, stop := range map[string]func(*safetyWorld){
		"hibernated": func(w *safetyWorld) {
			w.etcd.Status.Replicas = 0
			w.etcd.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonHibernated}}
			must(w.t, w.api.Update(w.t.Context(), w.etcd))
		},
		"deleted":           func(w *safetyWorld) { w.remove(w.etcd) },
		"snapshots fail":    func(w *safetyWorld) { w.broken.Store("put", store.ErrDenied) },
		"store unreachable": func(w *safetyWorld) { w.broken.Store("list", store.ErrUnreachable) },
	} {
		t.Run(name, func(t *testing.T) {
			beforeRestore(t, nil, func(w *safetyWorld) {
				w.expireAfter(30)
				stop(w)
				w.write(22 * day)
				w.run()
				w.warns(v1alpha1.ConditionSnapshotsExpiring, "")
				w.write(day)
				w.run()
				w.warns(v1alpha1.ConditionSnapshotsExpiring, w.get().Status.Snapshots[0].Name)
				w.broken.Delete("list")
				w.broken.Store("put", store.ErrDenied)
				w.unstore(w.get().Status.Snapshots[0].Name)
				w.write(8 * day)
				w.run()
				w.warns(v1alpha1.ConditionSnapshotsExpiring, "No snapshot is left")
			})
		})
	}
}

func TestPartsThatStayAreMergedOnce(t *testing.T) {
	for days, warning := range map[int32]string{0: "spec.lifecycleExpirationDays", 30: ""} {
		beforeRestore(t, nil, func(w *safetyWorld) {
			w.expireAfter(days)
			w.broken.Store("delete", store.ErrDenied)
			w.broken.Store("remove", store.ErrDenied)
			w.saveBothParts()
			w.end()
			w.lists("103* 100")
			w.warns(v1alpha1.ConditionRetentionFailed, warning)
			before := w.count("get")
			if w.run(); w.count("get") > before+1 { // The record is read.
				t.Errorf("the merged snapshot was downloaded again: %v", w.calls)
			}
			w.write(time.Second)
			w.saveBothParts()
			w.end()
			w.lists("106* 103* 100")
		})
	}
}

func TestMissingLifecycleRuleIsReported(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.expireAfter(2)
		w.aged()
		w.write(8 * day)
		w.run()
		w.warns(v1alpha1.ConditionRetentionFailed, "")
		w.write(2 * day)
		w.run()
		w.warns(v1alpha1.ConditionRetentionFailed, "is still in the store")
	})
}

func TestUnreadableRecordIsReportedUnderALifecycleRule(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.LifecycleExpirationDays = 30 })
	c := w.report(backup.Catalog{RecordsErr: snapshot.ErrNewerMeta})
	if failed := c.Condition(v1alpha1.ConditionRetentionFailed); failed == nil || !strings.Contains(failed.Message, "cannot be merged") {
		t.Errorf("RetentionFailed is %+v", failed)
	}
}
