package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

// expireTimeout bounds the deletion of segments in one cycle, which keeps scheduled snapshots waiting.
const expireTimeout = 10 * time.Minute

// maxFailedDeletions ends a pruning in a bucket that refuses all deletions, but not in one with a few legal holds.
const maxFailedDeletions = 10

// pruner is the part of a cycle that deletes what the retention and the window no longer need.
type pruner struct {
	host         Host
	env          *Environment
	settings     *Settings
	source       Source
	operator     Operator
	memory       *memory
	out          *Outcome
	contents     *contents
	continuous   *continuous
	untilNewWork interruptible

	// expired counts the deleted segments.
	expired int
}

// pruneAll also lists the changes again if the oldest range may have shrunk.
func (c *pruner) pruneAll(ctx context.Context) error {
	if c.settings.Lifecycle().IsSet() {
		c.sweep(ctx) // An expiration rule does not cover incomplete uploads.
		return nil
	}
	snapshots := len(c.contents.catalog.Taken)
	err := c.prune(ctx)
	if errors.Is(err, errNewWork) {
		c.out.AgainWithin(Soonest)
		return errOver
	}
	hasDeleted := c.expired > 0 || len(c.contents.catalog.Taken) < snapshots
	if hasDeleted && (err == nil || errors.Is(err, errOver)) {
		c.continuous.surveyChanges(ctx)
	}
	return err
}

// prune retries a failure with growing pauses, and holds up no other step with it.
func (c *pruner) prune(ctx context.Context) error {
	was := c.memory.pruning
	if c.out.waitsFor(was.backoff) {
		return nil
	}
	gone, err := c.remove(ctx)
	if ctx.Err() != nil {
		return errors.Join(ctx.Err(), err) // This is no failure of the store.
	}
	if errors.Is(err, errOver) || errors.Is(err, errNewWork) {
		if gone > 0 {
			return cmp.Or(c.contents.refresh(ctx), err)
		}
		return err
	}
	result := c.out.afterDeletion(was, err)
	c.memory.pruning = result
	c.sweep(ctx)
	if gone == 0 {
		return nil
	}
	if c.contents.catalog.OmittedBefore != "" { // The next listing reaches further back.
		c.out.AgainWithin(Soonest)
	}
	if err := c.contents.refresh(ctx); err != nil {
		return err
	}
	c.expireAccessNotes(ctx)
	return nil
}

// remove plans the pruning, checks that no restore is in the way, and returns the number of deleted snapshots.
func (c *pruner) remove(ctx context.Context) (gone int, err error) {
	if c.contents.catalog.RecordsErr != nil {
		return 0, c.contents.catalog.RecordsErr
	}
	// No record names the parts yet. They may be those of another backup with the same prefix.
	if r := c.operator.Request(); r != nil && r.InParts {
		if restoring, err := c.operator.IsRestoring(ctx); err != nil || restoring {
			return 0, err
		}
	}
	now, policy := c.env.Clock.Now(), c.settings.Policy
	c.continuous.retention.Keep(c.contents.catalog.Records...)
	holds := backup.Holds{Bases: c.continuous.retention.Needed, Cutoff: c.continuous.cutoff}
	plan := c.contents.catalog.PlanPrune(policy, holds, now)
	if len(plan.Snapshots)+len(plan.Leftovers) == 0 && !c.continuous.retention.HasExpired() {
		return 0, nil
	}
	pinned, err := c.source.Pinned(ctx, c.contents.catalog)
	if err != nil {
		return 0, err
	}
	// A marker that is not obeyed may be that of an older Quorate's restore, which needs its copy.
	if err := c.out.fail(c.source.CheckAvailable(ctx)); err != nil || forbidsDeletions(c.source) {
		return 0, err
	}
	isExpired, err := c.expireChanges(ctx, pinned)
	if errors.Is(err, errOver) || errors.Is(err, errNewWork) {
		return 0, err
	}
	holds.Pinned = pinned
	plan = c.contents.catalog.PlanPrune(policy, holds, now)
	if !isExpired {
		plan.Snapshots = nil
	}
	gone, failure := c.apply(ctx, plan, pinned)
	return gone, cmp.Or(err, failure)
}

// apply returns the number of deleted snapshots. Thousands take minutes, so it gives way to restores and other work.
func (c *pruner) apply(ctx context.Context, plan backup.PrunePlan, pinned map[string]bool) (gone int, _ error) {
	var errs []error
	repository, began, hasNewWork := c.contents.deleter("it is beyond the retention"), c.env.Clock.Now(), c.host.WatchForWork()
	for i, e := range plan.Snapshots {
		if len(errs) >= maxFailedDeletions {
			break
		}
		if i > 0 && i%deletionsPerCheck == 0 {
			if hasNewWork(ctx) || c.env.Clock.Since(began) > expireTimeout {
				return gone, errNewWork
			}
			if err := c.checkRestores(ctx, pinned); err != nil {
				return gone, err
			}
		}
		isGone, err := deleteSnapshot(ctx, repository, e, c.contents.catalog.Records)
		if isGone {
			gone++
		}
		if err != nil {
			errs = append(errs, err)
		}
	}
	leftovers := c.contents.deleter("it is left from an incomplete snapshot or a restore").Store
	for _, object := range plan.Leftovers {
		if len(errs) >= maxFailedDeletions {
			break
		}
		// Only the listed version goes, because another writer may be using the name.
		if err := leftovers.Remove(ctx, object.Name, object.Version); err != nil && !errors.Is(err, store.ErrChanged) {
			errs = append(errs, err)
		}
	}
	return gone, cmp.Or(errs...) // A bucket that refuses deletions gives the same error for each.
}

