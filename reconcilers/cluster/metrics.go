package cluster

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
)

// Metrics are the reconciler's. A nil one counts nothing.
type Metrics struct {
	members *prometheus.GaugeVec
	margin  *prometheus.GaugeVec
	unknown *prometheus.GaugeVec
	quorate *prometheus.GaugeVec
	alarms  *prometheus.GaugeVec
	size    *prometheus.GaugeVec
	wrong   *prometheus.GaugeVec
}

// NewMetrics registers them.
func NewMetrics(registry prometheus.Registerer) (*Metrics, error) {
	of := []string{"namespace", "taloscluster"}
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, append(of[:2:2], labels...))
	}
	m := &Metrics{
		members: gauge("quorate_taloscluster_members", "Number of etcd members by role: voter, learner or unstarted.", "role"),
		margin:  gauge("quorate_taloscluster_quorum_margin", "Number of healthy voters beyond what quorum requires. A negative value is the number of voters missing for quorum."),
		unknown: gauge("quorate_taloscluster_unknown_members", "Number of etcd members that have not matched any approved TalosMachine for longer than the grace period."),
		quorate: gauge("quorate_taloscluster_quorate", "1 if etcd has a quorum, 0 if it has none or does not respond. It is absent if Quorate cannot ask, for example without a secrets bundle."),
		alarms:  gauge("quorate_taloscluster_alarms", "Number of active etcd alarms (NOSPACE and CORRUPT)."),
		size:    gauge("quorate_taloscluster_database_bytes", "Size of the largest database file of any etcd member, in bytes."),
		wrong:   gauge("quorate_taloscluster_wrong_voters_members", "Number of etcd members whose Raft snapshot counts other voters than it lists."),
	}
	for _, collector := range m.all() {
		if err := registry.Register(collector); err != nil {
			return nil, fmt.Errorf("register the TalosCluster metrics: %w", err)
		}
	}
	return m, nil
}

func (m *Metrics) all() []*prometheus.GaugeVec {
	return []*prometheus.GaugeVec{m.members, m.margin, m.unknown, m.quorate, m.alarms, m.size, m.wrong}
}

// observe takes what the live list says. Without one, all figures but those of the quorum and the wrong voters stay.
func (m *Metrics) observe(c *v1alpha1.TalosCluster, view *etcd.View, unknown, wrongVoters int) {
	if m == nil {
		return
	}
	switch {
	case meta.IsStatusConditionTrue(c.Status.Conditions, v1alpha1.ConditionQuorate):
		m.quorate.WithLabelValues(c.Namespace, c.Name).Set(1)
	case meta.IsStatusConditionFalse(c.Status.Conditions, v1alpha1.ConditionQuorate):
		m.quorate.WithLabelValues(c.Namespace, c.Name).Set(0)
	default:
		m.quorate.DeleteLabelValues(c.Namespace, c.Name)
	}
	m.wrong.WithLabelValues(c.Namespace, c.Name).Set(float64(wrongVoters))
	if view == nil {
		return
	}
	m.alarms.WithLabelValues(c.Namespace, c.Name).Set(float64(len(c.Status.Alarms)))
	m.size.WithLabelValues(c.Namespace, c.Name).Set(float64(guard.Largest(view.Members).DatabaseSize))
	roles := map[string]float64{"voter": 0, "learner": 0, "unstarted": 0}
	for _, member := range view.Members {
		roles[roleOf(member)]++
	}
	for role, n := range roles {
		m.members.WithLabelValues(c.Namespace, c.Name, role).Set(n)
	}
	m.margin.WithLabelValues(c.Namespace, c.Name).Set(float64(guard.CountOf(view.Members).Margin()))
	m.unknown.WithLabelValues(c.Namespace, c.Name).Set(float64(unknown))
}

func roleOf(m guard.Member) string {
	switch {
	case !m.Started:
		return "unstarted"
	case m.Learner:
		return "learner"
	}
	return "voter"
}

// forget drops the rows of a cluster that is gone.
func (m *Metrics) forget(cluster types.NamespacedName) {
	if m == nil {
		return
	}
	of := prometheus.Labels{"namespace": cluster.Namespace, "taloscluster": cluster.Name}
	for _, gauge := range m.all() {
		gauge.DeletePartialMatch(of)
	}
}
