package backup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/talos"
)

var errBundle = talos.ErrBundle

// summary is the part of a reconcile that sets the conditions.
type summary struct {
	*backupCycle
	continuous *recordingCycle
}

// status says what is in the store, and what stands in the way.
func (c *summary) status(ctx context.Context) error {
	s := c.backup.BackupStatus()
	isRead := c.seen != nil && c.continuous.unlisted == nil
	if !isRead && c.mayListOtherStore() {
		c.memory.update(func(r *remembered) { r.isStoreUnread = true })
	}
	s.ObservedGeneration = c.backup.GetGeneration()
	if c.seen != nil {
		c.remember()
		c.Metrics.observe(c.backup, c.seen, c.Clock.Now())
	}
	was := meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionReady).DeepCopy()
	altered := slices.Clone(s.Conditions)
	c.verdict()
	c.judgeRecording()
	c.Metrics.scheduled(c.backup, c.dueAt, c.trouble != nil && c.trouble.reason == v1alpha1.ReasonHibernated)
	c.abnormal()
	c.altered()
	c.warnOfLowSpace()
	c.reportRetention()
	c.subject.report()
	if c.seen != nil && c.seen.RecordsErr == nil && len(c.seen.Records) == 0 {
		meta.RemoveStatusCondition(&s.Conditions, v1alpha1.ConditionMergeFailed)
	}
	c.Metrics.observeConditions(c.backup)
	if c.markerDoubt != nil {
		c.poll(unwell)
	}
	c.AgainWithin(usual)
	if !c.dueAt.IsZero() && c.trouble == nil && c.memory.get().snapshots.failures == 0 {
		c.AgainWithin(c.dueAt.Sub(c.Clock.Now()))
	}
	c.recordReady(was)
	c.warnOfAltered(altered)
	if err := c.WriteStatus(ctx); err != nil {
		return err
	}
	c.Metrics.lost(c.backup, len(c.vanished))
	c.vanished = nil // A reconcile may report more than once.
	if isRead {
		c.memory.update(func(r *remembered) { r.isStoreUnread = false })
	}
	return nil
}

// verdict sets Ready. Hibernation, or a restore that is not overdue, changes nothing about the last snapshot;
// after a failure Ready stays False until one is taken.
func (c *summary) verdict() {
	is := metav1.ConditionFalse
	switch ready := c.Condition(v1alpha1.ConditionReady); {
	case c.trouble != nil && c.trouble.reason == v1alpha1.ReasonEtcdNotRunning && len(c.seen.Taken) == 0: // Both may be new.
		c.SetConditionStatus(v1alpha1.ConditionReady, is, v1alpha1.ReasonNoSnapshot, c.trouble.text)
	case c.trouble != nil && (c.restoreOverdue || c.trouble.reason != v1alpha1.ReasonRestoreInProgress && c.trouble.reason != v1alpha1.ReasonHibernated):
		c.SetConditionStatus(v1alpha1.ConditionReady, is, c.trouble.reason, c.trouble.text)
	case c.memory.get().snapshots.failures > 0 && ready != nil && ready.Status == is:
		// It is said why, and the next attempt is to come.
	case c.seen == nil || len(c.seen.Listed()) == 0:
		text := "The store has no snapshots yet."
		if c.seen != nil && len(c.seen.NotTaken) > 0 {
			text = "The store has only imported or derived snapshots."
		}
		c.SetConditionStatus(v1alpha1.ConditionReady, is, v1alpha1.ReasonNoSnapshot, text+c.nextText())
	default:
		c.SetCondition(v1alpha1.ConditionReady, true, v1alpha1.ReasonSnapshotProved, c.newest()+c.nextText()+earlierText(kindOf(c.backup), c.earlierEtcds, c.seen.Taken[0].Revision))
	}
}

