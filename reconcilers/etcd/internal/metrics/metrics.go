// Package metrics has the Prometheus metrics of the Etcd controller.
package metrics

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// Metrics are the collectors for all Etcds.
type Metrics struct {
	members  *prometheus.GaugeVec
	margin   *prometheus.GaugeVec
	refusals *prometheus.CounterVec
	removals *prometheus.CounterVec
	waits    *prometheus.GaugeVec
	seconds  *prometheus.HistogramVec
	gauges   map[string]*prometheus.GaugeVec
	restores *prometheus.CounterVec
	commands *prometheus.GaugeVec
	// overrides and overridesSince are by annotation.
	overrides      *prometheus.CounterVec
	overridesSince *prometheus.GaugeVec
	// perEtcd are the collectors with an Etcd's labels.
	perEtcd []vector
}

type vector interface {
	prometheus.Collector
	DeletePartialMatch(prometheus.Labels) int
}

// gaugeHelp has the gauges that an Etcd has while it runs.
var gaugeHelp = map[string]string{
	"quorate":                              "Whether the Etcd has a quorum (1) or not (0). Absent while the Etcd is hibernated, decommissioned or being created.",
	"unhealthy_members":                    "Number of unhealthy members.",
	"blocked":                              "Whether the Etcd is Stalled or has entries in status.lastErrors (1) or not (0).",
	"needs_recovery":                       "Whether the Etcd has lost too many volumes to regain its quorum (1) or not (0).",
	"terminating_volumes":                  "Number of voters whose PVC or PersistentVolume was deleted, so that they cannot restart with their data.",
	"data_disputed":                        "Whether the members have different data that no majority decides, so that drains wait (1), or not (0).",
	"data_overwritten":                     "Whether a version of disputed data was overwritten and nobody has acknowledged that (1), or not (0).",
	"alarms":                               "Number of members that have raised an alarm.",
	"database_bytes":                       "Size of the largest database file among the members, in bytes.",
	"database_in_use_bytes":                "Bytes in use in the largest database file. Defragmentation frees the rest.",
	"expiring_certificates":                "Number of TLS Secrets whose certificate or CA has expired, or expires within 21 days or a quarter of its lifetime, whichever is less.",
	"certificate_expiry_timestamp_seconds": "Unix time at which the first of the Etcd's certificates or their CAs expires. Absent without TLS.",
	"quota_bytes":                          "Database size at which etcd rejects writes, in bytes.",
	"volume_space_low":                     "Whether a member's volume would be full before its database reaches the quota (1) or not (0).",
}

// Discard takes the place of metrics that nobody has registered.
var Discard, _ = New(prometheus.NewRegistry())

// New registers the metrics.
func New(registry prometheus.Registerer) (*Metrics, error) {
	of := []string{"namespace", "etcd"}
	m := &Metrics{
		members: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "quorate_etcd_members",
			Help: "Number of members by role: voter, learner or unstarted.",
		}, append(of, "role")),
		margin: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "quorate_etcd_quorum_margin",
			Help: "Number of healthy voters minus the quorum size. Negative if the quorum is lost.",
		}, of),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_etcd_refusals_total",
			Help: "Number of reconciles that refused a membership change, by error code.",
		}, append(of, "code")),
		removals: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "quorate_etcd_removals_total", Help: "Number of confirmed member removals."}, of),
		waits: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "quorate_etcd_operation_waiting_seconds",
			Help: "Seconds since the current membership change last made progress. 0 if no change is in progress.",
		}, of),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "quorate_etcd_operation_seconds",
			Help:    "Duration of completed membership changes, in seconds.",
			Buckets: prometheus.ExponentialBuckets(1, 2, 14),
		}, []string{"type"}),
		gauges: map[string]*prometheus.GaugeVec{},
		restores: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_etcdoperations_total",
			Help: "Number of finished EtcdOperations, by kind and phase.",
		}, append(of, "kind", "phase")),
		commands: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "quorate_etcd_recovery_info",
			Help: "Always 1, with status.recoveryCommand as a label. Absent while that field is empty.",
		}, append(of, "command")),
		overrides: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_etcd_overrides_total",
			Help: "Number of times that an annotation that skips a check was found on the Etcd or on one of its objects.",
		}, append(of, "annotation")),
		overridesSince: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "quorate_etcd_override_since_timestamp_seconds",
			Help: "Unix time of the oldest entry of status.overrides with this annotation. Absent if there is none.",
		}, append(of, "annotation")),
	}
	m.perEtcd = []vector{m.members, m.margin, m.refusals, m.removals, m.waits, m.restores, m.commands, m.overrides, m.overridesSince}
	for name, help := range gaugeHelp {
		m.gauges[name] = prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "quorate_etcd_" + name, Help: help}, of)
		m.perEtcd = append(m.perEtcd, m.gauges[name])
	}
	for _, collector := range append(m.perEtcd, m.seconds) {
		if err := registry.Register(collector); err != nil {
			return nil, fmt.Errorf("register the metrics of Etcds: %w", err)
		}
	}
	return m, nil
}

