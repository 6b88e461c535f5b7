package cycle

import (
	"context"
	"fmt"
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// Workers say how a controller works off its queue.
type Workers struct {
	// All is how many cycles run at once, and PerNamespace how many of them may be for one
	// namespace. So a tenant whose servers are dead or slow holds up nobody else.
	All, PerNamespace int
	// FirstRetry and LastRetry bound the wait after an error.
	FirstRetry, LastRetry time.Duration
}

// Complete adds the controller that b describes to its manager. kinds names what it follows.
func (w Workers) Complete(b *builder.Builder, r reconcile.Reconciler, kinds string) error {
	err := b.WithOptions(controller.Options{
		MaxConcurrentReconciles: w.All,
		RateLimiter:             workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](w.FirstRetry, w.LastRetry),
		// A manager that has lost its lease is followed by another one in the same process.
		SkipNameValidation: ptr.To(true),
	}).Complete(shared(r, w.PerNamespace))
	if err != nil {
		return fmt.Errorf("set up the reconciler of %s: %w", kinds, err)
	}
	return nil
}

// again is how long an object waits whose namespace has taken its share of the workers.
const again = time.Second

// shared limits how many objects of one namespace are reconciled at once.
func shared(next reconcile.Reconciler, most int) reconcile.Reconciler {
	return &share{next: next, most: most, taken: map[string]int{}}
}

type share struct {
	next reconcile.Reconciler
	most int

	mu    sync.Mutex
	taken map[string]int // by namespace
}

// Reconcile implements reconcile.Reconciler.
func (s *share) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	if !s.tryAcquire(request.Namespace) {
		return reconcile.Result{RequeueAfter: again}, nil
	}
	defer s.release(request.Namespace)
	return s.next.Reconcile(ctx, request)
}

func (s *share) tryAcquire(namespace string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken[namespace] >= s.most {
		return false
	}
	s.taken[namespace]++
	return true
}

func (s *share) release(namespace string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken[namespace]--; s.taken[namespace] == 0 {
		delete(s.taken, namespace)
	}
}
