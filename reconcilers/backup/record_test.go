package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

func TestStatusFollowsUploadsWithoutAListing(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.has("100-100 00:00 Recording SnapshotProved")
		w.calls = nil
		w.write(10 * time.Minute)
		w.has("100-101 00:00 Recording SnapshotProved")
		if until := w.backup().Status.Continuous.RecordedUntil; time.Since(until.Time) > 70*time.Second || slices.Contains(w.calls, "list") {
			t.Errorf("recorded until %v, with the calls %v", until, w.calls)
		}
	})
}

func TestStatusFollowsUploadsDuringALongSnapshot(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.write(time.Hour)
		w.stream = func(_ string, r io.Reader) io.Reader {
			w.write(5 * time.Minute)
			w.has("100-102 00:00 Recording SnapshotProved")
			return r
		}
		w.reconcile() // After a conflict, the status would lack the snapshot.
		w.has("100-102 01:00 00:00 Recording SnapshotProved")
	})
}

func TestAuditDuringALongSnapshotIsNoConflict(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		for _, step := range []struct{ message, status string }{
			{"No. (a)", "100-101 01:00 00:00 Recording SnapshotProved"},
			{"", "101-102 02:00 01:00 Recording SnapshotProved"},
		} {
			w.write(time.Hour)
			w.stream = func(_ string, r io.Reader) io.Reader {
				b := w.backup()
				if meta.RemoveStatusCondition(&b.Status.Conditions, v1alpha1.ConditionRulesViolated); step.message != "" {
					meta.SetStatusCondition(&b.Status.Conditions, metav1.Condition{
						Type: v1alpha1.ConditionRulesViolated, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonViolated, Message: step.message,
					})
				}
				must(t, w.api.Status().Update(t.Context(), b))
				return r
			}
			w.reconcile()
			w.has(step.status)
			if c := meta.FindStatusCondition(w.backup().Status.Conditions, v1alpha1.ConditionRulesViolated); (c == nil) != (step.message == "") {
				t.Errorf("got the condition %v after the audit wrote %q", c, step.message)
			}
		}
	})
}

func TestWindowKeepsItsBase(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.hours(3)
		w.write(20 * time.Minute)
		w.reconcile()
		w.has("104-107 03:00 02:00 Recording SnapshotProved")
		if w.backup().Status.Continuous.Verified == nil || w.warned("") {
			t.Errorf("the changes were not verified, or there was a warning")
		}

		restoring := &v1alpha1.TalosOperation{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "undo", CreationTimestamp: metav1.Now()}}
		restoring.Spec.ClusterRef.Name, restoring.Spec.EtcdRestore = "quay", &v1alpha1.EtcdRestoreSpec{Target: &v1alpha1.RestoreTarget{Revision: 105}}
		must(t, w.api.Create(t.Context(), restoring))
		w.hours(2)
		w.has("104-111 05:20 04:20 03:00 02:00 Recording SnapshotProved")
		must(t, w.api.Delete(t.Context(), restoring))
		w.write(10 * time.Minute)
		w.reconcile()
		w.has("109-112 05:20 04:20 Recording SnapshotProved")
	})
}

func TestChangesOutlastTheirRecordingAsLongAsTheirSnapshot(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.write(2 * time.Second)
		b := w.backup()
		b.Spec.Continuous = nil
		must(t, w.api.Update(t.Context(), b))
		w.reconcile()
		w.has("100-101 00:00 - SnapshotProved")
		w.hours(1)
		w.has("01:00 - SnapshotProved")
		if w.backup().Status.Continuous != nil || len(w.named("changes-")) > 0 || w.watches.Load() != 0 {
			t.Errorf("left %+v, %v and %d watches", w.backup().Status.Continuous, w.files(), w.watches.Load())
		}
	})
}

func TestStatusSaysWhenAGapEnds(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.recorder().Break(etcd.ErrCompacted)
		w.write(5 * time.Second)
		w.recorder().Break(etcd.ErrCompacted)
		w.write(5 * time.Second)
		w.reconcile()
		is := meta.FindStatusCondition(w.backup().Status.Conditions, v1alpha1.ConditionRecording)
		if is.Reason != v1alpha1.ReasonAwaitingSnapshot || !strings.Contains(is.Message, "00:00:15") ||
			!strings.Contains(is.Message, "quorate backup now talosetcdbackup/nightly -n default") {
			t.Errorf("%+v", is)
		}
	})
}

func TestChangesOutlastTheirCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	whileRecording(t, func(w *watchedWorld) {
		w.hours(1)
		w.write(2 * time.Second) // The interval has not ended.
		w.noQuorum.Store(true)
		w.stream = func(string, io.Reader) io.Reader { return iotest.ErrReader(errors.New("no data")) }
		for i := range 100 {
			if i == 50 { // A new manager.
				w.r.backups.end(talosKind, nightly)
			}
			<-time.After(30 * time.Minute)
			w.reconcile()
		}
		if s := w.backup().Status; len(s.Continuous.Ranges) != 1 || s.Continuous.Ranges[0].ToRevision != 103 || meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionRecording) {
			t.Errorf("%+v, %+v", s.Continuous, s.Conditions)
		}
	})
}

