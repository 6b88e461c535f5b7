package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// A safety snapshot in parts is a record in the store, which names a snapshot and segments. Only the store is
// consulted, because a Talos restore replaces the backup's status.

// firstPartLead is how long before a first part its own recording may have begun.
const firstPartLead = 5 * time.Minute

// addRecords lists the snapshots that exist only in parts.
func (c *Catalog) addRecords(records []changes.Parts) {
	c.records = records
	for _, r := range records {
		if !slices.ContainsFunc(c.Whole, func(e Entry) bool { return e.Name == r.Name }) {
			c.add(Entry{Meta: r.Meta()})
		}
	}
}

// isMerged reports whether the store has an ordinary snapshot for a record.
func (c Catalog) isMerged(r changes.Parts) bool {
	return slices.ContainsFunc(c.Whole, func(e Entry) bool { return e.Name == r.Name && e.UndoOf == r.UndoOf && !e.InParts })
}

// isPart reports whether a snapshot only serves a safety snapshot. status.snapshots omits it, or the data that
// a restore is meant to replace would become the default of the next attempt, or be taken for the whole undo.
func (c Catalog) isPart(e Entry) bool {
	return e.Kind() == snapshot.KindFirstPart || slices.ContainsFunc(c.records, func(r changes.Parts) bool { return r.Base.Name == e.Name && r.UndoOf == e.UndoOf })
}

// listed are the snapshots that were taken, without the parts of others.
func (c Catalog) listed() []Entry { return slices.DeleteFunc(slices.Clone(c.Whole), c.isPart) }

// spentPart is a first part whose data, up to a revision, a later snapshot has.
type spentPart struct {
	Entry
	until int64
}

// spentParts returns the first parts that none of the records needs, oldest first. One of a restore that did not
// happen may be the cluster's last snapshot, and stays until there is a later one.
func (c Catalog) spentParts(unmerged []changes.Parts) (out []spentPart) {
	for i, e := range slices.Backward(c.Whole) {
		later := slices.IndexFunc(c.Whole[:i], func(l Entry) bool {
			return !l.InParts && !c.isPart(l) && l.Fresh() && !l.DataDisputed && l.EtcdClusterID == e.EtcdClusterID && l.Revision >= e.Revision
		})
		if c.isPart(e) && later >= 0 && !needs(unmerged, e.Name) {
			out = append(out, spentPart{e, max(c.Whole[later].Revision, 1)})
		}
	}
	return out
}

func needs(records []changes.Parts, name string) bool {
	return slices.ContainsFunc(records, func(r changes.Parts) bool { return r.Needs(name) })
}

// ownSegments returns the segments of a first part's cluster, if all of them were recorded only for it.
func (p spentPart) ownSegments(all []changes.Segment, unmerged []changes.Parts) (own []changes.Segment, ok bool) {
	for _, s := range all {
		if !s.IsOf(changes.Source{EtcdUID: p.EtcdUID, EtcdClusterID: p.EtcdClusterID}) {
			continue
		}
		if s.From.Before(p.Time.Add(-firstPartLead)) || s.Last > p.until || needs(unmerged, s.Name) {
			return nil, false
		}
		own = append(own, s)
	}
	return own, true
}

// isPromised reports whether a first part's segments are or were listed as restorable. Only the retention may then delete them.
func (c Catalog) isPromised(part spentPart, segments []changes.Segment, status *v1alpha1.ContinuousStatus) bool {
	isListed := status != nil && slices.ContainsFunc(status.Ranges, func(r v1alpha1.RestorableRange) bool { return endsIn(segments, r.ToRevision, r.To.Time) })
	return isListed || part.WhileContinuous || c.wasRecordedBefore(part, segments)
}

// endsIn reports whether a range with this end comes from these segments.
func endsIn(segments []changes.Segment, revision int64, at time.Time) bool {
	return slices.ContainsFunc(segments, func(s changes.Segment) bool { return s.Last == revision && !at.Before(s.From.Truncate(time.Second)) })
}

