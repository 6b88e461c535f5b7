package health

import (
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
)

// Metrics are the metrics of one kind of backup.
type Metrics struct {
	kind string

	snapshots *prometheus.GaugeVec
	newest    *prometheus.GaugeVec
	due       *prometheus.GaugeVec
	size      *prometheus.GaugeVec
	lasted    *prometheus.GaugeVec
	attempts  *prometheus.CounterVec
	unproved  *prometheus.GaugeVec
	failing   *prometheus.GaugeVec
	unmerged  *prometheus.GaugeVec
	etcd      *prometheus.GaugeVec
	markers   *prometheus.GaugeVec
	vanished  *prometheus.CounterVec
	lag       *ageGauge
	interval  *prometheus.GaugeVec
	gaps      *prometheus.CounterVec

	restoreNotReady, retentionFailed, expiring, concurrent *prometheus.GaugeVec
	// Only an ExternalEtcdBackup sets these.
	certificateExpiring, replaced, endpointsOutdated *prometheus.GaugeVec
}

// vector is a gauge or a counter.
type vector interface {
	prometheus.Collector
	DeletePartialMatch(prometheus.Labels) int
}

// all returns the metrics that a kind of backup sets.
func (m *Metrics) all() []vector {
	own := map[string][]vector{
		EtcdKind: {m.unmerged, m.etcd}, TalosKind: {m.markers}, ExternalKind: {m.certificateExpiring, m.replaced, m.endpointsOutdated},
	}
	return append(own[m.kind], m.snapshots, m.newest, m.due, m.size, m.lasted, m.attempts, m.unproved, m.failing, m.vanished,
		m.lag, m.interval, m.gaps, m.restoreNotReady, m.retentionFailed, m.expiring, m.concurrent)
}

// NewMetrics registers the metrics of a kind.
func NewMetrics(registry prometheus.Registerer, kind string) (*Metrics, error) {
	of := []string{"namespace", kind}
	gauge := func(name, help string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "quorate_" + kind + "_" + name, Help: help}, of)
	}
	dueHelp := "Unix time at which the next scheduled snapshot is due."
	if kind == EtcdKind {
		dueHelp += " It is absent while the Etcd is hibernated."
	}
	const lagHelp = "Seconds since the last time that can be restored from a continuous backup. " +
		"It is absent during hibernation and restores."
	m := &Metrics{
		kind:      kind,
		snapshots: gauge("snapshots", "Number of complete snapshots in the store."),
		newest:    gauge("newest_timestamp_seconds", "Unix time at which the latest complete snapshot was taken, or 0 if there is none."),
		due:       gauge("due_timestamp_seconds", dueHelp),
		size:      gauge("newest_bytes", "Stored size of the latest complete snapshot, in bytes."),
		lasted:    gauge("last_duration_seconds", "Duration of the last snapshot attempt in seconds, including verification."),
		attempts: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_" + kind + "_attempts_total", Help: "Number of snapshot attempts by result: proved (taken and verified) or failed.",
		}, append(of[:2:2], "result")),
		etcd: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "quorate_" + kind + "_info", Help: "Always 1, with the name of the Etcd that is backed up as a label.",
		}, append(of[:2:2], "etcd")),
		unproved: gauge("unproved_snapshots", "Number of snapshots in the store that are untrusted because they are unsigned or were modified."),
		failing:  gauge("failing", "1 if snapshots cannot be taken, otherwise 0."),
		unmerged: gauge("merge_failed", "1 if the two parts of a safety snapshot cannot be merged, otherwise 0."),
		markers:  gauge("unproved_markers", "1 if the store contains a restore marker that is ignored because it cannot be verified, otherwise 0."),
		vanished: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_" + kind + "_vanished_snapshots_total", Help: "Number of snapshots that disappeared from the store without being deleted by Quorate.",
		}, of),
		lag:      &ageGauge{GaugeVec: gauge("recording_lag_seconds", lagHelp), since: map[Series]time.Time{}},
		interval: gauge("recording_interval_seconds", "The interval of a continuous backup, in seconds."),
		gaps: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_" + kind + "_recording_gaps_total", Help: "Number of times that a continuous backup missed changes, or found recorded ones damaged.",
		}, of),
		restoreNotReady: gauge("restore_not_ready", "1 if the store lacks something that a restore needs, or could not be checked, otherwise 0."),
		retentionFailed: gauge("retention_failed", "1 if old snapshots cannot be deleted, or the bucket's lifecycle rule does not fit the spec, otherwise 0."),
		expiring:        gauge("snapshots_expiring", "1 if the bucket's lifecycle rule will soon delete a snapshot that no newer one replaces, otherwise 0."),
		concurrent:      gauge("concurrent_history", "1 if another cluster with the same name and keys writes into the prefix, otherwise 0."),

		certificateExpiring: gauge("certificate_expiring", "1 if the client certificate or the CA for an external cluster expires soon, otherwise 0."),
		replaced:            gauge("cluster_replaced", "1 if an external cluster was restored, emptied or replaced in the last 24 hours, otherwise 0."),
		endpointsOutdated:   gauge("endpoints_outdated", "1 if the endpoints of an external cluster name no member, or also another cluster, otherwise 0."),
	}
	for _, collector := range m.all() {
		if err := registry.Register(collector); err != nil {
			return nil, fmt.Errorf("register the backup metrics: %w", err)
		}
	}
	return m, nil
}

