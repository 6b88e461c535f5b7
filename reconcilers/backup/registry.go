package backup

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/backup/external"
)

// backupState is what the manager keeps of one backup between reconciles.
type backupState struct {
	uid    types.UID
	engine engine.Engine
	writer statusWriter
	// tracker follows an external cluster.
	tracker atomic.Pointer[external.Tracker]
	// The fields below belong to the running reconcile.
	storeCheck storeCheck
	transition transition
}

// registry has the state of each backup, and closes the engines at the end of the manager's term.
type registry struct {
	mu       sync.Mutex
	states   map[backupKey]*backupState
	queues   map[string]workqueue.TypedRateLimitingInterface[reconcile.Request]
	hasEnded bool
}

type backupKey struct {
	kind string
	name types.NamespacedName
}

// find returns the state of a backup, or else an empty one that is not kept.
func (r *registry) find(kind string, name types.NamespacedName) *backupState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return cmp.Or(r.states[backupKey{kind, name}], &backupState{})
}

// ensure returns the state of a backup that has just been read. It ends an earlier backup with the same name.
func (r *registry) ensure(b v1alpha1.Backup) *backupState {
	key := backupKey{kindOf(b), client.ObjectKeyFromObject(b)}
	if r.find(key.kind, key.name).uid != b.GetUID() {
		r.end(key.kind, key.name)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.states == nil {
		r.states = map[backupKey]*backupState{}
	}
	if r.states[key] == nil {
		r.states[key] = &backupState{uid: b.GetUID()}
		if r.hasEnded {
			r.states[key].engine.Close()
		}
	}
	return r.states[key]
}

// end closes a backup's engine, and forgets its state.
func (r *registry) end(kind string, name types.NamespacedName) {
	r.find(kind, name).engine.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.states, backupKey{kind, name})
}

// Start implements manager.Runnable. It returns once the term is over and every recording has ended.
func (r *registry) Start(ctx context.Context) error {
	<-ctx.Done()
	var closing sync.WaitGroup
	r.mu.Lock()
	r.hasEnded = true
	for _, state := range r.states {
		closing.Go(state.engine.Close)
	}
	r.mu.Unlock()
	closing.Wait()
	return nil
}

// source lets wake reach a controller.
func (r *registry) source(controller string) source.Source {
	return source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.queues == nil {
			r.queues = map[string]workqueue.TypedRateLimitingInterface[reconcile.Request]{}
		}
		r.queues[controller] = queue
		return nil
	})
}

func (r *registry) wake(controller string, name types.NamespacedName, after time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if queue := r.queues[controller]; queue != nil {
		queue.AddAfter(reconcile.Request{NamespacedName: name}, after)
	}
}
