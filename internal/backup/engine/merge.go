package engine

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

// merger is the part of a cycle that merges safety snapshots, and deletes their parts.
type merger struct {
	env          *Environment
	settings     *Settings
	source       Source
	operator     Operator
	memory       *memory
	out          *Outcome
	status       *Status
	saved        *Status
	contents     *contents
	continuous   *continuous
	safety       *safety
	report       func(context.Context) error
	untilNewWork interruptible
}

// merge turns the snapshots in parts into ordinary ones, once no restore needs the disks and the network.
func (c *merger) merge(ctx context.Context) error {
	if c.safety.inParts != nil || forbidsDeletions(c.source) || c.contents.catalog.RecordsErr != nil {
		return nil //nolint:nilerr // RetentionFailed reports a record that cannot be read.
	}
	if len(c.contents.catalog.Records)+len(c.contents.catalog.SpentParts(nil)) == 0 {
		c.memory.partDeletions = failedDeletions{}
		return nil
	}
	records, rule, deletions := c.contents.catalog.Records, c.settings.Lifecycle(), c.memory.partDeletions
	mayDelete := !rule.IsSet() && !c.out.waitsFor(deletions.backoff)
	// Only the deletion of its parts, or a failure, is a reason to download a merged snapshot again.
	if !mayDelete && meta.FindStatusCondition(c.status.Conditions, v1alpha1.ConditionMergeFailed) == nil {
		records = slices.DeleteFunc(slices.Clone(records), func(r changes.Parts) bool {
			return c.contents.catalog.IsMerged(r) || rule.HasExpired(r.Base.Time, c.env.Clock.Now())
		})
		if len(records) == 0 {
			return nil
		}
	}
	if restoring, err := c.operator.IsRestoring(ctx); err != nil || restoring {
		c.out.Poll(ProblemRetry)
		return err
	}
	merged, unmerged, err := c.mergeAll(ctx, records)
	if err != nil {
		return err
	}
	if len(merged) > 0 {
		if err := c.contents.refresh(ctx); err != nil {
			return err
		}
	}
	if !mayDelete {
		return nil
	}
	deleted, err := c.deleteParts(ctx, merged, unmerged)
	if errors.Is(err, errOver) || err != nil && ctx.Err() != nil {
		return err
	}
	deletions = c.out.afterDeletion(deletions, err)
	c.memory.partDeletions = deletions
	if !deleted {
		return nil
	}
	if err := c.contents.refresh(ctx); err != nil {
		return err
	}
	c.continuous.surveyChanges(ctx)
	return nil
}

// mergeAll ends the cycle if other work interrupts it. It reports a failure in the status.
func (c *merger) mergeAll(ctx context.Context, records []changes.Parts) (merged, unmerged []changes.Parts, _ error) {
	if len(records) == 0 {
		return nil, nil, nil
	}
	if c.out.waitsFor(c.memory.merges) {
		return nil, records, nil
	}
	if err := c.report(ctx); err != nil { // A snapshot's result does not wait for the merge.
		return nil, nil, err
	}
	var failure v1alpha1.Problem
	for _, record := range records {
		switch err := c.mergeOne(ctx, record); {
		case err == nil:
			c.env.Log.Info("merged a safety snapshot", "name", record.Name)
			merged = append(merged, record)
		case errors.Is(err, errNewWork), ctx.Err() != nil:
			c.out.AgainWithin(Soonest)
			return nil, nil, errOver
		default:
			unmerged, failure = append(unmerged, record), mergeFailure(record, err)
		}
	}
	c.memory.merges = c.memory.merges.After(c.env.Clock.Now(), len(unmerged) == 0)
	c.out.MergeFailure = &failure
	if len(unmerged) == 0 {
		return merged, nil, nil
	}
	c.out.AgainWithin(c.memory.merges.Until().Sub(c.env.Clock.Now()))
	return merged, unmerged, nil
}

func (c *merger) mergeOne(ctx context.Context, record changes.Parts) error {
	ctx, cancel := progress.WithTimeout(ctx, takeTimeout)
	defer cancel()
	return c.untilNewWork(ctx, func(ctx context.Context) error {
		share, done := snapshot.WithShare(ctx, c.env.Pool, c.settings.Namespace)
		defer done()
		_, err := c.contents.archive().Merge(share, record, c.env.Clock.Now)
		return progress.Explain(share, err)
	})
}

func mergeFailure(record changes.Parts, err error) v1alpha1.Problem {
	p := v1alpha1.Problem{
		Cause:  "Cannot merge the parts of safety snapshot " + record.Name,
		Detail: conditions.Cut(conditions.OneLine(err), conditions.MaxNote/2),
		Steps:  conditions.Do("The parts are kept, and Quorate can restore them. " + Retrying),
	}
	if errors.Is(err, changes.ErrBroken) || errors.Is(err, snapshot.ErrDamaged) || errors.Is(err, store.ErrNotFound) {
		p.Risk = "A part is missing or damaged, so restore " + record.UndoOf + " cannot be undone completely."
		p.Steps = conditions.Do("Check the bucket's lifecycle rules and who has write access. " +
			"The first part is snapshot " + record.Base.Name + ", which you can restore by that name.")
	}
	return p
}

// deleteParts deletes what only the merged snapshots needed, and what restores that did not happen have left. The
// records go last, because they tell the next attempt which snapshots were parts. It reports whether it tried to delete anything.
func (c *merger) deleteParts(ctx context.Context, merged, unmerged []changes.Parts) (tried bool, _ error) {
	pinned, err := c.source.Pinned(ctx, c.contents.catalog)
	if err != nil {
		return false, err
	}
	targeted, err := c.source.IsTargeted(ctx)
	if err != nil {
		return false, err
	}
	if err := c.out.fail(c.source.CheckAvailable(ctx)); err != nil || forbidsDeletions(c.source) || c.continuous.listErr != nil {
		return false, cmp.Or(err, c.continuous.listErr)
	}
	repository := c.contents.deleter("it is a part of a safety snapshot that is no longer needed")
	for _, part := range c.contents.catalog.SpentParts(unmerged) {
		if pinned[part.Name] || targeted || c.contents.catalog.IsProtected(part.Entry) { // It is left to the retention.
			continue
		}
		names, err := c.objectsOf(ctx, part, unmerged)
		if err != nil {
			return tried, err
		}
		for _, name := range names {
			tried = true
			if err := repository.Store.Delete(ctx, name); err != nil {
				return true, err
			}
		}
	}
	for _, record := range merged {
		tried = true
		if err := repository.DeleteRecord(ctx, record); err != nil {
			return true, err
		}
	}
	return tried, nil
}

// objectsOf returns what can be deleted with a first part, in order. A continuous backup keeps its segments, and the snapshots that they need.
func (c *merger) objectsOf(ctx context.Context, part backup.SpentPart, unmerged []changes.Parts) (names []string, _ error) {
	isNeeded := c.continuous.retention.Needed[part.Name]
	if c.settings.Continuous == nil {
		l, err := c.contents.archive().ListSegments(ctx)
		if err != nil {
			return nil, err
		}
		if own, ok := part.OwnSegments(l.Segments, unmerged); ok && !c.contents.catalog.IsPromised(part, own, c.saved.Continuous) {
			for _, s := range own {
				names = append(names, s.Name)
			}
			isNeeded, c.status.Continuous = false, nil // The next listing must not miss them.
		}
	}
	if isNeeded {
		return names, nil
	}
	return append(names, part.MetaObject.Name, part.Name), nil
}
