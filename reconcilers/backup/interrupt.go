package backup

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
)

// workCheck is how often long work checks whether it has to give way.
const workCheck = 250 * time.Millisecond

var errNewWork = errors.New("the backup has more urgent work")

// untilNewWork cancels do as soon as another reconcile is needed, and then fails with errNewWork.
// An Etcd that waits for a snapshot may have stopped its writes.
func (c *backupCycle) untilNewWork(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var looking sync.WaitGroup
	hasNewWork, needsBase := c.watchForWork(), c.recording.watchForBase(c.Clock.Now)
	looking.Go(func() {
		for pause.For(ctx, workCheck) == nil {
			if needsBase() || hasNewWork(ctx) {
				cancel(errNewWork)
			}
		}
	})
	err := do(ctx)
	cancel(nil)
	looking.Wait()
	if err != nil && errors.Is(context.Cause(ctx), errNewWork) {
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
func (r *Reconciler) watch(o client.Object, empty func() client.Object, matters func(event.UpdateEvent) bool) func(context.Context) bool {
	was, key, checked := o.DeepCopyObject().(client.Object), client.ObjectKeyFromObject(o), o.GetResourceVersion()
	return func(ctx context.Context) bool {
		cached, live := empty(), empty()
		if err := r.Client.Get(ctx, key, cached); err != nil || cached.GetResourceVersion() == checked {
			return err != nil
		}
		checked = cached.GetResourceVersion()
		return r.Live.Get(ctx, key, live) != nil || matters(event.UpdateEvent{ObjectOld: was, ObjectNew: live})
	}
}

// watchForBase returns a function that reports whether the recording has come to need a snapshot. r may be nil.
func (r *recording) watchForBase(now func() time.Time) func() bool {
	if r == nil {
		return func() bool { return false }
	}
	before := r.state()
	return func() bool {
		state := r.state()
		need := state.needsSnapshot()
		isDue := need.isUrgent() && !state.isBaseWithheld && !state.baseAt.After(now())
		return isDue || state.Gaps != before.Gaps || need != before.needsSnapshot()
	}
}
