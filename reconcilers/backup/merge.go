package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// merger is the part of a reconcile that merges safety snapshots, and deletes their parts.
type merger struct {
	*backupCycle
	continuous *recordingCycle
	summary    *summary
}

// merge turns the snapshots in parts into ordinary ones, once no restore needs the disks and the network.
func (c *merger) merge(ctx context.Context) error {
	if c.inParts != nil || c.markerDoubt != nil || c.seen.RecordsErr != nil {
		return nil //nolint:nilerr // RetentionFailed reports a record that cannot be read.
	}
	if len(c.seen.Records)+len(c.seen.SpentParts(nil)) == 0 {
		c.memory.update(func(r *remembered) { r.partDeletions = stuck{} })
		return nil
	}
	records, rule, deletions := c.seen.Records, backup.PolicyOf(c.backup).Lifecycle(), c.memory.get().partDeletions
	mayDelete := !rule.IsSet() && !c.waitsFor(deletions.patience)
	// Only the deletion of its parts, or a failure, is a reason to download a merged snapshot again.
	if !mayDelete && c.Condition(v1alpha1.ConditionMergeFailed) == nil {
		records = slices.DeleteFunc(slices.Clone(records), func(r changes.Parts) bool {
			return c.seen.IsMerged(r) || rule.HasExpired(r.Base.Time, c.Clock.Now())
		})
		if len(records) == 0 {
			return nil
		}
	}
	if restoring, err := c.subject.isRestoring(ctx); err != nil || restoring {
		c.poll(unwell)
		return err
	}
	merged, unmerged, err := c.mergeAll(ctx, records)
	if err != nil {
		return err
	}
	if len(merged) > 0 {
		if err := c.readCatalog(ctx); err != nil {
			return c.failed(err)
		}
	}
	if !mayDelete {
		return nil
	}
	deleted, err := c.deleteParts(ctx, merged, unmerged)
	if errors.Is(err, cycle.ErrOver) || err != nil && ctx.Err() != nil {
		return err
	}
	deletions = c.afterDeletion(deletions, err)
	c.memory.update(func(r *remembered) { r.partDeletions = deletions })
	if !deleted {
		return nil
	}
	if err := c.readCatalog(ctx); err != nil {
		return c.failed(err)
	}
	c.continuous.surveyChanges(ctx)
	return nil
}

// mergeAll ends the cycle if other work interrupts it. It reports a failure in the status.
func (c *merger) mergeAll(ctx context.Context, records []changes.Parts) (merged, unmerged []changes.Parts, _ error) {
	if len(records) == 0 {
		return nil, nil, nil
	}
	if c.waitsFor(c.memory.get().merges) {
		return nil, records, nil
	}
	if err := c.summary.status(ctx); err != nil { // A snapshot's result does not wait for the merge.
		return nil, nil, err
	}
	var failure string
	for _, record := range records {
		switch err := c.mergeOne(ctx, record); {
		case err == nil:
			c.log.Info("merged a safety snapshot", "name", record.Name)
			merged = append(merged, record)
		case errors.Is(err, errNewWork), ctx.Err() != nil:
			c.AgainWithin(soonest)
			return nil, nil, cycle.ErrOver
		default:
			unmerged, failure = append(unmerged, record), mergeFailure(record, err)
		}
	}
	c.memory.update(func(r *remembered) { r.merges = r.merges.after(c.Clock.Now(), failure == "") })
	if failure == "" {
		meta.RemoveStatusCondition(&c.backup.BackupStatus().Conditions, v1alpha1.ConditionMergeFailed)
		return merged, nil, nil
	}
	if was := c.Condition(v1alpha1.ConditionMergeFailed); was == nil || was.Message != failure {
		c.Warn(v1alpha1.ConditionMergeFailed, failure)
	}
	c.SetCondition(v1alpha1.ConditionMergeFailed, true, v1alpha1.ReasonSnapshotFailed, failure)
	c.AgainWithin(c.memory.get().merges.until().Sub(c.Clock.Now()))
	return merged, unmerged, nil
}

func (c *merger) mergeOne(ctx context.Context, record changes.Parts) error {
	ctx, cancel := progress.WithTimeout(ctx, takeTimeout)
	defer cancel()
	return c.untilNewWork(ctx, func(ctx context.Context) error {
		share, done := snapshot.WithShare(ctx, poolOf(c.backup), c.backup.GetNamespace())
		defer done()
		_, err := c.archive().Merge(share, record, c.Clock.Now)
		return progress.Explain(share, err)
	})
}

func mergeFailure(record changes.Parts, err error) string {
	text := fmt.Sprintf("Cannot merge the parts of safety snapshot %s: %s ", record.Name, conditions.Cut(conditions.Sentence(err), conditions.MaxNote/2))
	if errors.Is(err, changes.ErrBroken) || errors.Is(err, snapshot.ErrDamaged) || errors.Is(err, store.ErrNotFound) {
		return text + fmt.Sprintf("A part is missing or damaged, so restore %s cannot be undone completely. Check the bucket's lifecycle rules and who has write access. "+
			"The first part is snapshot %s, which you can restore by that name.", record.UndoOf, record.Base.Name)
	}
	return text + "The parts are kept, and Quorate can restore them. " + retrying
}

// deleteParts deletes what only the merged snapshots needed, and what restores that did not happen have left. The
// records go last, because they tell the next attempt which snapshots were parts. It reports whether it tried to delete anything.
func (c *merger) deleteParts(ctx context.Context, merged, unmerged []changes.Parts) (tried bool, _ error) {
	pinned, err := c.subject.pinned(ctx)
	if err != nil {
		return false, err
	}
	targeted, err := c.subject.isTargeted(ctx)
	if err != nil {
		return false, err
	}
	if err := c.subject.available(ctx); err != nil || c.markerDoubt != nil || c.continuous.unlisted != nil {
		return false, cmp.Or(err, c.continuous.unlisted)
	}
	for _, part := range c.seen.SpentParts(unmerged) {
		if pinned[part.Name] || targeted { // It is left to the retention.
			continue
		}
		names, err := c.objectsOf(ctx, part, unmerged)
		if err != nil {
			return tried, err
		}
		for _, name := range names {
			tried = true
			if err := c.store.Delete(ctx, name); err != nil {
				return true, err
			}
		}
	}
	for _, record := range merged {
		tried = true
		if err := c.archive().DeleteRecord(ctx, record); err != nil {
			return true, err
		}
	}
	return tried, nil
}

// objectsOf returns what can be deleted with a first part, in order. A continuous backup keeps its segments, and the snapshots that they need.
func (c *merger) objectsOf(ctx context.Context, part backup.SpentPart, unmerged []changes.Parts) (names []string, _ error) {
	isNeeded := c.continuous.retention.Needed[part.Name]
	if c.backup.BackupSpec().Continuous == nil {
		l, err := c.archive().ListSegments(ctx)
		if err != nil {
			return nil, err
		}
		if own, ok := part.OwnSegments(l.Segments, unmerged); ok && !c.seen.IsPromised(part, own, c.stored.BackupStatus().Continuous) {
			for _, s := range own {
				names = append(names, s.Name)
			}
			isNeeded, c.backup.BackupStatus().Continuous = false, nil // The next listing must not miss them.
		}
	}
	if isNeeded {
		return names, nil
	}
	return append(names, part.MetaObject.Name, part.Name), nil
}
