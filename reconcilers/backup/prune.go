package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// expireTimeout bounds the deletion of segments in one reconcile, which keeps scheduled snapshots waiting.
const expireTimeout = 10 * time.Minute

// maxFailedDeletions ends a pruning in a bucket that refuses all deletions, but not in one with a few legal holds.
const maxFailedDeletions = 10

// pruner is the part of a reconcile that deletes what the retention and the window no longer need.
type pruner struct {
	*backupCycle
	continuous *recordingCycle
	// expired counts the deleted segments.
	expired int
}

// pruneAll also lists the changes again if the oldest range may have shrunk.
func (c *pruner) pruneAll(ctx context.Context) error {
	if backup.PolicyOf(c.backup).Lifecycle().IsSet() {
		c.sweep(ctx) // An expiration rule does not cover incomplete uploads.
		return nil
	}
	snapshots := len(c.seen.Taken)
	err := c.prune(ctx)
	if errors.Is(err, errNewWork) {
		c.AgainWithin(soonest)
		return cycle.ErrOver
	}
	hasDeleted := c.expired > 0 || len(c.seen.Taken) < snapshots
	if hasDeleted && (err == nil || errors.Is(err, cycle.ErrOver)) {
		c.continuous.surveyChanges(ctx)
	}
	return err
}

// prune removes the oldest beyond the retention, and what has not been whole for a day.
// A failure sets RetentionFailed, and is retried with growing pauses. It holds up no other step.
func (c *pruner) prune(ctx context.Context) error {
	was := c.memory.get().pruning
	if c.waitsFor(was.patience) {
		return nil
	}
	gone, err := c.remove(ctx)
	if ctx.Err() != nil {
		return errors.Join(ctx.Err(), err) // it is no word on the store
	}
	if errors.Is(err, cycle.ErrOver) || errors.Is(err, errNewWork) {
		return err
	}
	result := c.afterDeletion(was, err)
	c.memory.update(func(r *remembered) { r.pruning = result })
	c.sweep(ctx)
	if gone == 0 {
		return nil
	}
	if err := c.readCatalog(ctx); err != nil {
		return c.failed(err)
	}
	c.expireAccessNotes(ctx)
	return nil
}

