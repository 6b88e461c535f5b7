package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

func TestSecondPartNeedsNoSnapshotListingOrPause(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin(nightly.Name)
		w.lists("100")
		w.stopWrites()
		must(t, w.r.turns.TryAcquire(clusterKey(etcdKind, w.etcd.Namespace, w.etcd.Name), 1, onePerCluster)) // Another backup is at work.
		began := time.Now()
		w.calls = nil
		w.saveSecondPart()
		if time.Since(began) > 0 || slices.ContainsFunc(w.calls, func(c string) bool { return strings.HasPrefix(c, "list") || strings.HasPrefix(c, "stream") }) {
			t.Errorf("it took %s, with the calls %v", time.Since(began), w.calls)
		}
		if w.lists("103** 100"); !guard.Answered(w.etcd.Status.SnapshotRequest, w.get().Status.Snapshots, time.Now()) {
			t.Error("the request is not answered")
		}
	})
}

func TestPartsAreKeptUntilTheMerge(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.saveBothParts()
		parts := w.files()[2:]
		w.setRequest(nil)
		w.write(24 * time.Hour) // The operation has not ended, and the schedule takes a snapshot.
		w.run()
		w.run()
		w.lists("104 103**")
		parts = slices.DeleteFunc(parts, func(name string) bool { return slices.Contains(w.files(), name) || strings.Contains(name, "T000000Z") })
		if len(parts) > 0 {
			t.Errorf("deleted %v", parts)
		}
		w.end()
		w.lists("104 103*")
		w.hasOnly(2)
	})
}

func TestFirstPartPushesOutNoSnapshot(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.saveBothParts()
		w.end()
		w.lists("103* 100")
		w.hasOnly(2)
	})
}

func TestPartsOutlastAChangeOfTheRecording(t *testing.T) {
	for name, row := range map[string]struct {
		continuous *v1alpha1.ContinuousBackup
		between    func(*safetyWorld)
		snapshots  int
	}{
		"it stays on":      {everyMinute, func(*safetyWorld) {}, 2},
		"it is turned on":  {nil, func(w *safetyWorld) { w.setContinuous(everyMinute) }, 3}, // Its changes are replayed on the first part.
		"it is turned off": {everyMinute, func(w *safetyWorld) { w.setContinuous(nil) }, 2},
		"a new manager":    {nil, func(w *safetyWorld) { w.newManager(); w.write(time.Minute); w.run() }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			beforeRestore(t, row.continuous, func(w *safetyWorld) {
				w.begin(nightly.Name)
				w.asked = nil
				row.between(w)
				w.stopWrites()
				w.saveSecondPart()
				if w.lists(fmt.Sprint(w.revision, "** 100")); w.watches.Load() != 1 || len(w.asked) > 0 {
					t.Errorf("%d watches, and %d more snapshots", w.watches.Load(), len(w.asked))
				}
				w.end()
				if w.lists(fmt.Sprint(w.revision, "* 100")); w.warned("") || len(w.named("etcd-")) != 2*row.snapshots {
					t.Errorf("a warning, or the objects %v", w.files())
				}
			})
		})
	}
}

func TestPartsOutlastADeathAtEveryCall(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for call, died := 1, true; died; call++ {
		beforeRestore(t, nil, func(w *safetyWorld) {
			w.begin(nightly.Name)
			w.stopWrites()
			w.calls, w.killAt, w.killAfter, died = nil, call, true, false
			survive := func(do func()) {
				if do(); w.dead {
					died = true
					w.newManager()
					w.run()
					do()
				}
			}
			request := reconcile.Request{NamespacedName: nightly}
			survive(func() { _, _ = w.r.saveSecondPart(w.t.Context(), request) })
			w.lists("103** 100")
			w.setRequest(nil)
			must(w.t, w.api.Delete(w.t.Context(), w.op))
			survive(func() { _, _ = w.r.reconcile(w.t.Context(), request, &v1alpha1.EtcdBackup{}) })
			if w.lists("103* 100"); len(w.named("changes-")) > 0 || len(w.named("etcd-")) > 5 { // An object without metadata is deleted after a day.
				t.Errorf("a death at call %d left %v", call, w.files())
			}
		})
	}
}

func TestPartsFail(t *testing.T) {
	for want, cause := range map[string]func(*safetyWorld){
		"Cannot save the changes: the changes since the first part cannot be used: users or roles have changed": func(w *safetyWorld) {
			w.users.Add(1)
			w.begin(nightly.Name)
		},
		"Cannot save the last changes: the changes since the first part cannot be used: users or roles have changed": func(w *safetyWorld) {
			w.begin(nightly.Name)
			w.users.Add(1)
			w.stopWrites()
			w.saveSecondPart()
		},
		"the recording has a gap": func(w *safetyWorld) {
			w.begin(nightly.Name)
			w.r.backups.find(etcdKind, nightly).engine.SecondPart().Recorder.Break(etcd.ErrCompacted)
			w.stopWrites()
			w.saveSecondPart()
		},
		"no memory for another recording": func(w *safetyWorld) {
			was := budgets[etcdKind]
			defer func() { budgets[etcdKind] = was }()
			budgets[etcdKind] = &recorder.Budget{}
			w.begin(nightly.Name)
		},
	} {
		beforeRestore(t, nil, func(w *safetyWorld) {
			cause(w)
			if got := guard.SafetyProgress(w.etcd.Status.SnapshotRequest, w.get()).Failure; !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
			w.setRequest(&v1alpha1.SnapshotRequest{Since: metav1.Now().Rfc3339Copy(), UndoOf: w.op.Name})
			w.write(2 * time.Second)
			w.run()
			w.end()
			w.lists(fmt.Sprint(w.revision, "* 100"))
			w.hasOnly(2)
		})
	}
}

func TestPartsOfACanceledRestoreExpire(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin(nightly.Name)
		w.end()
		w.lists("100")
		w.firstPart()
		w.write(24 * time.Hour)
		w.run()
		w.lists("103")
		w.hasOnly(1)
	})
}

// A paused Etcd keeps the request of a restore that has ended.
func TestRequestOfAnEndedRestoreHoldsUpNothing(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin(nightly.Name)
		w.op.Status.Phase = v1alpha1.PhasePaused
		must(w.t, w.api.Update(w.t.Context(), w.op))
		w.write(24 * time.Hour)
		w.run()
		w.lists("103")
		w.hasOnly(1)
	})
}

func TestOtherBackupsIgnoreARequestInParts(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin("weekly")
		w.hasOnly(1)
	})
}

// The other backup lists the store before the record is written, and could delete the parts afterwards.
func TestBackupWithTheSamePrefixKeepsThePartsBeforeTheirRecord(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.begin(nightly.Name)
		w.write(2 * time.Second)
		other := &v1alpha1.EtcdBackup{Spec: w.get().Spec, ObjectMeta: metav1.ObjectMeta{
			Namespace: "default", Name: "weekly", UID: "b-3", CreationTimestamp: metav1.Now(), Annotations: map[string]string{v1alpha1.AnnotationBackupRequested: "2"},
		}}
		must(w.t, w.api.Create(w.t.Context(), other))
		_, err := w.r.reconcile(w.t.Context(), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(other)}, &v1alpha1.EtcdBackup{})
		must(w.t, err)
		if base := w.get().Status.Safety.Base; len(w.named(base)) != 1 {
			w.t.Fatalf("%s is not among %v", base, w.files())
		}
		w.stopWrites()
		w.saveSecondPart()
		w.end()
		w.lists("104* 103 100") // The oldest is from before there was a pair, and may be of either.
	})
}
