package standalone

import (
	"io"
	"log/slog"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/conditions"
)

// newLogger removes gRPC's details from every message and error.
func newLogger(w io.Writer) *slog.Logger {
	shorten := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key != slog.MessageKey && a.Key != "error" && a.Key != "err" {
			return a
		}
		return slog.String(a.Key, conditions.WithoutRPC(a.Value.String()))
	}
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{ReplaceAttr: shorten}))
}

// isNews reports whether the state of a subject has changed since the last call. The lock must be held.
func (r *runner) isNews(subject, state string) bool {
	was := r.logged[subject]
	r.logged[subject] = state
	return was != state
}

// warnings are the conditions that exist only while something is wrong.
var warnings = []string{
	v1alpha1.ConditionSnapshotsUnproved, v1alpha1.ConditionSnapshotsVanished, v1alpha1.ConditionSnapshotsExpiring,
	v1alpha1.ConditionConcurrentHistory, v1alpha1.ConditionRetentionFailed, v1alpha1.ConditionScratchSpaceLow,
	v1alpha1.ConditionCertificateExpiring, v1alpha1.ConditionEndpointsOutdated, v1alpha1.ConditionClusterReplaced,
	v1alpha1.ConditionMemberUnreachable,
}

// logStatus logs what has changed. The lock must be held.
func (r *runner) logStatus(status *engine.Status) {
	ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady)
	switch {
	case ready.Status == metav1.ConditionTrue || ready.Reason == v1alpha1.ReasonNotRecording:
		if r.isNews(ready.Type, "") {
			r.log.Info("the problem has ended", "condition", ready.Type)
		}
	case ready.Reason != v1alpha1.ReasonNoSnapshot && r.isNews(ready.Type, ready.Message):
		r.log.Error(ready.Message, "condition", ready.Type, "reason", ready.Reason)
	}
	r.logRecording(status)
	for _, kind := range warnings {
		switch c := meta.FindStatusCondition(status.Conditions, kind); {
		case c == nil && r.isNews(kind, ""):
			r.log.Info("the problem has ended", "condition", kind)
		case c != nil && r.isNews(kind, c.Message):
			r.log.Warn(c.Message, "condition", kind)
		}
	}
	for _, s := range status.Snapshots {
		if s.KeptUntil != nil && r.isNews(s.Name, "put back") {
			r.log.Info("keeping a snapshot that was put back", "name", s.Name, "until", conditions.Time(s.KeptUntil.Time))
		}
	}
}

// logRecording logs a failure once for each reason, because its message can change with every attempt. The lock must be held.
func (r *runner) logRecording(status *engine.Status) {
	c := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionRecording)
	switch {
	case c == nil || c.Reason == engine.ReasonStarting:
	case c.Reason == v1alpha1.ReasonAwaitingSnapshot && len(status.Snapshots) == 0: // The first one is being taken, or Ready says why not.
	case c.Status == metav1.ConditionTrue || c.Reason == v1alpha1.ReasonAwaitingSnapshot:
		if r.isNews(c.Type, c.Message) {
			r.log.Info(c.Message, "condition", c.Type)
		}
	case r.isNews(c.Type, c.Reason) && c.Message != r.logged[v1alpha1.ConditionReady]:
		r.log.Error(c.Message, "condition", c.Type, "reason", c.Reason)
	}
}

// logOtherCommands warns once of each history and each policy whose snapshots the command leaves alone. The lock must be held.
func (r *runner) logOtherCommands(catalog *backup.Catalog) {
	for _, e := range slices.Concat(catalog.Taken, catalog.Concurrent) {
		switch {
		case !e.IsOfOtherWriter || e.Writer == nil:
		case e.EtcdUID == catalog.Current.EtcdUID && r.isNews(e.Writer.Policy, "kept"):
			r.log.Warn("Snapshots that were taken with other flags are not pruned. If no other command needs them, pass --override-retention.",
				"newest", e.Name, "flags", e.Writer.Policy, "window", time.Duration(e.Writer.WindowSeconds)*time.Second)
		case !e.IsWrittenBy(r.config.Writer) && r.isNews(e.EtcdUID, "kept"):
			r.log.Warn("The history of another machine, or of other endpoints, is not pruned. If these change for one etcd, pass a fixed --writer. "+
				"To delete the history, run quorate backup delete --snapshot "+e.Name+" --history with the same --store and --identity.",
				"writer", e.Writer.ID)
		}
	}
}

func (r *runner) logSchedule() {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.outcome.RetryAt
	if next.IsZero() {
		next = r.outcome.ExpectedSnapshot()
	}
	if next.After(time.Now()) && r.isNews("schedule", conditions.Time(next)) {
		r.log.Info("waiting for the next snapshot", "due", conditions.Time(next))
	}
}

// conditionsOf implements health.Conditions. It drops the events, each of which repeats a condition that is logged.
type conditionsOf struct{ status *engine.Status }

func (c conditionsOf) Condition(kind string) *metav1.Condition {
	return meta.FindStatusCondition(c.status.Conditions, kind)
}

func (c conditionsOf) SetCondition(kind string, is bool, reason, message string) {
	c.Report(kind, conditions.StatusOf(is), reason, v1alpha1.Problem{Cause: message})
}

func (c conditionsOf) Report(kind string, is metav1.ConditionStatus, reason string, p v1alpha1.Problem) string {
	message := conditions.Describe(p)
	meta.SetStatusCondition(&c.status.Conditions, metav1.Condition{Type: kind, Status: is, Reason: reason, Message: message})
	return message
}

func (c conditionsOf) RemoveConditions(kinds ...string) {
	for _, kind := range kinds {
		meta.RemoveStatusCondition(&c.status.Conditions, kind)
	}
}

func (conditionsOf) Record(_, _, _ string) {}

func (conditionsOf) Warn(_, _ string) {}
