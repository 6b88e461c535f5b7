package lease

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

// TermMetrics registers the metrics that only the holder of the lease Election keeps up to date.
type TermMetrics struct {
	prometheus.Registerer
	leader prometheus.Gauge
	gauges []gaugeVector
}

type gaugeVector interface {
	WithLabelValues(...string) prometheus.Gauge
	Reset()
}

// NewTermMetrics registers the gauge that says whether this process leads.
func NewTermMetrics(registry prometheus.Registerer) (*TermMetrics, error) {
	leader := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "quorate_manager_leader",
		Help: "1 if this manager runs the controllers, otherwise 0. Only the leader exports the gauges of clusters and backups.",
	})
	if err := registry.Register(leader); err != nil {
		return nil, fmt.Errorf("register the metric of the leader election: %w", err)
	}
	return &TermMetrics{Registerer: registry, leader: leader}, nil
}

// Register implements prometheus.Registerer.
func (m *TermMetrics) Register(c prometheus.Collector) error {
	if gauge, ok := c.(gaugeVector); ok {
		m.gauges = append(m.gauges, gauge)
	}
	return m.Registerer.Register(c)
}

// Begin is called when the lease is acquired.
func (m *TermMetrics) Begin() { m.leader.Set(1) }

// End deletes the gauges, whose last values would hide a failure, or keep an alert firing. Counters stay true.
func (m *TermMetrics) End() {
	m.leader.Set(0)
	for _, gauge := range m.gauges {
		gauge.Reset()
	}
}
