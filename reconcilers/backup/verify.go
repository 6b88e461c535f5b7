package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

const (
	verifyEvery = 24 * time.Hour
	verifyRetry = time.Hour
	// verifyPause follows a verification that gave way to other work, for which it looks every workCheck.
	verifyPause = 10 * time.Minute
	workCheck   = 250 * time.Millisecond
	// suspectPrefix begins the name of a segment that was taken out of its chain.
	suspectPrefix = "suspect-"
)

// verifyChanges replays the changes between the last two snapshots once a day, and compares the result with the later one.
func (c *backupCycle) verifyChanges(ctx context.Context) error {
	r, status, now := c.recording, c.backup.BackupStatus(), c.Clock.Now()
	if c.check == nil || c.backup.BackupSpec().Continuous == nil || r.state().held.reason != "" || now.Before(r.nextCheck) || c.subject.request() != nil ||
		status.Continuous != nil && status.Continuous.Verified != nil && now.Sub(status.Continuous.Verified.Time) < verifyEvery {
		return nil
	}
	if err := c.status(ctx); err != nil { // The snapshot's result does not wait for the replay.
		return err
	}
	c.vanished, r.nextCheck = nil, now.Add(verifyRetry)
	a, check := c.archive(), *c.check
	ctx, cancel := progress.WithTimeout(ctx, takeTimeout)
	defer cancel()
	err := c.untilNewWork(ctx, func(ctx context.Context) error {
		share, done := snapshot.WithShare(ctx, poolOf(c.backup), c.backup.GetNamespace())
		defer done()
		return a.Verify(share, check)
	})
	switch {
	case err == nil:
		status.Continuous.Verified = new(metav1.NewTime(c.Clock.Now()).Rfc3339Copy())
	case errors.Is(err, errNewWork):
		r.nextCheck = c.Clock.Now().Add(verifyPause)
		c.AgainWithin(soonest)
	case errors.Is(err, changes.ErrBroken):
		r.locked(func() { r.suspect = c.seen.Whole[0].Name })
		text := fmt.Sprintf("The changes between snapshots %s and %s failed their verification: %s", check.Base.Name, check.Against.Name, conditions.Sentence(err))
		if err := c.setAside(ctx, a, check.Segments); err != nil {
			text += " Do not restore to that period, which could not be removed: " + conditions.Sentence(err)
		} else {
			text += " That period cannot be restored any more. Check who has write access to the store, and whether the members have different data."
		}
		c.surveyChanges(ctx)
		c.warnOfDamage(text)
		c.AgainWithin(soonest)
	default:
		c.log.Error(err, "could not verify the recorded changes")
		r.locked(func() { r.note = "The last attempt to verify the changes failed: " + conditions.Sentence(err) })
	}
	return nil
}

var errNewWork = errors.New("the backup has more urgent work")

// untilNewWork cancels do as soon as another reconcile is needed, and then fails with errNewWork.
// An Etcd that waits for a snapshot may have stopped its writes.
func (c *backupCycle) untilNewWork(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var looking sync.WaitGroup
	hasNewWork := c.watchForWork()
	looking.Go(func() {
		for pause.For(ctx, workCheck) == nil {
			if hasNewWork(ctx) {
				cancel(errNewWork)
			}
		}
	})
	err := do(ctx)
	cancel(nil)
	if looking.Wait(); err != nil && errors.Is(context.Cause(ctx), errNewWork) {
		return errNewWork
	}
	return err
}

// watchForWork returns a function that reports whether the backup or its Etcd has changed in a way that starts a reconcile.
func (c *backupCycle) watchForWork() func(context.Context) bool {
	backupChanged := c.watch(c.backup, func() client.Object { return emptyLike(c.backup) }, func(e event.UpdateEvent) bool {
		return e.ObjectOld.GetGeneration() != e.ObjectNew.GetGeneration() || !maps.Equal(e.ObjectOld.GetAnnotations(), e.ObjectNew.GetAnnotations())
	})
	of, ok := c.subject.(*etcdSubject)
	if !ok {
		return backupChanged
	}
	etcdChanged := c.watch(of.etcd, func() client.Object { return &v1alpha1.Etcd{} }, concernsBackups)
	return func(ctx context.Context) bool { return backupChanged(ctx) || etcdChanged(ctx) }
}

// watch returns a function that reports whether an object has changed in a way that matters, or cannot be read.
// The cache only shows that there is another version, because it keeps neither annotations nor the whole spec.
func (c *backupCycle) watch(o client.Object, empty func() client.Object, matters func(event.UpdateEvent) bool) func(context.Context) bool {
	was, key, checked := o.DeepCopyObject().(client.Object), client.ObjectKeyFromObject(o), o.GetResourceVersion()
	return func(ctx context.Context) bool {
		cached, live := empty(), empty()
		if err := c.Client.Get(ctx, key, cached); err != nil || cached.GetResourceVersion() == checked {
			return err != nil
		}
		checked = cached.GetResourceVersion()
		return c.Live.Get(ctx, key, live) != nil || matters(event.UpdateEvent{ObjectOld: was, ObjectNew: live})
	}
}

// setAside renames the first segment of a replay, so that no restore can follow it, even one that has only the store.
// The last segment also leads to later revisions, so it goes too if it is damaged.
func (c *backupCycle) setAside(ctx context.Context, a changes.Archive, replay []changes.Segment) error {
	if err := c.subject.available(ctx); err != nil {
		return errRestoring
	}
	suspects := replay[:min(len(replay), 1)]
	if len(replay) > 1 {
		if _, err := a.Resume(ctx, replay[len(replay)-1]); errors.Is(err, changes.ErrBroken) {
			suspects = []changes.Segment{replay[0], replay[len(replay)-1]}
		}
	}
	for _, s := range suspects {
		object, _, err := c.store.Get(ctx, s.Name)
		if err != nil {
			return err
		}
		_, err = c.store.Put(ctx, suspectPrefix+strings.TrimPrefix(s.Name, "changes-"), object)
		if _ = object.Close(); err != nil { // It is only read.
			return err
		}
		if err := c.store.Delete(ctx, s.Name); err != nil {
			return err
		}
	}
	return nil
}
