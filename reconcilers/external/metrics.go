package external

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/members"
)

// Metrics are those of ExternalEtcds. Nil Metrics record nothing.
type Metrics struct {
	quorate, protected, margin, unhealthy, unmatched, known, split, overrideSince *prometheus.GaugeVec
}

// NewMetrics registers the metrics.
func NewMetrics(registry prometheus.Registerer) (*Metrics, error) {
	gauge := func(name, help string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, []string{"namespace", "externaletcd"})
	}
	m := &Metrics{
		quorate: gauge("quorate_externaletcd_quorate",
			"1 if etcd has a quorum, and 0 if it has none. It is absent if Quorate cannot tell, or if the StatefulSet has no replicas."),
		protected: gauge("quorate_externaletcd_protected", "1 if admission checks the requests for the cluster's objects, and otherwise 0."),
		margin: gauge("quorate_externaletcd_quorum_margin",
			"Number of healthy voters beyond what quorum requires. It is absent while the members are unknown."),
		unhealthy: gauge("quorate_externaletcd_unhealthy_members", "Number of unhealthy members. It is absent while the members are unknown."),
		unmatched: gauge("quorate_externaletcd_unmatched_members",
			"Number of members that belong to no pod of the StatefulSet. It is absent while the members are unknown."),
		known: gauge("quorate_externaletcd_members_known",
			"0 while the manager gets no member list, so that admission counts pods instead, and otherwise 1. It is absent without a quorum."),
		split: gauge("quorate_externaletcd_split", "1 while the pods answer for different clusters, and otherwise 0."),
		overrideSince: gauge("quorate_externaletcd_override_since_timestamp_seconds",
			"Unix time of the oldest entry of status.overrides. It is absent if there is none."),
	}
	for _, collector := range m.all() {
		if err := registry.Register(collector); err != nil {
			return nil, fmt.Errorf("register the ExternalEtcd metrics: %w", err)
		}
	}
	return m, nil
}

func (m *Metrics) all() []*prometheus.GaugeVec {
	return []*prometheus.GaugeVec{m.quorate, m.protected, m.margin, m.unhealthy, m.unmatched, m.known, m.split, m.overrideSince}
}

func (m *Metrics) observe(e *v1alpha1.ExternalEtcd, cluster members.Cluster) {
	if m == nil {
		return
	}
	set := func(gauge *prometheus.GaugeVec, isKnown bool, value int) {
		if isKnown {
			gauge.WithLabelValues(e.Namespace, e.Name).Set(float64(value))
		} else {
			gauge.DeleteLabelValues(e.Namespace, e.Name)
		}
	}
	values := map[metav1.ConditionStatus]int{metav1.ConditionTrue: 1}
	quorate := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionQuorate)
	set(m.quorate, quorate.Status != metav1.ConditionUnknown && quorate.Reason != v1alpha1.ReasonHibernated, values[quorate.Status])
	set(m.protected, true, values[meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionProtected).Status])
	set(m.overrideSince, len(e.Status.Overrides) > 0, oldestOverride(e))
	var voters, healthyVoters, unhealthy, unmatched int
	for _, member := range e.Status.Members {
		if member.Role == v1alpha1.RoleVoter {
			if voters++; member.Healthy {
				healthyVoters++
			}
		}
		if !member.Healthy {
			unhealthy++
		}
		if member.Pod == "" {
			unmatched++
		}
	}
	isKnown := !e.Status.MembersCheckedAt.IsZero()
	set(m.margin, isKnown, healthyVoters-guard.Quorum(voters))
	set(m.unhealthy, isKnown, unhealthy)
	set(m.unmatched, isKnown, unmatched)
	flags := map[bool]int{true: 1}
	set(m.known, quorate.Status != metav1.ConditionFalse && e.Status.StatefulSet != nil, flags[isKnown])
	set(m.split, true, flags[cluster.IsSplit])
}

func (m *Metrics) forget(key types.NamespacedName) {
	if m == nil {
		return
	}
	for _, gauge := range m.all() {
		gauge.DeleteLabelValues(key.Namespace, key.Name)
	}
}