// deleteSnapshot begins with the data, because data that is left without its metadata is never pruned. Of a snapshot in parts, it
// deletes only the record. The next cycle finds the parts unused.
func deleteSnapshot(ctx context.Context, r changes.Archive, e backup.Entry, records []changes.Parts) (isGone bool, _ error) {
	if i := slices.IndexFunc(records, func(record changes.Parts) bool { return record.Name == e.Name }); i >= 0 {
		return true, r.DeleteRecord(ctx, records[i])
	}
	// Somebody may have stored another snapshot under that name since the listing.
	if data, _, err := store.ReadSmall(ctx, r.Store, e.MetaObject.Name); err != nil && !errors.Is(err, store.ErrNotFound) {
		return false, err
	} else if now, _ := snapshot.DecodeMeta(data); err == nil && now.Sum != e.Sum {
		return false, fmt.Errorf("%s: %w", e.MetaObject.Name, store.ErrChanged)
	}
	if err := r.Store.Delete(ctx, e.Name); err != nil {
		return false, err
	}
	return true, r.Store.Remove(ctx, e.MetaObject.Name, e.MetaObject.Version)
}

// expireChanges deletes the segments outside the window, and reports whether snapshots may now be deleted.
func (c *pruner) expireChanges(ctx context.Context, pinned map[string]bool) (bool, error) {
	if targeted, err := c.source.IsTargeted(ctx); err != nil || targeted {
		return false, err
	}
	if cluster, _ := c.source.Cluster(); c.continuous.listErr != nil || cluster.IsDisputed {
		return false, c.continuous.listErr
	}
	ctx, cancel := context.WithTimeout(ctx, expireTimeout)
	defer cancel()
	checkRestores := func(ctx context.Context) error { return c.checkRestores(ctx, pinned) }
	archive := c.contents.deleter("it is outside the window")
	archive.Store = &checkedStore{Store: archive.Store, check: checkRestores}
	err := c.untilNewWork(ctx, func(ctx context.Context) (err error) {
		c.expired, err = archive.Expire(ctx, c.continuous.retention)
		return err
	})
	if err == nil && c.expired > 0 {
		err = checkRestores(ctx)
	}
	needsMoreTime := errors.Is(ctx.Err(), context.DeadlineExceeded) && c.expired > 0
	switch {
	case needsMoreTime:
		c.out.AgainWithin(Soonest)
		return false, nil
	case err != nil:
		return false, err
	}
	return true, nil
}

// checkRestores fails with errNewWork or errOver if a restore has begun since the pruning did.
func (c *pruner) checkRestores(ctx context.Context, pinnedBefore map[string]bool) error {
	pinned, pinnedErr := c.source.Pinned(ctx, c.contents.catalog)
	isTargeted, targetedErr := c.source.IsTargeted(ctx)
	if err := cmp.Or(pinnedErr, targetedErr, c.out.fail(c.source.CheckAvailable(ctx))); err != nil {
		return err
	}
	if isTargeted || forbidsDeletions(c.source) || !maps.Equal(pinned, pinnedBefore) {
		return errNewWork
	}
	return nil
}

// expireAccessNotes deletes the notes that only deleted snapshots needed. The next pruning makes up for a failure.
func (c *pruner) expireAccessNotes(ctx context.Context) {
	catalog := c.contents.catalog
	if catalog.OmittedBefore != "" || catalog.ActiveCopy(c.env.Clock.Now()) != nil { // Not all snapshots are known.
		return
	}
	var remaining []snapshot.Meta
	for _, e := range slices.Concat(catalog.Taken, catalog.NotTaken, catalog.Concurrent) {
		remaining = append(remaining, e.Meta)
	}
	ctx, cancel := context.WithTimeout(ctx, expireTimeout)
	defer cancel()
	if err := c.contents.deleter("no snapshot needs it").ExpireAccessNotes(ctx, remaining); err != nil {
		c.env.Log.Error(err, "could not delete the notes on changes of users and authentication")
	}
}

// sweep aborts the uploads of writers that have died. It needs a permission of its own, and only saves space, so it may fail.
func (c *pruner) sweep(ctx context.Context) {
	if c.out.Taken == "" {
		return
	}
	if err := c.contents.repository().Store.Sweep(ctx, c.env.Clock.Now().Add(-backup.LeftoverAge)); err != nil {
		c.env.Log.Error(err, "could not remove incomplete uploads, which use space in the bucket; "+
			"the credentials may need s3:ListBucketMultipartUploads and s3:AbortMultipartUpload")
	}
}
