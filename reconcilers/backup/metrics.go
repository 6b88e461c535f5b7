package backup

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
)

// Metrics are the reconciler's. A nil one counts nothing.
type Metrics struct{ etcd, talos, external *kindMetrics }

// kindMetrics are the metrics of one kind of backup.
type kindMetrics struct {
	snapshots *prometheus.GaugeVec
	newest    *prometheus.GaugeVec
	due       *prometheus.GaugeVec
	size      *prometheus.GaugeVec
	lasted    *prometheus.GaugeVec
	attempts  *prometheus.CounterVec
	unproved  *prometheus.GaugeVec
	failing   *prometheus.GaugeVec
	unmerged  *prometheus.GaugeVec
	markers   *prometheus.GaugeVec
	vanished  *prometheus.CounterVec
	lag       *prometheus.GaugeVec
	interval  *prometheus.GaugeVec
	gaps      *prometheus.CounterVec

	restoreNotReady, retentionFailed, expiring *prometheus.GaugeVec
	// Only an ExternalEtcdBackup sets these.
	certificateExpiring, replaced, endpointsOutdated *prometheus.GaugeVec
}

// vector is a gauge or a counter.
type vector interface {
	prometheus.Collector
	DeletePartialMatch(prometheus.Labels) int
}

// all returns the metrics that a kind of backup sets.
func (m *kindMetrics) all(kind string) []vector {
	own := map[string][]vector{etcdKind: {m.unmerged}, talosKind: {m.markers}, externalKind: {m.certificateExpiring, m.replaced, m.endpointsOutdated}}
	return append(own[kind], m.snapshots, m.newest, m.due, m.size, m.lasted, m.attempts, m.unproved, m.failing, m.vanished,
		m.lag, m.interval, m.gaps, m.restoreNotReady, m.retentionFailed, m.expiring)
}

// NewMetrics registers them.
func NewMetrics(registry prometheus.Registerer) (*Metrics, error) {
	talos, err := newKindMetrics(registry, talosKind)
	if err != nil {
		return nil, err
	}
	etcd, err := newKindMetrics(registry, etcdKind)
	if err != nil {
		return nil, err
	}
	external, err := newKindMetrics(registry, externalKind)
	if err != nil {
		return nil, err
	}
	return &Metrics{etcd, talos, external}, nil
}

func (m *Metrics) of(b v1alpha1.Backup) *kindMetrics {
	switch kindOf(b) {
	case etcdKind:
		return m.etcd
	case externalKind:
		return m.external
	}
	return m.talos
}

func newKindMetrics(registry prometheus.Registerer, kind string) (*kindMetrics, error) {
	of := []string{"namespace", kind}
	gauge := func(name, help string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "quorate_" + kind + "_" + name, Help: help}, of)
	}
	dueHelp := "Unix time at which the next scheduled snapshot is due."
	if kind == etcdKind {
		dueHelp += " It is absent while the Etcd is hibernated."
	}
	m := &kindMetrics{
		snapshots: gauge("snapshots", "Number of complete snapshots in the store."),
		newest:    gauge("newest_timestamp_seconds", "Unix time at which the latest complete snapshot was taken, or 0 if there is none."),
		due:       gauge("due_timestamp_seconds", dueHelp),
		size:      gauge("newest_bytes", "Stored size of the latest complete snapshot, in bytes."),
		lasted:    gauge("last_duration_seconds", "Duration of the last snapshot attempt in seconds, including verification."),
		attempts: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_" + kind + "_attempts_total", Help: "Number of snapshot attempts by result: proved (taken and verified) or failed.",
		}, append(of[:2:2], "result")),
		unproved: gauge("unproved_snapshots", "Number of snapshots in the store that are untrusted because they are unsigned or were modified."),
		failing:  gauge("failing", "1 if snapshots cannot be taken, otherwise 0."),
		unmerged: gauge("merge_failed", "1 if the two parts of a safety snapshot cannot be merged, otherwise 0."),
		markers:  gauge("unproved_markers", "1 if the store contains a restore marker that is ignored because it cannot be verified, otherwise 0."),
		vanished: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_" + kind + "_vanished_snapshots_total", Help: "Number of snapshots that disappeared from the store without being deleted by Quorate.",
		}, of),
		lag:      gauge("recording_lag_seconds", "Seconds since the last time that can be restored from a continuous backup. It is absent during hibernation and restores."),
		interval: gauge("recording_interval_seconds", "The interval of a continuous backup, in seconds."),
		gaps: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_" + kind + "_recording_gaps_total", Help: "Number of times that a continuous backup missed changes, or found recorded ones damaged.",
		}, of),
		restoreNotReady: gauge("restore_not_ready", "1 if the store lacks something that a restore needs, or could not be checked, otherwise 0."),
		retentionFailed: gauge("retention_failed", "1 if old snapshots cannot be deleted, or the bucket's lifecycle rule does not fit the spec, otherwise 0."),
		expiring:        gauge("snapshots_expiring", "1 if the bucket's lifecycle rule will soon delete a snapshot that no newer one replaces, otherwise 0."),

		certificateExpiring: gauge("certificate_expiring", "1 if the client certificate or the CA for an external cluster expires soon, otherwise 0."),
		replaced:            gauge("cluster_replaced", "1 if an external cluster was restored, emptied or replaced in the last 24 hours, otherwise 0."),
		endpointsOutdated:   gauge("endpoints_outdated", "1 if the endpoints of an external cluster name no member, or also another cluster, otherwise 0."),
	}
	for _, collector := range m.all(kind) {
		if err := registry.Register(collector); err != nil {
			return nil, fmt.Errorf("register the backup metrics: %w", err)
		}
	}
	return m, nil
}

