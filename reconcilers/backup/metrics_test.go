package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/snapshot"
)

const absent = -1

// readGauge returns the value of a gauge with one series, or absent.
func readGauge(t *testing.T, registry prometheus.Gatherer, name string) float64 {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		if family.GetName() == "quorate_"+name && len(family.Metric) == 1 {
			return family.Metric[0].GetGauge().GetValue()
		}
	}
	return absent
}

// report returns the conditions after a cycle that has listed a catalog.
func (w *world) report(catalog backup.Catalog) frame {
	h := w.r.newHost(w.backup(), &backupState{})
	h.reporter().ReportCycle(&engine.Outcome{Catalog: &catalog}, func(*backup.Catalog) {})
	return h.frame
}

func TestGaugesNeverGoStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewPedanticRegistry()
		term, err := lease.NewTermMetrics(registry)
		if err != nil {
			t.Fatal(err)
		}
		w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) {
			b.Spec.Continuous, b.Spec.ClusterRef.Name = &v1alpha1.ContinuousBackup{}, "missing"
		})
		if w.r.Metrics, err = NewMetrics(term); err != nil {
			t.Fatal(err)
		}
		want := func(name string, want float64) {
			t.Helper()
			if got := readGauge(t, registry, name); got != want {
				t.Errorf("%s is %v, want %v", name, got, want)
			}
		}
		term.Begin()
		w.reconcile()
		want("manager_leader", 1)
		want("talosetcdbackup_failing", 1)
		want("talosetcdbackup_concurrent_history", 0)
		lag := readGauge(t, registry, "talosetcdbackup_recording_lag_seconds")
		<-time.After(95 * time.Second) // The bubble's clock jumps.
		want("talosetcdbackup_recording_lag_seconds", lag+95)
		w.report(backup.Catalog{Concurrent: []backup.Entry{{Meta: snapshot.Meta{Time: w.clock.Now()}}}})
		want("talosetcdbackup_concurrent_history", 1)

		term.End()
		want("manager_leader", 0)
		want("talosetcdbackup_failing", absent)
		want("talosetcdbackup_recording_lag_seconds", absent)
	})
}

// The alert for an Etcd without a backup depends on this series.
func TestEtcdBackupNamesItsEtcdUntilItIsDeleted(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	metrics, err := NewMetrics(registry)
	if err != nil {
		t.Fatal(err)
	}
	series := metrics.of(&v1alpha1.EtcdBackup{})
	series.ObserveEtcd("orders")
	series.ObserveEtcd("carts") // The backup was recreated.
	if got := readGauge(t, registry, "etcdbackup_info"); got != 1 {
		t.Errorf("got %v, want one series with the value 1", got)
	}
	if series.Forget(); readGauge(t, registry, "etcdbackup_info") != absent {
		t.Error("the series outlasts the backup")
	}
}
