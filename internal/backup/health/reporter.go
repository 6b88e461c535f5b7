// Package health turns the outcome of a backup's cycle into conditions and metrics, for the controller and for quorate backup run.
package health

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/conditions"
)

// The kinds of backups, as logs and metrics name them.
const (
	EtcdKind     = "etcdbackup"
	TalosKind    = "talosetcdbackup"
	ExternalKind = "externaletcdbackup"
)

// Conditions edits the conditions of a status, and records events.
type Conditions interface {
	Condition(kind string) *metav1.Condition
	SetCondition(kind string, is bool, reason, message string)
	RemoveConditions(kinds ...string)
	// Report sets a condition that has the message of a problem, and returns that message.
	Report(kind string, is metav1.ConditionStatus, reason string, p v1alpha1.Problem) string
	Record(eventType, reason, text string)
	Warn(reason, text string)
}

// Reporter reports on one backup. Its Conditions are those of Status.
type Reporter struct {
	Conditions
	Status  *engine.Status
	Engine  *engine.Engine
	Metrics Series
	Clock   clock.PassiveClock

	Kind    string
	Names   backup.Names
	Policy  backup.Policy
	Created time.Time
	Scratch string
}

// ReportCycle sets all conditions and gauges. reportSource sets the conditions that only one kind of backup has.
func (r Reporter) ReportCycle(out *engine.Outcome, reportSource func(*backup.Catalog)) {
	s, before := summary{r, out}, slices.Clone(r.Status.Conditions)
	s.reportMerges()
	s.setReady()
	s.judgeRecording(r.DescribeRecording(), r.Engine.Recorder() != nil)
	s.setProgress()
	s.reportAlterations()
	s.warnOfLowSpace()
	s.reportRetention()
	if out.Catalog != nil {
		reportSource(out.Catalog)
		r.Metrics.observeCatalog(out.Catalog, r.Clock.Now())
	}
	r.Metrics.observeSchedule(out.NextScheduled, out.Problem != nil && out.Problem.Reason == v1alpha1.ReasonHibernated)
	r.Metrics.ObserveConditions(r.Status.Conditions)
	s.recordReady(meta.FindStatusCondition(before, v1alpha1.ConditionReady))
	s.warnOfAltered(before)
}

// DescribeRecording sets status.continuous, the condition Recording and the metric of the lag. It returns the parts of the
// condition's message, which are empty if it has not set the condition.
func (r Reporter) DescribeRecording() v1alpha1.Problem {
	if r.Policy.Continuous == nil {
		r.RemoveConditions(v1alpha1.ConditionRecording)
		r.Metrics.ForgetRecording()
	}
	health, ok := r.Engine.DescribeRecording(r.Status, r.Policy, r.Clock.Now())
	if !ok {
		return v1alpha1.Problem{}
	}
	r.Report(v1alpha1.ConditionRecording, conditions.StatusOf(health.Reason == v1alpha1.ReasonRecording), health.Reason, health.Described())
	if engine.IsIdle(health.Reason) {
		r.Metrics.ForgetRecording()
		return health.Described()
	}
	behindSince := cmp.Or(r.Status.Continuous.RecordedUntil, &r.Condition(v1alpha1.ConditionRecording).LastTransitionTime)
	r.Metrics.observeRecording(r.Policy.Interval(), max(0, r.Clock.Since(behindSince.Time)))
	return health.Described()
}