func (c *summary) newest() string {
	e := c.seen.Newest(c.Clock.Now())
	if e == nil {
		e = &c.seen.Taken[0]
	}
	if e.InParts && c.Condition(v1alpha1.ConditionMergeFailed) != nil {
		return fmt.Sprintf("Snapshots: %d. The latest, %s, has revision %d; its two parts are not merged, see the condition MergeFailed.", len(c.seen.Listed()), e.Name, e.Revision)
	}
	if e.InParts {
		return fmt.Sprintf("Snapshots: %d. The latest, %s, has revision %d; it is verified, and its two parts are merged after the restore.", len(c.seen.Listed()), e.Name, e.Revision)
	}
	var members []string
	for _, m := range e.Members {
		members = append(members, m.Name)
	}
	text := fmt.Sprintf("Snapshots: %d. The latest, %s, has %d keys at revision %d and members %s", len(c.seen.Listed()), e.Name, e.Keys, e.Revision, strings.Join(members, ", "))
	if e.Verified == nil {
		return text + "; it has not been verified."
	}
	if e.DataDisputed {
		return text + "; it is verified. The members had different data when it was taken, so its data may be wrong."
	}
	if e.WithoutQuorum() {
		return text + "; it is verified. It was taken without quorum and may lack the most recent writes."
	}
	return text + "; it is verified."
}

func (c *summary) nextText() string {
	if c.trouble != nil && c.trouble.reason == v1alpha1.ReasonHibernated {
		return " " + c.trouble.text
	}
	if c.dueAt.IsZero() {
		return ""
	}
	return " The next snapshot is due at " + c.dueAt.UTC().Format(time.RFC3339) + "."
}

// abnormal sets Reconciling and Stalled, which are there only while they are True.
func (c *summary) abnormal() {
	all := &c.backup.BackupStatus().Conditions
	meta.RemoveStatusCondition(all, v1alpha1.ConditionReconciling)
	switch t := c.trouble; {
	case t != nil && t.stalls:
		c.SetCondition(v1alpha1.ConditionStalled, true, t.reason, t.text)
		return
	case t != nil && t.reason == v1alpha1.ReasonHibernated:
		// Nothing is left to do until the Etcd wakes.
	case t != nil:
		c.SetCondition(v1alpha1.ConditionReconciling, true, t.reason, t.text)
	case c.memory.get().snapshots.failures > 0:
		until := c.memory.get().snapshots.until()
		c.SetCondition(v1alpha1.ConditionReconciling, true, v1alpha1.ReasonInProgress, "The next attempt is at "+until.UTC().Format(time.RFC3339)+".")
	}
	meta.RemoveStatusCondition(all, v1alpha1.ConditionStalled)
}

// warnOfLowSpace warns before a growing database loses its backups.
func (c *summary) warnOfLowSpace() {
	if c.seen == nil || len(c.seen.Taken) == 0 {
		return
	}
	text := snapshot.RoomWarning(cmp.Or(c.Scratch, os.TempDir()), c.seen.Taken[0].PlainSize)
	c.setWarning(v1alpha1.ConditionScratchSpaceLow, v1alpha1.ReasonDatabaseGrowing, text)
}

// setWarning sets a condition that is present only while it has a text, and records an event when it appears.
func (c *backupCycle) setWarning(kind, reason, text string) {
	if text == "" {
		meta.RemoveStatusCondition(&c.backup.BackupStatus().Conditions, kind)
		return
	}
	if c.Condition(kind) == nil {
		c.Warn(kind, text)
	}
	c.SetCondition(kind, true, reason, text)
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
func (c *summary) judgeRecording() {
	describeRecording(c.backupCycle)
	is := c.Condition(v1alpha1.ConditionRecording)
	if is == nil || is.Status == metav1.ConditionTrue || isIdle(is.Reason) || is.Reason == reasonStarting {
		return
	}
	if is.Reason == v1alpha1.ReasonAwaitingSnapshot && c.awaitsFreeName {
		return
	}
	if c.recording.current() == nil {
		c.AgainWithin(time.Minute) // No report keeps the lag up to date.
	}
	if c.Condition(v1alpha1.ConditionReady).Status == metav1.ConditionTrue {
		c.SetCondition(v1alpha1.ConditionReady, false, v1alpha1.ReasonNotRecording, "Snapshots work, but the continuous backup does not. "+is.Message)
	}
}