// ObserveMembers records the member list, if there is one.
func (m *Metrics) ObserveMembers(o client.Object, view *etcdclient.View) {
	if view == nil {
		return
	}
	roles := map[string]float64{"voter": 0, "learner": 0, "unstarted": 0}
	for _, member := range view.Members {
		switch {
		case !member.Started:
			roles["unstarted"]++
		case member.Learner:
			roles["learner"]++
		default:
			roles["voter"]++
		}
	}
	for role, n := range roles {
		m.members.WithLabelValues(o.GetNamespace(), o.GetName(), role).Set(n)
	}
	m.margin.WithLabelValues(o.GetNamespace(), o.GetName()).Set(float64(guard.CountOf(view.Members).Margin()))
}

// CountRefusal counts a removal that was withheld.
func (m *Metrics) CountRefusal(o client.Object, code v1alpha1.ErrorCode) {
	m.refusals.WithLabelValues(o.GetNamespace(), o.GetName(), string(code)).Inc()
}

// CountRemoval counts a removal that a member list has confirmed.
func (m *Metrics) CountRemoval(o client.Object) {
	m.removals.WithLabelValues(o.GetNamespace(), o.GetName()).Inc()
}

// ObserveWait records how long the scale operation has made no progress.
func (m *Metrics) ObserveWait(o client.Object, d time.Duration) {
	m.waits.WithLabelValues(o.GetNamespace(), o.GetName()).Set(d.Seconds())
}

// ObserveScaleDuration records a scale operation that has finished.
func (m *Metrics) ObserveScaleDuration(e *v1alpha1.Etcd, d time.Duration) {
	m.waits.WithLabelValues(e.Namespace, e.Name).Set(0)
	m.seconds.WithLabelValues(string(e.Status.ScaleOperation.Type)).Observe(d.Seconds())
}

func (m *Metrics) set(o client.Object, values map[string]int64) {
	for name, value := range values {
		m.gauges[name].WithLabelValues(o.GetNamespace(), o.GetName()).Set(float64(value))
	}
}

// ObserveSpace records the size of the largest database, the quota and the number of alarms.
func (m *Metrics) ObserveSpace(o client.Object, largest guard.Member, quota int64, alarms int) {
	m.set(o, map[string]int64{"database_bytes": largest.DatabaseSize, "database_in_use_bytes": largest.DatabaseInUse, "quota_bytes": quota, "alarms": int64(alarms)})
}

// ObserveCertificates records the first expiry, which is zero without TLS, and how many certificates expire soon.
func (m *Metrics) ObserveCertificates(o client.Object, first time.Time, expiring int) {
	values := map[string]int64{"certificate_expiry_timestamp_seconds": first.Unix(), "expiring_certificates": int64(expiring)}
	if !first.IsZero() {
		m.set(o, values)
	} else {
		for name := range values {
			m.gauges[name].DeleteLabelValues(o.GetNamespace(), o.GetName())
		}
	}
}