// withoutSafetyRanges removes the ranges that a backup without spec.continuous records only for a safety snapshot,
// because the merge deletes their segments.
func (c Catalog) withoutSafetyRanges(ranges []changes.Range, all []changes.Segment, status *v1alpha1.TalosEtcdBackupStatus) []changes.Range {
	if s := status.Safety; s != nil { // The recording begins before its first part exists.
		listedUntil := changes.RecordedOf(status.Continuous).Until
		ranges = slices.DeleteFunc(ranges, func(r changes.Range) bool { return !r.From.Before(s.Requested.Time) && r.From.After(listedUntil) })
	}
	for _, e := range c.Whole {
		if !c.isPart(e) {
			continue
		}
		part := spentPart{Entry: e, until: math.MaxInt64}
		if own, ok := part.ownSegments(all, nil); ok && !c.isPromised(part, own, status.Continuous) {
			ranges = slices.DeleteFunc(ranges, func(r changes.Range) bool { return endsIn(own, r.ToRevision, r.To) })
		}
	}
	return ranges
}

// wasRecordedBefore reports whether a first part's segments also lead on from an older snapshot. A continuous backup
// has then listed them, even if it has been turned off since.
func (c Catalog) wasRecordedBefore(part spentPart, segments []changes.Segment) bool {
	if len(segments) == 0 {
		return false
	}
	first := segments[0]
	// The recorder of a safety snapshot begins a chain of its own.
	hasEarlierChain := slices.ContainsFunc(segments[1:], changes.Segment.BeginsChain)
	return slices.ContainsFunc(c.Whole, func(e Entry) bool {
		isOlderBase := !e.isOfRestore() && e.EtcdClusterID == part.EtcdClusterID && e.Time.Before(part.Time)
		wasTakenWhileRecording := e.Verified != nil && !e.Verified.At.Before(first.From)
		leadsIntoChain := max(e.Revision, 1) >= first.After
		return isOlderBase && (wasTakenWhileRecording || hasEarlierChain && leadsIntoChain)
	})
}

// merger is the part of a reconcile that merges safety snapshots, and deletes their parts.
type merger struct {
	*backupCycle
	continuous *recordingCycle
	summary    *summary
}

// merge turns the snapshots in parts into ordinary ones, once no restore needs the disks and the network.
func (c *merger) merge(ctx context.Context) error {
	if c.inParts != nil || c.markerDoubt != nil || c.seen.recordsErr != nil {
		return nil //nolint:nilerr // RetentionFailed reports a record that cannot be read.
	}
	if len(c.seen.records)+len(c.seen.spentParts(nil)) == 0 {
		c.memory.update(func(r *remembered) { r.partDeletions = stuck{} })
		return nil
	}
	records, rule, deletions := c.seen.records, lifecycleOf(c.backup.BackupSpec()), c.memory.get().partDeletions
	mayDelete := !rule.isSet() && !c.waitsFor(deletions.patience)
	// Only the deletion of its parts, or a failure, is a reason to download a merged snapshot again.
	if !mayDelete && c.Condition(v1alpha1.ConditionMergeFailed) == nil {
		records = slices.DeleteFunc(slices.Clone(records), func(r changes.Parts) bool {
			return c.seen.isMerged(r) || rule.hasExpired(r.Base.Time, c.Clock.Now())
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
	for _, part := range c.seen.spentParts(unmerged) {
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
func (c *merger) objectsOf(ctx context.Context, part spentPart, unmerged []changes.Parts) (names []string, _ error) {
	isNeeded := c.continuous.retention.Needed[part.Name]
	if c.backup.BackupSpec().Continuous == nil {
		l, err := c.archive().ListSegments(ctx)
		if err != nil {
			return nil, err
		}
		if own, ok := part.ownSegments(l.Segments, unmerged); ok && !c.seen.isPromised(part, own, c.stored.BackupStatus().Continuous) {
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
