package backup

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

func TestStatusNamesAnEarlierEtcd(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates weeks of recording")
	}
	for clusterID, isAdopted := range map[uint64]bool{0xe7: true, 0xe8: false} {
		beforeRestore(t, everyMinute, func(w *safetyWorld) {
			w.setContinuous(nil)
			before, base := w.files(), w.get().Status.Snapshots[0].Name
			must(w.t, w.api.Delete(w.t.Context(), w.etcd))
			w.etcd.UID, w.etcd.ResourceVersion, w.etcd.Status.ClusterID = "e-2", "", etcd.FormatID(clusterID)
			must(w.t, w.api.Create(w.t.Context(), w.etcd))
			w.blind = true // The snapshots get the cluster ID of the Etcd's status.
			for range 3 {
				w.write(8 * 24 * time.Hour)
				w.run()
			}
			status := w.get().Status
			if lost := slices.DeleteFunc(before, func(name string) bool { return slices.Contains(w.files(), name) }); len(lost) > 0 || w.warned("") {
				t.Errorf("lost %v, or there was a warning", lost)
			}
			if s := status.Snapshots; len(s) != 2 || s[0].OfEarlierEtcd || !s[1].OfEarlierEtcd {
				t.Errorf("adopted: %t, snapshots: %+v", isAdopted, s)
			}
			command := "quorate restore etcd orders -n default --backup nightly --snapshot " + base + " --latest --plan"
			isListed := slices.ContainsFunc(status.EarlierEtcds, func(e v1alpha1.EarlierEtcd) bool { return e.Revision == 101 && e.RestoreCommand == command })
			isInReady := strings.Contains(meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady).Message, command)
			if isListed == isAdopted || isInReady == isAdopted {
				t.Errorf("adopted: %t, status: %+v", isAdopted, status)
			}
		})
	}
}

func TestListedIdlePeriodOutlastsAKilledManager(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.write(4 * time.Minute)
		listed := w.backup().Status.Continuous.Ranges[0].To
		before := w.files()
		w.r.backups.end(talosKind, nightly)
		for _, name := range w.files() {
			if !slices.Contains(before, name) { // A killed manager uploads nothing at its end.
				w.unstore(name)
			}
		}
		w.head.Store(1_000_000)
		w.write(5 * time.Minute)
		w.reconcile()
		if ranges := w.backup().Status.Continuous.Ranges; ranges[len(ranges)-1].To.Before(&listed) {
			t.Errorf("%v was listed, and now %v is", listed, ranges)
		}
	})
}

func TestRecreatedBackupFindsTheRecordedChanges(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.hours(3)
		b := w.backup()
		must(t, w.api.Delete(t.Context(), b))
		b.UID, b.ResourceVersion, b.Status = "b-3", "", v1alpha1.TalosEtcdBackupStatus{}
		b.Spec.Continuous, b.Spec.Retention = nil, 2
		must(t, w.api.Create(t.Context(), b))
		w.reconcile()
		if w.backup().Status.Continuous == nil {
			t.Error("no range is listed")
		}
		w.hours(3)
		if left := w.named("changes-"); len(left) > 0 {
			t.Errorf("%d segments have outlasted their snapshots", len(left))
		}
	})
}

func TestNewStoreThatFailsAtFirstHasLostNothing(t *testing.T) {
	w := newWorld(t)
	w.to(12, 0)
	w.reconcile()
	b := w.backup()
	b.Generation++
	b.Spec.ObjectStore.Bucket = "other"
	must(t, w.api.Update(t.Context(), b))
	for _, name := range w.files() {
		w.unstore(name)
	}
	w.broken.Store("list", store.ErrDenied)
	w.reconcile()
	w.broken.Delete("list")
	w.to(12, 1)
	w.reconcile()
	if c := meta.FindStatusCondition(w.backup().Status.Conditions, v1alpha1.ConditionSnapshotsVanished); c != nil {
		t.Error(c.Message)
	}
}

// A first part can be the only base of a range, so users must be able to name it.
func TestFirstPartIsListedWhileItIsKept(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates a week")
	}
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin(nightly.Name)
		w.setContinuous(everyMinute)
		w.stopWrites()
		w.saveSecondPart()
		w.end()
		w.lists("103* 100")
		if name := w.firstPart(); !slices.Contains(w.files(), name) {
			w.t.Errorf("%s is listed, and the store has %v", name, w.files())
		}
		w.setContinuous(nil)
		for range 3 {
			w.write(8 * 24 * time.Hour)
			w.run()
		}
		if others := w.get().Status.OtherSnapshots; len(others) > 0 || w.warned("") {
			w.t.Errorf("after its changes have expired, %+v is listed, or there was a warning", others)
		}
	})
}

type watchedDeletions struct {
	store.Store
	before func()
}

func (s watchedDeletions) Delete(ctx context.Context, name string) error {
	s.before()
	return s.Store.Delete(ctx, name)
}

func TestPruningNoticesARestoreThatBeginsMeanwhile(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		oldest := w.listed()[0]
		op := &v1alpha1.TalosOperation{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "rewind"}}
		op.Spec.ClusterRef.Name, op.Spec.EtcdRestore = "quay", &v1alpha1.EtcdRestoreSpec{Snapshot: oldest}
		w.disk = watchedDeletions{w.disk, sync.OnceFunc(func() { must(t, w.api.Create(t.Context(), op)) })}
		w.hours(3)
		if op.ResourceVersion == "" || !slices.Contains(w.files(), oldest) {
			t.Errorf("no segment has expired, or %s is gone: %v", oldest, w.named("etcd-"))
		}
	})
}

func TestNewRecorderIsNotLateAtOnce(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.mark()
		w.reconcile()
		w.noQuorum.Store(true)
		w.unstore(snapshot.MarkerName)
		for _, want := range []string{"Starting SnapshotProved", "Starting SnapshotProved", "WatchFailed NotRecording"} {
			w.reconcile()
			w.has("100-100 00:00 " + want)
			<-time.After(3 * time.Minute)
		}
		w.r.backups.end(talosKind, nightly) // A new manager does not hide the failure.
		w.reconcile()
		w.has("100-100 00:00 WatchFailed NotRecording")
	})
}

func TestRecordingOfASafetySnapshotIsNotListed(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.saveBothParts()
		w.write(time.Minute)
		w.run()
		if status := w.get().Status.Continuous; status != nil && len(status.Ranges) > 0 {
			t.Errorf("the merge will delete %v", status.Ranges)
		}
	})
}

func TestSnapshotWaitsForAnEtcdThatWakesUp(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		running := w.etcd.Status
		w.etcd.Status.Replicas = 0
		w.etcd.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonHibernated}}
		must(w.t, w.api.Update(w.t.Context(), w.etcd))
		w.run()
		w.write(24 * time.Hour)
		w.etcd.Status = running
		must(w.t, w.api.Update(w.t.Context(), w.etcd))
		w.broken.Store("standing ", errors.New("no such host"))
		for _, want := range []bool{false, true} {
			w.run()
			if got := w.warned(v1alpha1.EventBackupFailed); got != want {
				t.Errorf("warned: %t, want %t", got, want)
			}
			w.write(engine.ClusterStart)
		}
	})
}
