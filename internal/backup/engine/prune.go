package engine

import (
	"cmp"
	"context"
	"errors"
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
		return err
	}
	result := c.out.afterDeletion(was, err)
	c.memory.pruning = result
	c.sweep(ctx)
	if gone == 0 {
		return nil
	}
	if err := c.contents.refresh(ctx); err != nil {
		return err
	}
	c.expireAccessNotes(ctx)
	return nil
}

// remove returns the number of deleted snapshots. The metadata goes first, so that a snapshot without data is never listed.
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
	var errs []error
	note := func(err error) {
		if err != nil {
			errs = append(errs, err)
		}
	}
	note(err)
	holds.Pinned = pinned
	for _, e := range c.contents.catalog.PlanPrune(policy, holds, now).Snapshots {
		if !isExpired || len(errs) >= maxFailedDeletions {
			continue
		}
		// A record goes first. The next cycle finds its parts unused.
		if i := slices.IndexFunc(c.contents.catalog.Records, func(r changes.Parts) bool { return r.Name == e.Name }); i >= 0 {
			gone++
			note(c.contents.repository().DeleteRecord(ctx, c.contents.catalog.Records[i]))
			continue
		}
		err := c.contents.repository().Store.Remove(ctx, e.MetaObject.Name, e.MetaObject.Version)
		if err == nil {
			gone++
			err = c.contents.repository().Store.Delete(ctx, e.Name)
		}
		note(err)
	}
	for _, o := range plan.Leftovers {
		if len(errs) < maxFailedDeletions {
			note(c.removeLeftover(ctx, o))
		}
	}
	return gone, cmp.Or(errs...) // A bucket that refuses deletions gives the same error for each.
}

// expireChanges deletes the segments outside the window, and reports whether snapshots may now be deleted.
func (c *pruner) expireChanges(ctx context.Context, pinned map[string]bool) (bool, error) {
	if targeted, err := c.source.IsTargeted(ctx); err != nil || targeted {
		return false, err
	}
	if cluster, _ := c.source.Cluster(); c.continuous.unlisted != nil || cluster.IsDisputed {
		return false, c.continuous.unlisted
	}
	ctx, cancel := context.WithTimeout(ctx, expireTimeout)
	defer cancel()
	checkRestores := func(ctx context.Context) error { return c.checkRestores(ctx, pinned) }
	archive := c.contents.repository()
	archive.Store = &checkedStore{Store: c.contents.repository().Store, check: checkRestores}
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

// deletionsPerCheck take a few seconds in a distant store.
const deletionsPerCheck = 200

// checkedStore repeats a check during a long series of deletions.
type checkedStore struct {
	store.Store
	check     func(context.Context) error
	deletions int
}

func (s *checkedStore) Delete(ctx context.Context, name string) error {
	s.deletions++
	if s.deletions%deletionsPerCheck == 0 {
		if err := s.check(ctx); err != nil {
			return err
		}
	}
	return s.Store.Delete(ctx, name)
}

// expireAccessNotes deletes the notes that only deleted snapshots needed. The next pruning makes up for a failure.
func (c *pruner) expireAccessNotes(ctx context.Context) {
	var remaining []snapshot.Meta
	for _, e := range slices.Concat(c.contents.catalog.Taken, c.contents.catalog.NotTaken) {
		remaining = append(remaining, e.Meta)
	}
	ctx, cancel := context.WithTimeout(ctx, expireTimeout)
	defer cancel()
	if err := c.contents.repository().ExpireAccessNotes(ctx, remaining); err != nil {
		c.env.Log.Error(err, "could not delete the notes on changes of users and authentication")
	}
}

// sweep aborts the uploads of writers that have died. It needs a permission of its own, and only saves space, so it may fail.
func (c *pruner) sweep(ctx context.Context) {
	s, ok := c.contents.repository().Store.(store.Sweeper)
	if !ok || c.out.Taken == "" {
		return
	}
	if err := s.Sweep(ctx, c.env.Clock.Now().Add(-backup.LeftoverAge)); err != nil {
		c.env.Log.Error(err, "could not remove incomplete uploads, which use space in the bucket; the credentials may need s3:ListBucketMultipartUploads and s3:AbortMultipartUpload")
	}
}

// removeLeftover deletes only the listed version, because another writer may be using the name.
func (c *pruner) removeLeftover(ctx context.Context, o store.Info) error {
	c.env.Log.Info("removing an incomplete snapshot object", "name", o.Name, "since", o.Modified.UTC().Format(time.RFC3339))
	err := c.contents.repository().Store.Remove(ctx, o.Name, o.Version)
	if errors.Is(err, store.ErrChanged) {
		return nil
	}
	return err
}
