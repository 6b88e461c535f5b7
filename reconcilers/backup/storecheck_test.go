package backup

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
)

// checkable is a store that can be checked like a bucket.
type checkable struct {
	mortal
	credentials string
}

func (s *checkable) Fingerprint() string { return s.credentials }

func (s *checkable) Probe(context.Context) error {
	return s.w.call("check", func() error { return nil })
}

func (s *checkable) CheckLink(context.Context, string) error {
	return s.w.call("link", func() error { return nil })
}

type etcdsWithLinks struct{ *safetyWorld }

func (w etcdsWithLinks) Store(context.Context, *v1alpha1.EtcdBackup) (store.Store, error) {
	return &checkable{mortal{w.disk, w.world}, "credentials"}, nil
}

func wantRestoreReady(t *testing.T, b v1alpha1.Backup, want string) {
	t.Helper()
	if c := meta.FindStatusCondition(b.BackupStatus().Conditions, v1alpha1.ConditionRestoreReady); c == nil || string(c.Status)+" "+c.Reason != want {
		t.Errorf("RestoreReady is %+v, want %s", c, want)
	}
}

func TestConditionalWritesAreProbedOnce(t *testing.T) {
	w, credentials := newWorld(t), "first"
	after := func(wait time.Duration, probes int, want string) {
		t.Helper()
		w.r.Stores = func(context.Context, *v1alpha1.TalosEtcdBackup) (store.Store, error) {
			return &checkable{mortal{w.disk, w}, credentials}, nil
		}
		w.calls = nil
		w.clock.SetTime(w.clock.Now().Add(wait))
		if w.reconcile(); w.count("check") != probes {
			t.Errorf("%d probes, want %d", w.count("check"), probes)
		}
		wantRestoreReady(t, w.backup(), want)
	}
	w.broken.Store("check", store.ErrUnreachable)
	after(0, 1, "Unknown ObjectStoreUnreachable")
	w.broken.Store("check", store.ErrImmutable)
	after(time.Second, 0, "Unknown ObjectStoreUnreachable")
	after(time.Minute, 1, "False ObjectStoreImmutable")
	w.restart()
	after(day, 0, "False ObjectStoreImmutable")

	w.broken.Clear()
	w.requestSnapshot("the policy is fixed")
	after(time.Second, 1, "True ObjectStoreChecked")
	w.requestSnapshot("another")
	after(day, 0, "True ObjectStoreChecked")

	credentials = "second"
	w.broken.Store("check", store.ErrUnconditional)
	after(time.Second, 1, "False NoConditionalWrites")
}

func TestSignedLinksAreCheckedRegularly(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		registry := prometheus.NewPedanticRegistry()
		metrics, err := NewMetrics(registry)
		must(t, err)
		w.r.Etcds, w.r.Metrics = etcdsWithLinks{w}, metrics
		files := len(w.files())
		after := func(wait time.Duration, want string, gauge float64) {
			t.Helper()
			w.write(wait)
			w.run()
			wantRestoreReady(t, w.get(), want)
			got := readGauge(t, registry, "etcdbackup_restore_not_ready")
			if got != gauge || w.count("check") > 0 || len(w.files()) != files {
				t.Errorf("the gauge is %v after %v", got, w.calls)
			}
		}
		after(0, "True ObjectStoreChecked", 0)
		w.broken.Store("link", store.ErrDenied)
		after(time.Minute, "True ObjectStoreChecked", 0)
		after(time.Hour, "False SignedLinkRefused", 1)
		w.broken.Clear()
		w.remove(w.etcd) // A restoreFrom needs the link too.
		after(time.Minute, "True ObjectStoreChecked", 0)
		w.broken.Store("link", store.ErrRouteUnknown)
		after(time.Hour, "Unknown RestoreRouteUnknown", 1)
		c := meta.FindStatusCondition(w.get().BackupStatus().Conditions, v1alpha1.ConditionRestoreReady)
		if !strings.Contains(c.Message, "restorePods") {
			t.Errorf("the message does not name the remedy: %s", c.Message)
		}
	})
}

func TestRestoreIsNotReadyWithoutAUsableStore(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		w.r.Etcds = etcdsWithLinks{w}
		after := func(failure error, generation int64, want string) {
			t.Helper()
			b := w.get()
			b.Generation = generation
			w.broken.Store("list", failure)
			must(t, w.api.Update(t.Context(), b))
			w.run()
			wantRestoreReady(t, w.get(), want)
		}
		after(nil, 1, "True ObjectStoreChecked")
		after(store.ErrUnreachable, 1, "True ObjectStoreChecked")
		after(store.ErrUnreachable, 2, "Unknown ObjectStoreUnreachable")
		after(nil, 2, "True ObjectStoreChecked")
		after(store.ErrSettings, 2, "Unknown "+v1alpha1.ReasonStoreUnusable)
	})
}
