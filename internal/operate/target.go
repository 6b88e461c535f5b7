package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// addTarget chooses the backup for a target and describes the restore, or blocks the plan. The controller
// checks the target again, against the store itself.
func (p *EtcdPlan) addTarget(ctx context.Context, kube client.Reader, e *v1alpha1.Etcd, r EtcdRequest) (*v1alpha1.EtcdBackup, error) {
	var all v1alpha1.EtcdBackupList
	if err := kube.List(ctx, &all, client.InNamespace(e.Namespace)); err != nil {
		return nil, fmt.Errorf("list the EtcdBackups: %w", err)
	}
	target := preflight.WithBase(r.Target, r.Snapshot)
	var chosen *v1alpha1.EtcdBackup
	var best span
	var offers []string
	for _, b := range all.Items {
		if b.Spec.EtcdRef.Name != e.Name || cmp.Or(r.Backup, b.Name) != b.Name {
			continue
		}
		spans := spansOf(b.Status, string(target.BaseSnapshot))
		for _, s := range spans {
			if s.has(target) && (chosen == nil || s.To.After(best.To.Time)) {
				chosen, best = &b, s
			}
		}
		if len(spans) > 0 {
			offers = append(offers, fmt.Sprintf("EtcdBackup %s has %s.", b.Name, describeSpans(spans)))
		}
	}
	switch {
	case len(offers) == 0:
		return nil, fmt.Errorf("no %s of Etcd %s lists %s; see %s", strings.TrimSpace("EtcdBackup "+r.Backup), e.Name, cmp.Or(string(target.BaseSnapshot), "a snapshot"), shell.Command("quorate", "backup", "list", "-n", e.Namespace))
	case chosen == nil:
		p.Blocked = fmt.Sprintf("No backup can restore %s. %s", target, strings.Join(offers, " "))
		if target.Time != nil {
			p.Blocked += " A time can be restored only while spec.continuous has recorded the changes."
		}
		return nil, nil
	}
	if s, ok := endsAtSafetySnapshot(chosen.Status); ok && target.Latest && target.BaseSnapshot == "" && isRestoredSince(e, s) {
		p.Blocked = fmt.Sprintf("In EtcdBackup %s, %s.", chosen.Name, changes.SafetyRefusal(s.Name, s.UndoOf))
		return nil, nil
	}
	p.Order.Restore = &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: chosen.Name}, Target: target, WithoutUndo: r.WithoutUndo}
	p.Lost = []string{lostAfter(target, best)}
	if target.BaseSnapshot != "" { // The status does not say which cluster a snapshot is of.
		p.Lost = append(p.Lost, fmt.Sprintf("If snapshot %s is of an earlier or another cluster, all data of the current one is replaced.", target.BaseSnapshot))
	}
	p.Lost = append(p.Lost, "etcd users and roles revert to those of the base snapshot, except those of spec.etcd.auth.")
	p.Steps = []string{fmt.Sprintf("A snapshot with %s is built from EtcdBackup %s, and stored there. The members keep running. If this step fails, nothing is changed.", target, chosen.Name)}
	return chosen, nil
}

// endsAtSafetySnapshot returns a backup's newest snapshot, and whether that is a safety snapshot which no recorded change follows.
func endsAtSafetySnapshot(status v1alpha1.TalosEtcdBackupStatus) (v1alpha1.Snapshot, bool) {
	if len(status.Snapshots) == 0 {
		return v1alpha1.Snapshot{}, false
	}
	s := status.Snapshots[0]
	// The controller may prefer an earlier state to a disputed snapshot, or to one without a quorum.
	return s, s.UndoOf != "" && !s.DataDisputed && !s.WithoutQuorum && changes.RecordedOf(status.Continuous).Revision <= max(s.Revision, 1)
}

// isRestoredSince reports whether an Etcd's data was replaced after a snapshot. A restore that has paused leaves a safety snapshot too.
func isRestoredSince(e *v1alpha1.Etcd, s v1alpha1.Snapshot) bool {
	return e.Status.Lineage != nil && snapshot.IsRestoredSince(s.Revision, e.Status.Lineage.Revision)
}