// remove tells how many snapshots are gone. Of one that goes, what lies beside it goes
// first: it is not listed from then on, and what is left is a leftover.
func (c *pruner) remove(ctx context.Context) (gone int, err error) {
	if c.seen.RecordsErr != nil {
		return 0, c.seen.RecordsErr
	}
	// No record names the parts yet. They may be those of another backup with the same prefix.
	if r := c.subject.request(); r != nil && r.InParts {
		if restoring, err := c.subject.isRestoring(ctx); err != nil || restoring {
			return 0, err
		}
	}
	now, policy := c.Clock.Now(), backup.PolicyOf(c.backup)
	c.continuous.retention.Keep(c.seen.Records...)
	holds := backup.Holds{Bases: c.continuous.retention.Needed, Cutoff: c.continuous.cutoff}
	plan := c.seen.PlanPrune(policy, holds, now)
	if len(plan.Snapshots)+len(plan.Leftovers) == 0 && !c.continuous.retention.HasExpired() {
		return 0, nil
	}
	pinned, err := c.subject.pinned(ctx)
	if err != nil {
		return 0, err
	}
	// A marker that is not obeyed may be that of an older Quorate's restore, which needs its copy.
	if err := c.subject.available(ctx); err != nil || c.markerDoubt != nil {
		return 0, err
	}
	isExpired, err := c.expireChanges(ctx, pinned)
	if errors.Is(err, cycle.ErrOver) || errors.Is(err, errNewWork) {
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
	for _, e := range c.seen.PlanPrune(policy, holds, now).Snapshots {
		if !isExpired || len(errs) >= maxFailedDeletions {
			continue
		}
		// A record goes first. The next reconcile finds its parts unused.
		if i := slices.IndexFunc(c.seen.Records, func(r changes.Parts) bool { return r.Name == e.Name }); i >= 0 {
			gone++
			note(c.archive().DeleteRecord(ctx, c.seen.Records[i]))
			continue
		}
		err := c.store.Remove(ctx, e.MetaObject.Name, e.MetaObject.Version)
		if err == nil {
			gone++
			err = c.store.Delete(ctx, e.Name)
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
	if targeted, err := c.subject.isTargeted(ctx); err != nil || targeted {
		return false, err
	}
	if w, _ := c.subject.watched(); c.continuous.unlisted != nil || w.disputed {
		return false, c.continuous.unlisted
	}
	ctx, cancel := context.WithTimeout(ctx, expireTimeout)
	defer cancel()
	checkRestores := func(ctx context.Context) error { return c.checkRestores(ctx, pinned) }
	archive := c.archive()
	archive.Store = &checkedStore{Store: c.store, check: checkRestores}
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
		c.AgainWithin(soonest)
		return false, nil
	case err != nil:
		return false, err
	}
	return true, nil
}

// checkRestores fails with errNewWork or cycle.ErrOver if a restore has begun since the pruning did.
func (c *pruner) checkRestores(ctx context.Context, pinnedBefore map[string]bool) error {
	pinned, pinnedErr := c.subject.pinned(ctx)
	isTargeted, targetedErr := c.subject.isTargeted(ctx)
	if err := cmp.Or(pinnedErr, targetedErr, c.subject.available(ctx)); err != nil {
		return err
	}
	if isTargeted || c.markerDoubt != nil || !maps.Equal(pinned, pinnedBefore) {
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
	for _, e := range slices.Concat(c.seen.Taken, c.seen.NotTaken) {
		remaining = append(remaining, e.Meta)
	}
	ctx, cancel := context.WithTimeout(ctx, expireTimeout)
	defer cancel()
	if err := c.archive().ExpireAccessNotes(ctx, remaining); err != nil {
		c.log.Error(err, "could not delete the notes on changes of users and authentication")
	}
}

// sweep frees what writers left that died. It needs a right of its own, and nothing but
// room depends on it.
func (c *pruner) sweep(ctx context.Context) {
	s, ok := c.store.(store.Sweeper)
	if !ok || c.took == "" {
		return
	}
	if err := s.Sweep(ctx, c.Clock.Now().Add(-backup.LeftoverAge)); err != nil {
		c.log.Error(err, "could not remove incomplete uploads, which use space in the bucket; the credentials may need s3:ListBucketMultipartUploads and s3:AbortMultipartUpload")
	}
}

// removeLeftover removes it as it was seen: another one may be written by that name.
func (c *pruner) removeLeftover(ctx context.Context, o store.Info) error {
	c.log.Info("removing an incomplete snapshot object", "name", o.Name, "since", o.Modified.UTC().Format(time.RFC3339))
	err := c.store.Remove(ctx, o.Name, o.Version)
	if errors.Is(err, store.ErrChanged) {
		return nil
	}
	return err
}

// stuck is what stood in the way of removing, and how often in a row.
type stuck struct {
	patience patience
	trouble  trouble
}

// waitsFor reports whether the pause after a failure is still running, and asks for a reconcile at its end.
func (c *backupCycle) waitsFor(p patience) bool {
	wait := p.until().Sub(c.Clock.Now())
	if wait > 0 {
		c.AgainWithin(wait)
	}
	return wait > 0
}

// afterDeletion returns what to remember of an attempt to delete, and asks for another if it has failed.
func (c *backupCycle) afterDeletion(was stuck, err error) stuck {
	if err == nil {
		return stuck{}
	}
	t, ok := c.diagnoseStore("delete old snapshots from", err)
	switch {
	case !ok:
		t = trouble{reason: v1alpha1.ReasonStoreUnusable, text: "Snapshots are taken, but old ones cannot be deleted: " + conditions.Sentence(err) + " " + retrying}
	case errors.Is(err, store.ErrDenied), errors.Is(err, store.ErrRefused):
		t.text += " If the bucket is meant to refuse deletions, give it a lifecycle rule, and set spec.lifecycleExpirationDays to the rule's age."
	}
	failures := was.patience.after(c.Clock.Now(), false)
	c.AgainWithin(failures.until().Sub(c.Clock.Now()))
	return stuck{failures, t}
}