// ageGauge computes its values at each scrape, so that a backup that hangs does not look current.
type ageGauge struct {
	*prometheus.GaugeVec

	mu    sync.Mutex
	since map[Series]time.Time
}

// Collect implements prometheus.Collector.
func (g *ageGauge) Collect(to chan<- prometheus.Metric) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.GaugeVec.Reset()
	for s, since := range g.since {
		s.set(g.GaugeVec, time.Since(since).Seconds())
	}
	g.GaugeVec.Collect(to)
}

// Reset deletes all series.
func (g *ageGauge) Reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	clear(g.since)
}

func (g *ageGauge) setAge(s Series, age time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.since[s] = time.Now().Add(-age)
}

func (g *ageGauge) remove(s Series) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.since, s)
}

// Series are the metrics of one backup. The zero value records nothing.
type Series struct {
	metrics         *Metrics
	namespace, name string
}

// Of returns the series of a backup.
func (m *Metrics) Of(namespace, name string) Series { return Series{m, namespace, name} }

func (s Series) set(gauge *prometheus.GaugeVec, value float64) {
	gauge.WithLabelValues(s.namespace, s.name).Set(value)
}

// ObserveEtcd records which Etcd an EtcdBackup is for. A backup that is recreated with the same name can be for another one.
func (s Series) ObserveEtcd(name string) {
	if m := s.metrics; m != nil && m.kind == EtcdKind {
		m.etcd.DeletePartialMatch(prometheus.Labels{"namespace": s.namespace, m.kind: s.name})
		m.etcd.WithLabelValues(s.namespace, s.name, name).Set(1)
	}
}

func (s Series) observeCatalog(catalog *backup.Catalog, now time.Time) {
	m := s.metrics
	if m == nil {
		return
	}
	var at, size float64
	if e := catalog.Newest(now); e != nil {
		at, size = float64(e.Time.Unix()), float64(e.Size)
	}
	s.set(m.snapshots, float64(len(catalog.Listed())))
	s.set(m.newest, at)
	s.set(m.size, size)
	s.set(m.unproved, float64(len(catalog.Untrusted)))
}

// observeSchedule records when the next snapshot is due. A cycle that ended before it knew keeps the last value.
func (s Series) observeSchedule(due time.Time, isHibernated bool) {
	switch {
	case s.metrics == nil:
	case isHibernated:
		s.metrics.due.DeleteLabelValues(s.namespace, s.name)
	case !due.IsZero():
		s.set(s.metrics.due, float64(due.Unix()))
	}
}

