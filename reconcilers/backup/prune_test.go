package backup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
)

// full has three snapshots in the store, of which one is kept, and asks for another.
func full(t *testing.T) *world {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 3 })
	for hour := 12; hour < 15; hour++ {
		w.to(hour, 0)
		w.reconcile()
	}
	b := w.backup()
	b.Annotations = map[string]string{v1alpha1.AnnotationBackupRequested: "now"}
	b.Spec.Retention = 1
	if err := w.api.Update(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	w.took()
	w.to(14, 1)
	return w
}

// stays has the controller look for ten minutes, and checks that no snapshot is taken.
func (w *world) stays() {
	w.t.Helper()
	for n := range 10 {
		w.to(14, 2+n)
		_, _ = w.try()
	}
	if want := []string{"etcd-20300102T140100Z.snapshot.age", "etcd-20300102T140000Z.snapshot.age", one, noon}; !slices.Equal(w.listed(), want) {
		w.t.Errorf("listed are %q, want %q", w.listed(), want)
	}
}

// What cannot be removed is told, tried again with growing pauses, and has no snapshot
// taken again.
//
// covers: C-10
func TestWhatCannotBeRemoved(t *testing.T) {
	for _, c := range []struct {
		name         string
		err          error
		reason, want string
	}{
		{"refused", fmt.Errorf("%w: AccessDenied", store.ErrDenied), v1alpha1.ReasonStoreUnusable,
			"Cannot delete old snapshots from bucket backups at https://s3.example.com: access denied: AccessDenied. " +
				"(1) Check the credentials (spec.objectStore.credentialsRef) and their permissions. Quorate retries automatically. " +
				"(2) If the bucket is meant to refuse deletions, give it a lifecycle rule, and set spec.lifecycleExpirationDays to the rule's age."},
		{"locked", errors.New("locked"), v1alpha1.ReasonStoreUnusable,
			"Snapshots are taken, but old ones cannot be deleted: locked. Quorate retries automatically."},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := full(t)
			w.broken.Store("delete", c.err)
			if again := w.reconcile().RequeueAfter; again != time.Minute {
				t.Errorf("again after %v", again)
			}
			if got := w.backup().Status.ObservedBackupRequest; got != "now" {
				t.Errorf("echoed is %q", got)
			}
			w.calls = nil
			w.stays()
			// After 1, 2 and 4 minutes.
			if tries := slices.DeleteFunc(slices.Clone(w.calls), func(s string) bool { return s != "delete" }); len(tries) != 3*3 {
				t.Errorf("%d were tried to remove, want %d", len(tries), 3*3)
			}
			if all := w.backup().Status.Conditions; len(all) != 2 || !meta.IsStatusConditionTrue(all, "Ready") {
				t.Errorf("the backup looks broken: %+v", all)
			}
			w.is("RetentionFailed", metav1.ConditionTrue, c.reason, c.want)
			if got := w.took(); len(got) != 1 || !strings.HasSuffix(got[0], c.want) {
				t.Errorf("events: %q", got)
			}
			w.to(15, 0)
			w.reconcile()
			if got := w.listed(); len(got) != 5 || got[0] != "etcd-20300102T150000Z.snapshot.age" {
				t.Errorf("by the schedule: %q", got)
			}
			w.broken.Clear()
			w.to(15, 30)
			w.reconcile()
			w.lists("etcd-20300102T150000Z.snapshot.age")
			w.is("RetentionFailed", "", "", "")
		})
	}
}

// A credential that may not list uploads has its snapshots taken and removed all the same.
func TestWhatCannotBeSwept(t *testing.T) {
	w := full(t)
	w.broken.Store("sweep", fmt.Errorf("sweep: %w: AccessDenied", store.ErrDenied))
	w.reconcile()
	w.lists("etcd-20300102T140100Z.snapshot.age")
	if got := w.backup().Status.ObservedBackupRequest; got != "now" {
		t.Errorf("echoed is %q", got)
	}
	w.is("Stalled", "", "", "")
}

// A snapshot that is stored is said to be so at once, whatever fails afterwards, and one
// that could not be said has none taken again.
func TestTakenIsSaidAtOnce(t *testing.T) {
	for _, what := range []string{"list", "patch status"} {
		t.Run(what, func(t *testing.T) {
			w := full(t)
			w.stored = func(name string) {
				if name == metaOf("etcd-20300102T140100Z.snapshot.age") {
					w.broken.Store(what, errors.New("broken"))
				}
			}
			_, _ = w.try()
			if w.errorOf(what) == nil {
				t.Fatal("no snapshot was taken")
			}
			for n := range 10 {
				w.clock.SetTime(w.clock.Now().Add(time.Duration(n+1) * time.Second))
				_, _ = w.try()
			}
			w.broken.Clear()
			w.stored = nil
			w.reconcile()
			w.lists("etcd-20300102T140100Z.snapshot.age")
			if got := w.backup().Status.ObservedBackupRequest; got != "now" {
				t.Errorf("echoed is %q", got)
			}
		})
	}
}

func TestTalosRestoreThatRevertsKeepLeavesAWeek(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention, b.Spec.Keep = 1, &v1alpha1.KeepPolicy{Daily: 30} })
	pass := func(d time.Duration) {
		w.clock.SetTime(w.clock.Now().Add(d))
		w.reconcile()
	}
	for range 3 {
		pass(day)
	}
	oldest := w.listed()[2]
	pass(time.Minute)
	b := w.backup()
	_, err := w.r.Undo(t.Context(), b, "restore")
	must(t, err)
	b = w.backup()
	b.Spec.Keep = &v1alpha1.KeepPolicy{}
	must(t, w.api.Update(t.Context(), b))
	if pass(6 * day); !slices.Contains(w.listed(), oldest) {
		t.Errorf("within a week, only %v are left", w.listed())
	}
	if pass(day); len(w.listed()) != 1 {
		t.Errorf("after a week, %v are left", w.listed())
	}
}
