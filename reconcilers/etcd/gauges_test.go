package etcd

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// The alerts about the quorum and the quota read these gauges.
func TestReconcileRecordsMembersAndSpace(t *testing.T) {
	l := settledLife(t, 3)
	l.withDatabase().resize(8<<20, 6<<20)
	registry := prometheus.NewRegistry()
	metrics, err := NewMetrics(registry)
	noError(t, err)
	l.r.Metrics = metrics
	l.reconcileOnly(1)
	families, err := registry.Gather()
	noError(t, err)
	sums := map[string]float64{}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			sums[family.GetName()] += series.GetGauge().GetValue()
		}
	}
	for name, want := range map[string]float64{"members": 3, "quorum_margin": 1, "database_bytes": 8 << 20, "database_in_use_bytes": 6 << 20} {
		if got := sums["quorate_etcd_"+name]; got != want {
			t.Errorf("quorate_etcd_%s is %v, want %v", name, got, want)
		}
	}
}
