package cycle

import (
	"context"
	"fmt"
	"math"
	"time"

	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/internal/base/limit"
)

// Workers configures a controller's concurrency and retries.
type Workers struct {
	// All is how many reconciles run at once, and PerNamespace is how many of them may be for one namespace. A
	// tenant with dead or slow servers therefore cannot block other tenants.
	All, PerNamespace int
	// FirstRetry and LastRetry are the shortest and the longest backoff after an error.
	FirstRetry, LastRetry time.Duration
}

// Complete adds the controller that b describes to its manager. kinds names the reconciled kinds in an error.
func (w Workers) Complete(b *builder.Builder, r reconcile.Reconciler, kinds string) error {
	err := b.WithOptions(controller.Options{
		MaxConcurrentReconciles: w.All,
		RateLimiter:             workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](w.FirstRetry, w.LastRetry),
		// After a manager loses its lease, a new manager registers the same names in this process.
		SkipNameValidation: new(true),
	}).Complete(limitPerNamespace(r, w.PerNamespace))
	if err != nil {
		return fmt.Errorf("set up the reconciler of %s: %w", kinds, err)
	}
	return nil
}

// Edited passes an update of the spec or the annotations, and one to another object of the same name. After an
// interrupted watch, an informer reports a deletion and a creation as one update, often with the same generation.
func Edited() predicate.Predicate {
	recreated := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool { return e.ObjectNew.GetUID() != e.ObjectOld.GetUID() }}
	return predicate.Or(predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{}, recreated)
}

// SetBack passes an update in which a restore of the control plane has brought back an earlier version of an object.
// A controller that ignores changes of the status and does not requeue gets no other sign that work is due again.
func SetBack() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		order, err := resourceversion.CompareResourceVersion(e.ObjectNew.GetResourceVersion(), e.ObjectOld.GetResourceVersion())
		return err == nil && order < 0
	}}
}

// limitedRetry is the requeue delay for an object whose namespace has reached its limit.
const limitedRetry = time.Second

// limitPerNamespace limits how many objects of one namespace are reconciled at once.
func limitPerNamespace(next reconcile.Reconciler, most int) reconcile.Reconciler {
	var running limit.Counter
	return reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		if isAdmitted := running.TryAcquire(request.Namespace, 1, limit.Max{All: math.MaxInt64, PerKey: int64(most)}) == nil; !isAdmitted {
			return reconcile.Result{RequeueAfter: limitedRetry}, nil
		}
		defer running.Release(request.Namespace, 1)
		return next.Reconcile(ctx, request)
	})
}