// A restore of a control plane brings back the backup's own status as it was in the snapshot.
func TestRecordingAfterItsStatusWasSetBack(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		was := w.backup().Status
		for range 3 {
			w.write(10 * time.Minute)
		}
		w.r.backups.end(talosKind, nightly)
		b := w.backup()
		b.Status = was
		must(t, w.api.Status().Update(t.Context(), b))
		w.head.Store(1_000_000)
		w.write(5 * time.Minute)
		w.reconcile()
		w.has("1000001-1000001 100-103 00:35 00:00 Recording SnapshotProved")
	})
}

func TestRemovedSegmentsAreReported(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.write(2 * time.Minute)
		w.unstore(slices.Max(w.named("changes-")))
		w.reconcile()
		w.write(2 * time.Minute)
		w.has("100-100 00:00 AwaitingSnapshot NotRecording")
		if !w.warned(v1alpha1.EventChangesDamaged) {
			t.Error("no event")
		}
		w.reconcile()
		w.has("102-102 100-100 00:04 00:00 Recording SnapshotProved")
	})
}

func TestNothingIsUploadedBesideAMarker(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.mark()
		before := w.files()
		w.write(2 * time.Minute)
		w.reconcile()
		w.has("100-100 00:00 RestoreInProgress SnapshotProved")
		if !slices.Equal(before, w.files()) || w.watches.Load() != 0 {
			t.Errorf("%v, and %d watches", w.files(), w.watches.Load())
		}
		w.unstore(snapshot.MarkerName)
		w.reconcile()
		w.has("100-101 00:00 Recording SnapshotProved")
	})
}

func TestFailingRecordingIsNotReadyAndSkipsNoSnapshot(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.write(2 * time.Second)
		w.noQuorum.Store(true)
		<-time.After(5 * time.Minute)
		w.reconcile()
		w.has("100-101 00:00 WatchFailed NotRecording")
		if why := guard.SnapshotFailure(&v1alpha1.EtcdBackup{Status: w.backup().Status}, time.Minute, time.Hour); why != "" {
			t.Errorf("a change would go ahead without its snapshot: %s", why)
		}
	})
}

func TestBackupWithoutRoomSaysSo(t *testing.T) {
	was := budgets[talosKind]
	defer func() { budgets[talosKind] = was }()
	budgets[talosKind] = &recorder.Budget{}
	whileRecording(t, func(w *watchedWorld) {
		w.hours(1)
		w.has("01:00 RecordingLimit NotRecording")
	})
}

func TestRecordingIsFlushedAtItsEnd(t *testing.T) {
	for name, end := range map[string]func(*watchedWorld){
		"deletion": func(w *watchedWorld) {
			must(w.t, w.api.Delete(w.t.Context(), w.backup()))
			w.reconcile()
		},
		"end of the term": func(w *watchedWorld) {
			ctx, cancel := context.WithCancel(w.t.Context())
			cancel()
			must(w.t, w.r.backups.Start(ctx))
			w.reconcile()
		},
	} {
		whileRecording(t, func(w *watchedWorld) {
			w.write(2 * time.Second)
			end(w)
			if synctest.Wait(); !strings.Contains(slices.Max(w.named("changes-")), "-100-101-") || w.watches.Load() != 0 {
				t.Errorf("%s: %v, and %d watches", name, w.files(), w.watches.Load())
			}
		})
	}
}

func TestOutageOfEtcdDoesNotMultiplyTheListings(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	whileRecording(t, func(w *watchedWorld) {
		b := w.backup()
		b.Spec.Continuous.Interval.Duration = 5 * time.Second
		must(t, w.api.Update(t.Context(), b))
		w.reconcile()
		for range 320 {
			w.write(5 * time.Second)
		}
		w.noQuorum.Store(true)
		w.write(time.Second)
		if again := w.reconcile().RequeueAfter; again <= engine.ProblemRetry || again > time.Minute {
			t.Errorf("%d segments are listed again after %s", len(w.named("changes-")), again)
		}
		synctest.Wait()
		queue := &countingQueue{}
		must(t, w.r.backups.source(talosKind).Start(t.Context(), queue))
		w.noQuorum.Store(false)
		w.write(2 * time.Minute)
		if queue.requests.Load() == 0 {
			t.Error("no reconcile follows the outage")
		}
	})
}

func TestDamageIsReportedDespiteAFailedStatusWrite(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.write(2 * time.Minute)
		w.unstore(slices.Max(w.named("changes-")))
		w.broken.Store("patch status", errors.New("the API server is down"))
		if _, err := w.try(); err == nil {
			t.Error("the status was written")
		}
		if !w.warned(v1alpha1.EventChangesDamaged) {
			t.Error("no event")
		}
	})
}