// observe takes what the store has.
func (m *Metrics) observe(b v1alpha1.Backup, seen *backup.Catalog, now time.Time) {
	if m == nil {
		return
	}
	var at, size float64
	if e := seen.Newest(now); e != nil {
		at, size = float64(e.Time.Unix()), float64(e.Size)
	}
	m.of(b).snapshots.WithLabelValues(b.GetNamespace(), b.GetName()).Set(float64(len(seen.Listed())))
	m.of(b).newest.WithLabelValues(b.GetNamespace(), b.GetName()).Set(at)
	m.of(b).size.WithLabelValues(b.GetNamespace(), b.GetName()).Set(size)
	m.of(b).unproved.WithLabelValues(b.GetNamespace(), b.GetName()).Set(float64(len(seen.Untrusted)))
}

// scheduled records when the next snapshot is due. A reconcile that ended before it knew keeps the last value.
func (m *Metrics) scheduled(b v1alpha1.Backup, due time.Time, hibernated bool) {
	switch {
	case m == nil:
	case hibernated:
		m.of(b).due.DeleteLabelValues(b.GetNamespace(), b.GetName())
	case !due.IsZero():
		m.of(b).due.WithLabelValues(b.GetNamespace(), b.GetName()).Set(float64(due.Unix()))
	}
}

// lost counts snapshots that somebody else removed. None makes a row of 0, from which a rise
// can be seen.
func (m *Metrics) lost(b v1alpha1.Backup, snapshots int) {
	if m != nil {
		m.of(b).vanished.WithLabelValues(b.GetNamespace(), b.GetName()).Add(float64(snapshots))
	}
}

// recording records the lag of a continuous backup. An interval of 0 means that nothing should be recorded.
func (m *Metrics) recording(b v1alpha1.Backup, interval, lag time.Duration) {
	switch {
	case m == nil:
	case interval == 0:
		m.of(b).lag.DeleteLabelValues(b.GetNamespace(), b.GetName())
		m.of(b).interval.DeleteLabelValues(b.GetNamespace(), b.GetName())
	default:
		m.of(b).lag.WithLabelValues(b.GetNamespace(), b.GetName()).Set(lag.Seconds())
		m.of(b).interval.WithLabelValues(b.GetNamespace(), b.GetName()).Set(interval.Seconds())
		m.gap(b, 0) // A rise shows only in a series that exists.
	}
}

func (m *Metrics) gap(b v1alpha1.Backup, gaps int) {
	if m != nil {
		m.of(b).gaps.WithLabelValues(b.GetNamespace(), b.GetName()).Add(float64(gaps))
	}
}

// observeConditions records the conditions that have an alert. Ready must be set.
func (m *Metrics) observeConditions(b v1alpha1.Backup) {
	if m == nil {
		return
	}
	set := func(gauge *prometheus.GaugeVec, isTrue bool) {
		value := 0.0
		if isTrue {
			value = 1
		}
		gauge.WithLabelValues(b.GetNamespace(), b.GetName()).Set(value)
	}
	k, all := m.of(b), b.BackupStatus().Conditions
	ready, restoreReady := meta.FindStatusCondition(all, v1alpha1.ConditionReady), meta.FindStatusCondition(all, v1alpha1.ConditionRestoreReady)
	set(k.failing, ready.Status != metav1.ConditionTrue && ready.Reason != v1alpha1.ReasonNoSnapshot && ready.Reason != v1alpha1.ReasonNotRecording)
	set(k.restoreNotReady, restoreReady != nil && restoreReady.Status != metav1.ConditionTrue)
	set(k.retentionFailed, meta.IsStatusConditionTrue(all, v1alpha1.ConditionRetentionFailed))
	set(k.expiring, meta.IsStatusConditionTrue(all, v1alpha1.ConditionSnapshotsExpiring))
	switch kindOf(b) {
	case talosKind:
		set(k.markers, meta.IsStatusConditionTrue(all, v1alpha1.ConditionMarkerUnproved))
	case externalKind:
		set(k.certificateExpiring, meta.IsStatusConditionTrue(all, v1alpha1.ConditionCertificateExpiring))
		set(k.replaced, meta.IsStatusConditionTrue(all, v1alpha1.ConditionClusterReplaced))
		set(k.endpointsOutdated, meta.IsStatusConditionTrue(all, v1alpha1.ConditionEndpointsOutdated))
	default:
		set(k.unmerged, meta.IsStatusConditionTrue(all, v1alpha1.ConditionMergeFailed))
	}
}

// took counts an attempt.
func (m *Metrics) took(b v1alpha1.Backup, d time.Duration, err error) {
	if m == nil {
		return
	}
	result := "proved"
	if err != nil {
		result = "failed"
	}
	m.of(b).lasted.WithLabelValues(b.GetNamespace(), b.GetName()).Set(d.Seconds())
	m.of(b).attempts.WithLabelValues(b.GetNamespace(), b.GetName(), result).Inc()
}

// forget drops the rows of a backup that is gone. b only tells its kind.
func (m *Metrics) forget(b v1alpha1.Backup, name types.NamespacedName) {
	if m == nil {
		return
	}
	for _, v := range m.of(b).all(kindOf(b)) {
		v.DeletePartialMatch(prometheus.Labels{"namespace": name.Namespace, kindOf(b): name.Name})
	}
}