// ObserveDeletedVolumes records how many voters have a deleted PVC or PersistentVolume.
func (m *Metrics) ObserveDeletedVolumes(o client.Object, count int) {
	m.set(o, map[string]int64{"terminating_volumes": int64(count)})
}

// CountOverride counts an annotation that skips a check.
func (m *Metrics) CountOverride(o client.Object, annotation string) {
	m.overrides.WithLabelValues(o.GetNamespace(), o.GetName(), annotation).Inc()
}

func (m *Metrics) observeOverrides(e *v1alpha1.Etcd) {
	for _, annotation := range []string{v1alpha1.AnnotationSkipProtection, v1alpha1.AnnotationSkipRestartCheck} {
		m.overrides.WithLabelValues(e.Namespace, e.Name, annotation) // Prometheus sees no increase in a series that begins at 1.
		var times []int64
		for _, o := range e.Status.Overrides {
			if o.Annotation == annotation {
				times = append(times, o.Since.Unix())
			}
		}
		if len(times) == 0 {
			m.overridesSince.DeleteLabelValues(e.Namespace, e.Name, annotation)
		} else {
			m.overridesSince.WithLabelValues(e.Namespace, e.Name, annotation).Set(float64(slices.Min(times)))
		}
	}
}

// ObserveStatus records the status at the end of a reconcile. An Etcd that is not meant to serve
// has no gauges of its health, so that it raises no alert about that.
func (m *Metrics) ObserveStatus(e *v1alpha1.Etcd) {
	m.observeOverrides(e)
	ready := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady)
	if ready == nil {
		return
	}
	m.commands.DeletePartialMatch(prometheus.Labels{"namespace": e.Namespace, "etcd": e.Name})
	if command := e.Status.RecoveryCommand; command != "" {
		m.commands.WithLabelValues(e.Namespace, e.Name, command).Set(1)
	}
	number := map[bool]int64{true: 1}
	if ready.Reason == v1alpha1.ReasonHibernated || ready.Reason == v1alpha1.ReasonDecommissioned || e.Status.ClusterID == "" {
		for _, g := range m.gauges {
			g.DeleteLabelValues(e.Namespace, e.Name)
		}
	} else {
		var unhealthy int64
		for _, member := range e.Status.Members {
			unhealthy += number[!member.Healthy]
		}
		m.set(e, map[string]int64{
			"quorate":           number[meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionQuorate)],
			"unhealthy_members": unhealthy,
			"needs_recovery":    number[ready.Reason == v1alpha1.ReasonVolumesLost],
		})
		m.set(e, map[string]int64{"volume_space_low": number[meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionVolumeSpaceLow)]})
		m.set(e, map[string]int64{"data_disputed": number[e.Status.Repair.DataDisputed], "data_overwritten": number[!e.Status.Repair.OverwrittenDispute.IsZero()]})
	}
	m.set(e, map[string]int64{"blocked": number[meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionStalled) || len(e.Status.LastErrors) > 0]})
}

// CountOperation counts an EtcdOperation if it has ended, unless it was a dry run.
func (m *Metrics) CountOperation(op *v1alpha1.EtcdOperation) {
	if keys := op.Spec.RestoreKeys; op.Ended() && (keys == nil || !keys.DryRun) {
		m.restores.WithLabelValues(op.Namespace, op.Spec.EtcdRef.Name, op.Spec.Kind, string(op.Status.Phase)).Inc()
	}
}

// Forget drops the series of an Etcd that is gone.
func (m *Metrics) Forget(owner types.NamespacedName) {
	for _, collector := range m.perEtcd {
		collector.DeletePartialMatch(prometheus.Labels{"namespace": owner.Namespace, "etcd": owner.Name})
	}
}
