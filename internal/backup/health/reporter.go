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
	// Explain returns the message of a problem, and keeps its parts for status.problems.
	Explain(v1alpha1.Problem) string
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

// Report sets all conditions and gauges. reportSource sets the conditions that only one kind of backup has.
func (r Reporter) Report(out *engine.Outcome, reportSource func(*backup.Catalog)) {
	s, before := summary{r, out}, slices.Clone(r.Status.Conditions)
	if out.Problem != nil {
		r.Explain(out.Problem.Described()) // Several conditions get its text.
	}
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
	r.SetCondition(v1alpha1.ConditionRecording, health.Reason == v1alpha1.ReasonRecording, health.Reason, r.Explain(health.Described()))
	if engine.IsIdle(health.Reason) {
		r.Metrics.ForgetRecording()
		return health.Described()
	}
	behindSince := cmp.Or(r.Status.Continuous.RecordedUntil, &r.Condition(v1alpha1.ConditionRecording).LastTransitionTime)
	r.Metrics.observeRecording(r.Policy.Interval(), max(0, r.Clock.Since(behindSince.Time)))
	return health.Described()
}
