package operate

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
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
	var best listed.Span
	var offers []string
	for _, b := range all.Items {
		if b.Spec.EtcdRef.Name != e.Name || cmp.Or(r.Backup, b.Name) != b.Name {
			continue
		}
		spans := listed.Of(&b).Spans(string(target.BaseSnapshot))
		for _, s := range spans {
			if s.Has(target) && (chosen == nil || s.To.After(best.To.Time)) {
				chosen, best = &b, s
			}
		}
		if len(spans) > 0 {
			offers = append(offers, fmt.Sprintf("EtcdBackup %s has %s.", b.Name, listed.DescribeSpans(spans)))
		}
		if target.BaseSnapshot != "" {
			continue
		}
		p.addEarlierEtcds(e, &b)
		if base, ok := listed.Of(&b).EarlierBase(target); ok {
			offers = append(offers, fmt.Sprintf("EtcdBackup %s has data of an earlier Etcd. To look there, add --snapshot %s.", b.Name, base.Name))
		}
	}
	switch {
	case len(offers) == 0:
		r.Snapshot = string(target.BaseSnapshot)
		b, _, err := chooseUnlisted(all.Items, e, r, "a snapshot")
		if err != nil {
			return nil, err
		}
		chosen = b
	case chosen == nil:
		p.Blocked = fmt.Sprintf("No backup can restore %s. %s", target, strings.Join(offers, " "))
		if target.Time != nil {
			p.Blocked += " A time can be restored only while spec.continuous has recorded the changes."
		}
		return nil, nil
	}
	view, isUnnamedLatest := listed.Of(chosen), target.Latest && target.BaseSnapshot == ""
	base := view.Base(target)
	if why := successorBlocker(chosen, base, max(best.ToRevision, base.Revision)); isUnnamedLatest && why != "" {
		p.Blocked = why
		return nil, nil
	}
	if s, ok := view.EndsAtSafetySnapshot(); ok && isUnnamedLatest && isRestoredSince(e, s.Revision) {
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

// addEarlierEtcds mentions the data of earlier Etcds that the current one has not been restored from.
func (p *EtcdPlan) addEarlierEtcds(e *v1alpha1.Etcd, b *v1alpha1.EtcdBackup) {
	for _, earlier := range b.Status.EarlierEtcds {
		if timeline.LacksStateOf(earlier, e.Status.Origin, cmp.Or(e.Status.Lineage, &v1alpha1.Lineage{}).Revision) {
			p.EarlierEtcds = append(p.EarlierEtcds, earlier)
		}
	}
}

// successorBlocker returns why a state is not restored unless its snapshot is named, or "".
func successorBlocker(b *v1alpha1.EtcdBackup, base v1alpha1.Snapshot, revision int64) string {
	if err := listed.Of(b).CheckSuccessor(base, revision); err != nil {
		return fmt.Sprintf("In EtcdBackup %s, %s.", b.Name, err)
	}
	return ""
}

// isRestoredSince reports whether an Etcd's data was replaced after a revision. A restore that has paused leaves a safety snapshot too.
func isRestoredSince(e *v1alpha1.Etcd, revision int64) bool {
	return e.Status.Lineage != nil && snapshot.IsRestoredSince(revision, e.Status.Lineage.Revision)
}

func lostAfter(t *v1alpha1.RestoreTarget, s listed.Span) string {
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
