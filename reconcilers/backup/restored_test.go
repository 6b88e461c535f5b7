package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// A restore of a control plane brings back a status that lists a snapshot which the window has left since.
func TestRestoredStatusReportsNoVanishedSnapshot(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		b := w.backup()
		was := b.Status.DeepCopy().Snapshots
		b.Spec.Retention = 48
		must(t, w.api.Update(t.Context(), b))
		w.hours(3)
		if len(was) != 1 || slices.Contains(w.files(), was[0].Name) {
			t.Fatalf("%+v was not deleted from %v", was, w.files())
		}
		w.r.backups.end(talosKind, nightly)
		b = w.backup()
		b.Status.Snapshots = was
		must(t, w.api.Status().Update(t.Context(), b))
		w.reconcile()
		w.is(v1alpha1.ConditionSnapshotsVanished, "", "", "")
	})
}

// A second restore on the same node gives the same cluster ID. Its revision has risen by a little less than the bump.
func TestRestoreWithTheSameClusterIDIsNoGap(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		for range 3 {
			w.write(10 * time.Minute)
		}
		w.r.backups.end(talosKind, nightly)
		// The next recorder continues a chain only if the status has its cluster ID.
		cluster := w.cluster()
		cluster.Status.ClusterID = "e7"
		must(t, w.api.Update(t.Context(), cluster))
		w.head.Store(100 + snapshot.RevisionBump)
		w.write(5 * time.Minute)
		w.reconcile()
		w.has("1000000101-1000000101 100-103 00:35 00:00 Recording SnapshotProved")
		if s := w.recorder().State(); s.Gaps != 0 || w.warned(v1alpha1.EventRecordingGap) {
			t.Errorf("a gap was reported: %+v", s)
		}
	})
}

// A manager can stop after it has stored the first changes behind a gap, and before its event has reached the API server.
func TestNextManagerReportsAGapThatIsStillOpen(t *testing.T) {
	for name, c := range map[string]struct {
		skipped                 int64
		hasSnapshot, isReported bool
	}{
		"an open gap":                  {skipped: 5, isReported: true},
		"a snapshot has ended the gap": {skipped: 5, hasSnapshot: true},
		"the revision was set back":    {skipped: -50, isReported: true},
		"a restore":                    {skipped: snapshot.RevisionBump},
	} {
		t.Run(name, func(t *testing.T) {
			whileRecording(t, func(w *watchedWorld) {
				t := w.t
				cluster := w.cluster()
				cluster.Status.ClusterID = "e7"
				must(t, w.api.Update(t.Context(), cluster))
				w.write(5 * time.Minute)
				w.reconcile()

				running := w.recorder()
				must(t, running.Drain(t.Context()))
				w.head.Add(c.skipped)
				running.Break(nil) // Without a cause, this manager reports nothing.
				running.Hold(false)
				w.write(time.Minute)
				w.write(4 * time.Minute) // The new chain has a change, with which the next manager compares etcd.
				if c.hasSnapshot {
					w.reconcile()
				}
				w.r.backups.end(talosKind, nightly)
				if w.warned(v1alpha1.EventRecordingGap) {
					t.Fatal("the first manager has reported the gap")
				}

				w.reconcile()
				if got := w.warned(v1alpha1.EventRecordingGap); got != c.isReported {
					t.Errorf("a gap is reported: %t, want %t", got, c.isReported)
				}
			})
		})
	}
}

func TestTalosRestoreIsFollowedByOneAdditionalSnapshot(t *testing.T) {
	for name, clockAhead := range map[string]time.Duration{"live": 0, "offline, with a clock that is ahead": time.Hour} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 2 })
			w.after(30 * time.Minute)
			w.after(time.Hour)
			w.after(time.Minute)
			cluster := w.cluster()
			cluster.Status.RestoreEpoch = w.clock.Now().Add(clockAhead).UnixMilli()
			must(t, w.api.Update(t.Context(), cluster))
			w.revision += snapshot.RevisionBump
			w.after(time.Minute)
			w.after(time.Minute)
			w.lists("etcd-20300102T130200Z.snapshot.age", one, noon)
		})
	}
}

func TestDefaultAfterAnEtcdsRestoreIsNotTheRejectedData(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.head.Add(snapshot.RevisionBump)
		w.etcd.Status.Lineage = &v1alpha1.Lineage{Revision: w.head.Load()}
		must(w.t, w.api.Update(w.t.Context(), w.etcd))
		for range 2 {
			w.write(time.Minute)
			w.newManager()
			w.run()
			w.lists("1000000102 100")
		}
		if chosen, _ := stored.DefaultSnapshot(w.get().Status.Snapshots); !chosen.Additional {
			w.t.Errorf("the default is %+v", chosen)
		}
	})
}

// A copy that follows a canceled restore leaves the same objects as that restore would have. Only the Etcd's status differs.
func TestOnlyTheResultOfARestorePrunesTheDataBeforeIt(t *testing.T) {
	for name, c := range map[string]struct {
		isResult bool
		want     string
	}{
		"the restored cluster": {true, "1000000103 103*"},
		"a copy":               {false, "1000000103 1000000103 103* 100"}, // Its own oldest snapshot stays too.
	} {
		t.Run(name, func(t *testing.T) {
			beforeRestore(t, nil, func(w *safetyWorld) {
				w.saveBothParts()
				w.end()
				completed := "another"
				if c.isResult {
					completed = w.op.Name
				}
				w.head.Add(snapshot.RevisionBump - 1)
				w.etcd.Status.Lineage = &v1alpha1.Lineage{Revision: w.head.Load(), CompletedOperations: []string{guard.Fingerprint(completed)}}
				must(w.t, w.api.Update(w.t.Context(), w.etcd))
				w.write(time.Minute)
				w.run()
				b := w.get()
				b.Annotations[v1alpha1.AnnotationBackupRequested] = "2"
				must(w.t, w.api.Update(w.t.Context(), b))
				<-time.After(time.Minute)
				w.run()
				w.lists(c.want)
			})
		})
	}
}
