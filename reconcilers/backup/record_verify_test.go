package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
)

func TestFailedVerificationRemovesTheRange(t *testing.T) { failVerification(t, nil) }

func TestFailedVerificationRemovesTheRangeWithoutADeletion(t *testing.T) {
	failVerification(t, store.ErrDenied)
}

func failVerification(t *testing.T, deletion error) {
	whileRecording(t, func(w *watchedWorld) {
		w.replayed = "different"
		w.broken.Store("delete", deletion)
		w.hours(1)
		w.has("102-102 100-100 01:00 00:00 Recording SnapshotProved")
		if w.backup().Status.Continuous.Verified != nil || len(w.named("suspect-")) != 1 || !w.warned(v1alpha1.EventChangesDamaged) {
			t.Errorf("%+v, %v", w.backup().Status, w.files())
		}
		w.write(time.Minute)
		w.reconcile()
		if newest := w.backup().Status.Snapshots[0]; newest.Revision != 103 {
			t.Errorf("no new snapshot: %+v", newest)
		}
	})
}

func TestFailedVerificationIsNotMergedIntoAnotherEvent(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.r.Events.Eventf(w.backup(), nil, "Warning", v1alpha1.EventChangesDamaged, "Reconcile", "A segment is missing.")
		w.replayed = "different"
		w.hours(1)
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, text := range w.series {
			if strings.Contains(text, "failed their verification") {
				return
			}
		}
		t.Errorf("no event shows the failed verification: %v", w.series)
	})
}

func TestVerificationGivesWayToARequest(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		w.replayTime = 20 * time.Minute
		w.write(time.Hour)
		time.AfterFunc(time.Minute, func() {
			b := w.backup()
			before := client.MergeFrom(b.DeepCopy()) // The recording writes the status at the same instant.
			b.Annotations = map[string]string{v1alpha1.AnnotationBackupRequested: "1"}
			must(t, w.api.Patch(t.Context(), b, before))
		})
		w.reconcile()
		w.reconcile()
		w.has("100-101 01:01 00:00 Recording SnapshotProved")
		if s := w.backup().Status; s.Continuous.Verified != nil || w.warned("") || strings.Contains(fmt.Sprint(s.Conditions), "failed") {
			t.Errorf("an interrupted verification has a result: %+v", s)
		}
		w.write(10 * time.Minute)
		if w.reconcile(); w.backup().Status.Continuous.Verified == nil {
			t.Error("the verification was not repeated")
		}
	})
}

func TestVerificationGivesWayToASafetySnapshot(t *testing.T) {
	w, e := newWorld(t), &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "orders"}}
	b := &v1alpha1.EtcdBackup{ObjectMeta: e.ObjectMeta}
	must(t, errors.Join(w.api.Create(t.Context(), e), w.api.Create(t.Context(), b)))
	w.r.Client = trimmingCache{w.r.Client}
	c := w.r.newHost(b, &backupState{})
	c.subject.(*etcdSubject).etcd = e.DeepCopy()
	hasNewWork := c.WatchForWork()
	if hasNewWork(t.Context()) {
		t.Error("it gives way although nothing has changed")
	}
	b.Labels = map[string]string{"team": "shop"}
	if must(t, w.api.Update(t.Context(), b)); hasNewWork(t.Context()) {
		t.Error("it gives way to a change that starts no work")
	}
	e.Status.SnapshotRequest = &v1alpha1.SnapshotRequest{Since: metav1.Now()}
	if must(t, w.api.Update(t.Context(), e)); !hasNewWork(t.Context()) {
		t.Error("the request has to wait")
	}
}

// trimmingCache returns other annotations than the API server, as the manager's cache does.
type trimmingCache struct{ client.Client }

func (c trimmingCache) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	err := c.Client.Get(ctx, key, o, options...)
	o.SetAnnotations(map[string]string{"trimmed": "true"})
	return err
}