func (s Series) observeRecording(interval, lag time.Duration) {
	if s.metrics != nil {
		s.metrics.lag.setAge(s, lag)
		s.set(s.metrics.interval, interval.Seconds())
		s.CountGaps(0) // A rise shows only in a series that exists.
	}
}

// ObserveConditions records the conditions that have an alert.
func (s Series) ObserveConditions(all []metav1.Condition) {
	m := s.metrics
	if m == nil {
		return
	}
	set := func(gauge *prometheus.GaugeVec, isTrue bool) {
		value := 0.0
		if isTrue {
			value = 1
		}
		s.set(gauge, value)
	}
	ready, restoreReady := meta.FindStatusCondition(all, v1alpha1.ConditionReady), meta.FindStatusCondition(all, v1alpha1.ConditionRestoreReady)
	isUnready := ready != nil && ready.Status != metav1.ConditionTrue
	set(m.failing, isUnready && ready.Reason != v1alpha1.ReasonNoSnapshot && ready.Reason != v1alpha1.ReasonNotRecording)
	set(m.restoreNotReady, restoreReady != nil && restoreReady.Status != metav1.ConditionTrue)
	set(m.retentionFailed, meta.IsStatusConditionTrue(all, v1alpha1.ConditionRetentionFailed))
	set(m.expiring, meta.IsStatusConditionTrue(all, v1alpha1.ConditionSnapshotsExpiring))
	set(m.concurrent, meta.IsStatusConditionTrue(all, v1alpha1.ConditionConcurrentHistory))
	switch m.kind {
	case TalosKind:
		set(m.markers, meta.IsStatusConditionTrue(all, v1alpha1.ConditionMarkerUnproved))
	case ExternalKind:
		set(m.certificateExpiring, meta.IsStatusConditionTrue(all, v1alpha1.ConditionCertificateExpiring))
		set(m.replaced, meta.IsStatusConditionTrue(all, v1alpha1.ConditionClusterReplaced))
		set(m.endpointsOutdated, meta.IsStatusConditionTrue(all, v1alpha1.ConditionEndpointsOutdated))
	default:
		set(m.unmerged, meta.IsStatusConditionTrue(all, v1alpha1.ConditionMergeFailed))
	}
}

// CountVanished counts snapshots that somebody else has deleted. A count of 0 creates the series, so that a rise shows.
func (s Series) CountVanished(snapshots int) {
	if s.metrics != nil {
		s.metrics.vanished.WithLabelValues(s.namespace, s.name).Add(float64(snapshots))
	}
}

// CountGaps counts periods whose changes were missed or damaged.
func (s Series) CountGaps(gaps int) {
	if s.metrics != nil {
		s.metrics.gaps.WithLabelValues(s.namespace, s.name).Add(float64(gaps))
	}
}

// CountAttempt counts an attempt to take a snapshot.
func (s Series) CountAttempt(took time.Duration, err error) {
	if s.metrics == nil {
		return
	}
	result := "proved"
	if err != nil {
		result = "failed"
	}
	s.set(s.metrics.lasted, took.Seconds())
	s.metrics.attempts.WithLabelValues(s.namespace, s.name, result).Inc()
}

// ForgetRecording is for a backup that has nothing to record.
func (s Series) ForgetRecording() {
	if s.metrics != nil {
		s.metrics.lag.remove(s)
		s.metrics.interval.DeleteLabelValues(s.namespace, s.name)
	}
}

// Forget is for a backup that is gone.
func (s Series) Forget() {
	if s.metrics == nil {
		return
	}
	s.ForgetRecording()
	for _, v := range s.metrics.all() {
		v.DeletePartialMatch(prometheus.Labels{"namespace": s.namespace, s.metrics.kind: s.name})
	}
}
