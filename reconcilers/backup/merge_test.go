package backup

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

func TestFailedMergeIsReportedAndRetried(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		failure := func() *metav1.Condition {
			return meta.FindStatusCondition(w.get().Status.Conditions, v1alpha1.ConditionMergeFailed)
		}
		registry := prometheus.NewPedanticRegistry()
		metrics, err := NewMetrics(registry)
		must(t, err)
		w.r.Metrics = metrics
		wantGauge := func(want float64) {
			t.Helper()
			if got := readGauge(t, registry, "etcdbackup_merge_failed"); got != want {
				t.Errorf("the gauge is %v, want %v", got, want)
			}
		}
		w.saveBothParts()
		w.broken.Store("rebuild", snapshot.ErrWorker)
		w.end()
		wantGauge(1)
		if is := failure(); is == nil || !strings.Contains(is.Message, "The parts are kept") || !w.warned(v1alpha1.ConditionMergeFailed) {
			t.Errorf("%+v", is)
		}
		w.write(time.Second)
		w.saveBothParts() // A second restore.
		w.end()
		w.lists("106** 103** 100")
		w.broken.Delete("rebuild")
		w.write(time.Minute)
		if w.run(); failure() != nil {
			t.Errorf("%+v", failure())
		}
		wantGauge(0)
		w.lists("106* 103* 100")
		w.hasOnly(3)

		w.saveBothParts()
		must(w.t, w.disk.Delete(w.t.Context(), slices.Max(w.named("changes-"))))
		w.end()
		if is := failure(); is == nil || !strings.Contains(is.Message, "cannot be undone completely") {
			t.Fatalf("%+v", is)
		}
		if first := w.firstPart(); !strings.Contains(failure().Message, "The first part is snapshot "+first) {
			t.Errorf("%+v does not name %s", failure(), first)
		}
		w.write(7 * day)
		w.run()
		w.run()
		if w.lists("110"); failure() != nil || len(w.files()) != 2 {
			t.Errorf("left %+v and %v", failure(), w.files())
		}
	})
}

func TestTalosPartsAreMergedWithoutAStatus(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		ctx := w.t.Context()
		for _, name := range w.files() { // The TalosEtcdBackup has the store to itself.
			w.unstore(name)
		}
		_, err := w.r.Undo(ctx, w.backup(), "restore")
		c := w.r.newHost(w.backup(), &backupState{})
		must(w.t, errors.Join(err, c.Open(ctx)))
		repository := c.Repository()
		repository.Scratch = w.r.Scratch
		catalog, err := repository.List(ctx)
		must(w.t, err)
		base := catalog.Taken[0].Meta

		// This is what the restore's job does.
		w.mark()
		w.write(2 * time.Second)
		running, err := recorder.Start(recorder.Config{Archive: changes.Archive(repository), Base: &base, Interval: time.Minute,
			Sources: func(context.Context) ([]recorder.Source, error) {
				return []recorder.Source{w.r.member("cp-1", etcd.Options{})}, nil
			}})
		must(w.t, err)
		record, err := (&recorder.Saving{Recorder: running, Base: base}).Finish(ctx, recorder.Stop{Revision: w.revision, UndoOf: "restore", Time: time.Now()})
		running.Close()
		must(w.t, err)

		parts := w.files()
		w.reconcile()
		if got := w.backup().Status.Snapshots; len(got) != 1 || got[0].Name != record.Name || !got[0].InParts || !slices.Equal(parts, w.files()) {
			t.Errorf("during the restore: %+v and %v", got, w.files())
		}
		w.unstore(snapshot.MarkerName)
		restored := w.backup()
		restored.Status = v1alpha1.TalosEtcdBackupStatus{}
		must(w.t, w.api.Status().Update(ctx, restored))
		w.newManager()
		w.reconcile()
		if s := w.backup().Status; len(s.Snapshots) != 1 || s.Snapshots[0].InParts || s.Snapshots[0].Revision != 102 || s.Continuous != nil || w.warned("") ||
			!slices.Equal(w.files(), []string{record.Name, snapshot.MetaName(record.Name)}) {
			t.Errorf("after the restore: %+v and %v", s, w.files())
		}
	})
}