// span is what a recorded range, or the history inside a snapshot, can restore.
type span struct {
	v1alpha1.RestorableRange
	isRecorded bool
	// isOpen means that the store may have changes after this snapshot which the status does not show, as it
	// shows none of an earlier Etcd.
	isOpen bool
}

// spansOf returns the spans in a backup's status, which are none if it lacks the named base.
func spansOf(status v1alpha1.TalosEtcdBackupStatus, base string) (spans []span) {
	for _, s := range status.AllSnapshots() {
		if s.Name == base || base == "" && s.IsTaken() {
			// The oldest revision is 0 if it is unknown, and the controller then finds out. An empty cluster is at revision 1.
			held := v1alpha1.RestorableRange{From: s.Time, To: s.Time, FromRevision: s.OldestRevision, ToRevision: max(s.Revision, 1)}
			isOpen := base != "" && s.IsTaken() && status.Continuous != nil &&
				!slices.ContainsFunc(status.Continuous.Ranges, func(r v1alpha1.RestorableRange) bool { return !r.From.After(s.Time.Time) })
			spans = append(spans, span{RestorableRange: held, isOpen: isOpen})
		}
	}
	if status.Continuous == nil || base != "" && len(spans) == 0 {
		return spans
	}
	var recorded []span
	for _, r := range status.Continuous.Ranges {
		recorded = append(recorded, span{RestorableRange: r, isRecorded: true})
	}
	return append(recorded, spans...)
}

func (s span) has(t *v1alpha1.RestoreTarget) bool {
	switch {
	case t.Time != nil:
		return !t.Time.Before(&s.From) && (s.isOpen || s.isRecorded && !t.Time.After(s.To.Time))
	case t.Revision > 0:
		return s.FromRevision <= t.Revision && (s.isOpen || t.Revision <= s.ToRevision)
	}
	return true
}

func describeSpans(spans []span) string {
	var texts []string
	for _, s := range spans {
		if s.isRecorded {
			texts = append(texts, fmt.Sprintf("%s to %s (revisions %d to %d)", conditions.Time(s.From.Time), conditions.Time(s.To.Time), s.FromRevision, s.ToRevision))
		} else {
			texts = append(texts, fmt.Sprintf("the snapshot of %s (revisions %d to %d)", conditions.Time(s.To.Time), max(s.FromRevision, 1), s.ToRevision))
		}
	}
	return conditions.List(texts, 5)
}

func lostAfter(t *v1alpha1.RestoreTarget, s span) string {
	switch {
	case t.Time != nil:
		return fmt.Sprintf("All writes after %s are lost.", conditions.Time(t.Time.Time))
	case t.Revision > 0:
		return fmt.Sprintf("All writes after revision %d are lost.", t.Revision)
	case t.BaseSnapshot != "": // The newest span may be of another cluster.
		return "All writes that have not reached the object store are lost."
	}
	return fmt.Sprintf("All writes that have not reached the object store are lost. It has those up to %s (revision %d).", conditions.Time(s.To.Time), s.ToRevision)
}

// ErrOldCRD means that the installed CRD has no field for a target.
var ErrOldCRD = errors.New("the installed CRDs are too old to restore to a time, a revision or the latest state, so nothing was changed. Upgrade Quorate with its CRDs, or restore a snapshot")

// explainOldCRD recognizes the refusal by a CRD that drops the target, and then misses the name of the snapshot.
func explainOldCRD(err error, hasTarget bool) error {
	if details := causesOf(err); hasTarget && details != nil && slices.ContainsFunc(details.Causes, func(c metav1.StatusCause) bool {
		return c.Type == metav1.CauseTypeFieldValueRequired && strings.HasSuffix(c.Field, ".snapshot")
	}) {
		return ErrOldCRD
	}
	return err
}
