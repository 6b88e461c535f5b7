package health

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// summary turns the outcome of a cycle into conditions.
type summary struct {
	Reporter
	out *engine.Outcome
}

// reportMerges sets MergeFailed, which lasts until a merge succeeds or no record is left.
func (c *summary) reportMerges() {
	catalog, failure := c.out.Catalog, c.out.MergeFailure
	switch {
	case catalog != nil && catalog.RecordsErr == nil && len(catalog.Records) == 0, failure != nil && failure.Cause == "":
		c.RemoveConditions(v1alpha1.ConditionMergeFailed)
	case failure != nil:
		text := conditions.WithMessage(*failure).Message
		if was := c.Condition(v1alpha1.ConditionMergeFailed); was == nil || was.Message != text {
			c.Warn(v1alpha1.ConditionMergeFailed, text)
		}
		c.Report(v1alpha1.ConditionMergeFailed, metav1.ConditionTrue, v1alpha1.ReasonSnapshotFailed, *failure)
	}
}

// setReady sets Ready. Hibernation, or a restore that is not overdue, changes nothing about the last snapshot;
// after a failure Ready stays False until one is taken.
func (c *summary) setReady() {
	switch ready := c.Condition(v1alpha1.ConditionReady); {
	case c.out.Problem != nil && c.out.Problem.Reason == v1alpha1.ReasonEtcdNotRunning && len(c.out.Catalog.Taken) == 0: // Both may be new.
		c.SetCondition(v1alpha1.ConditionReady, false, v1alpha1.ReasonNoSnapshot, c.out.Problem.Text)
	case c.out.Problem != nil && (c.out.Problem.IsOverdue ||
		c.out.Problem.Reason != v1alpha1.ReasonRestoreInProgress && c.out.Problem.Reason != v1alpha1.ReasonHibernated):
		c.Report(v1alpha1.ConditionReady, metav1.ConditionFalse, c.out.Problem.Reason, c.out.Problem.Described())
	case !c.out.RetryAt.IsZero() && ready != nil && ready.Status == metav1.ConditionFalse:
		// The condition keeps the cause until the next attempt.
	case c.out.Catalog == nil || len(c.out.Catalog.Listed()) == 0:
		text := "The store has no snapshots yet."
		if c.out.Catalog != nil && len(c.out.Catalog.NotTaken) > 0 {
			text = "The store has only imported or derived snapshots."
		}
		c.SetCondition(v1alpha1.ConditionReady, false, v1alpha1.ReasonNoSnapshot, text+c.nextText())
	case c.out.HasV2Keys:
		c.Report(v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonV2KeysLeftOut, v1alpha1.Problem{
			Cause: "Snapshots are taken, but etcd runs with --enable-v2, and may have keys in its v2 store.",
			Risk:  "No snapshot contains those keys, so a restore loses them.",
			Steps: conditions.Do("Move the keys that you need to the v3 API. Then delete the others, or restart etcd without --enable-v2"),
		})
	default:
		c.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonSnapshotProved,
			c.newest()+c.nextText()+earlierText(c.Kind, c.out.EarlierEtcds, c.out.Catalog.Taken[0].Meta))
	}
}

func (c *summary) newest() string {
	e := c.out.Catalog.Newest(c.Clock.Now())
	if e == nil {
		e = &c.out.Catalog.Taken[0]
	}
	if e.InParts && c.Condition(v1alpha1.ConditionMergeFailed) != nil {
		return fmt.Sprintf("Snapshots: %d. The latest, %s, has revision %d; "+
			"its two parts are not merged, see the condition MergeFailed.", len(c.out.Catalog.Listed()), e.Name, e.Revision)
	}
	if e.InParts {
		return fmt.Sprintf("Snapshots: %d. The latest, %s, has revision %d; "+
			"it is verified, and its two parts are merged after the restore.", len(c.out.Catalog.Listed()), e.Name, e.Revision)
	}
	var members []string
	for _, m := range e.Members {
		members = append(members, m.Name)
	}
	text := fmt.Sprintf("Snapshots: %d. The latest, %s, has %d keys at revision %d and members %s", len(c.out.Catalog.Listed()),
		e.Name, e.Keys, e.Revision, strings.Join(members, ", "))
	if e.Verified == nil {
		return text + "; it has not been verified."
	}
	if e.DataDisputed {
		return text + "; it is verified. " + snapshot.DisputedWarning
	}
	if e.WithoutQuorum() {
		return text + "; it is verified. " + snapshot.NoQuorumWarning
	}
	return text + "; it is verified."
}

