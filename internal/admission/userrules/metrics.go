package userrules

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics are those of the audit. They serve one goroutine.
type Metrics struct {
	violations *prometheus.GaugeVec
	// series has the label values that violations has.
	series map[[3]string]bool
}

// NewMetrics registers the metrics.
func NewMetrics(registerer prometheus.Registerer) (*Metrics, error) {
	m := &Metrics{violations: prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "quorate_admission_violations",
		Help: "Number of existing objects in a namespace that violate an AdmissionRule, or for which it cannot be evaluated. " +
			"Absent if there are none. Each manager reports the same number.",
	}, []string{"namespace", "rule", "action"})}
	if err := registerer.Register(m.violations); err != nil {
		return nil, fmt.Errorf("register the metrics of AdmissionRules: %w", err)
	}
	return m, nil
}

// setViolations does not reset the gauge first, because a scrape at that moment would restart the alerts.
func (m *Metrics) setViolations(audited map[string]*findings) {
	if m == nil {
		return
	}
	current := map[[3]string]bool{}
	for name, f := range audited {
		for namespace, count := range f.byNamespace {
			labels := [3]string{namespace, name, string(f.compiled.Rule.UserSpec.Action)}
			m.violations.WithLabelValues(labels[:]...).Set(float64(count))
			current[labels] = true
		}
	}
	for labels := range m.series {
		// An audit that did not finish does not show that a violation has ended.
		if f := audited[labels[1]]; f != nil && f.isUnfinished() && labels[2] == string(f.compiled.Rule.UserSpec.Action) {
			current[labels] = true
		}
		if !current[labels] {
			m.violations.DeleteLabelValues(labels[:]...)
		}
	}
	m.series = current
}