func (c *summary) nextText() string {
	if c.out.Problem != nil && c.out.Problem.Reason == v1alpha1.ReasonHibernated {
		return " " + c.out.Problem.Text
	}
	if c.out.NextScheduled.IsZero() {
		return ""
	}
	return " The next snapshot is due at " + c.out.NextScheduled.UTC().Format(time.RFC3339) + "."
}

// setProgress sets Reconciling and Stalled, which are there only while they are True.
func (c *summary) setProgress() {
	all := &c.Status.Conditions
	meta.RemoveStatusCondition(all, v1alpha1.ConditionReconciling)
	switch t := c.out.Problem; {
	case t != nil && t.Stalls:
		c.Report(v1alpha1.ConditionStalled, metav1.ConditionTrue, t.Reason, t.Described())
		return
	case t != nil && t.Reason == v1alpha1.ReasonHibernated:
		// Nothing is left to do until the Etcd wakes.
	case t != nil:
		c.Report(v1alpha1.ConditionReconciling, metav1.ConditionTrue, t.Reason, t.Described())
	case !c.out.RetryAt.IsZero():
		until := c.out.RetryAt
		c.SetCondition(v1alpha1.ConditionReconciling, true, v1alpha1.ReasonInProgress, "The next attempt is at "+until.UTC().Format(time.RFC3339)+".")
	}
	meta.RemoveStatusCondition(all, v1alpha1.ConditionStalled)
}

// warnOfLowSpace warns before a growing database loses its backups.
func (c *summary) warnOfLowSpace() {
	if c.out.Catalog == nil || len(c.out.Catalog.Taken) == 0 {
		return
	}
	text := snapshot.RoomWarning(cmp.Or(c.Scratch, os.TempDir()), c.out.Catalog.Taken[0].PlainSize)
	SetWarning(c, v1alpha1.ConditionScratchSpaceLow, v1alpha1.ReasonDatabaseGrowing, v1alpha1.Problem{Cause: text})
}

// recordReady records an event for a change of Ready.
func (c *summary) recordReady(was *metav1.Condition) {
	is := c.Condition(v1alpha1.ConditionReady)
	if was != nil && was.Status == is.Status && was.Reason == is.Reason {
		return
	}
	kind, reason := corev1.EventTypeWarning, v1alpha1.EventBackupFailed
	switch {
	case is.Status == metav1.ConditionTrue:
		kind, reason = corev1.EventTypeNormal, v1alpha1.EventBackupProved
	case is.Reason == v1alpha1.ReasonNoSnapshot:
		return // nothing has happened
	}
	c.Record(kind, reason, is.Message)
}

// judgeRecording makes Ready False while the recording fails, because the spec asks for it.
func (c *summary) judgeRecording(p v1alpha1.Problem, hasRecorder bool) {
	is := c.Condition(v1alpha1.ConditionRecording)
	if is == nil || is.Status == metav1.ConditionTrue || engine.IsIdle(is.Reason) || is.Reason == engine.ReasonStarting {
		return
	}
	if is.Reason == v1alpha1.ReasonAwaitingSnapshot && c.out.IsPostponed {
		return
	}
	if !hasRecorder {
		c.out.AgainWithin(time.Minute) // No recorder reports the end of the problem.
	}
	if c.Condition(v1alpha1.ConditionReady).Status == metav1.ConditionTrue {
		p.ID, p.Cause = is.Reason, "Snapshots work, but the continuous backup does not. "+cmp.Or(p.Cause, is.Message)
		c.Report(v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonNotRecording, conditions.WithMessage(p))
	}
}

// SetWarning sets a condition that is present only while its problem has a cause, and records an event when it appears.
func SetWarning(f Conditions, kind, reason string, p v1alpha1.Problem) {
	if p.Cause == "" {
		f.RemoveConditions(kind)
		return
	}
	isNew := f.Condition(kind) == nil
	if text := f.Report(kind, metav1.ConditionTrue, reason, p); isNew {
		f.Warn(kind, text)
	}
}

// earlierText returns a sentence for the condition Ready, unless the Etcd has been restored since its predecessor.
func earlierText(kind string, all []v1alpha1.EarlierEtcd, newest snapshot.Meta) string {
	if len(all) == 0 || !timeline.LacksStateOf(all[0], timeline.OriginOf(newest), newest.Revision) {
		return ""
	}
	predecessor := "an earlier Etcd with this name"
	if kind == ExternalKind {
		predecessor = "the cluster before it was replaced"
	}
	return fmt.Sprintf(" The store also has the data of %s, up to revision %d (%s). To see how to restore it, run %s.",
		predecessor, all[0].Revision, conditions.Time(all[0].Time.Time), all[0].RestoreCommand)
}
