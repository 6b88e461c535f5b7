package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// oversizedTurn admits one oversized Etcd at a time into the manager's memory.
var oversizedTurn sync.Mutex

// oversizedInterval spaces out the reads of a whole oversized Etcd, which its owner could otherwise cause at any rate.
const oversizedInterval = 5 * time.Second

type oversizedMemory struct {
	readAt time.Time
	// isFinalized is needed because the cache has no finalizers, and another one may keep the Etcd for long.
	isFinalized bool
}

// reconcileUnlessOversized is Reconcile, and also handles an Etcd that Reconcile has failed to read for its size.
// Each read and each write transfers the whole object, so such an Etcd is only reported once, and finalized.
func (r *Reconciler) reconcileUnlessOversized(parent context.Context, request reconcile.Request) (reconcile.Result, error) {
	result, refusal := r.Reconcile(parent, request)
	if !errors.Is(refusal, dial.ErrTooLong) {
		return result, refusal
	}
	ctx, cancel := context.WithTimeout(parent, reconcileTimeout)
	defer cancel()
	memory, isDeleted, err := r.oversizedWork(ctx, request.NamespacedName)
	if memory == nil {
		return result, errors.Join(refusal, err)
	}
	if r.Clock.Since(memory.readAt) < oversizedInterval || !oversizedTurn.TryLock() {
		return reconcile.Result{RequeueAfter: oversizedInterval}, nil // The backoff after an error grows to a minute.
	}
	defer oversizedTurn.Unlock()
	memory.readAt = r.Clock.Now()
	e, err := cycle.Get[v1alpha1.Etcd](kube.Essential(ctx), r.Live, request.NamespacedName)
	if e == nil || !isDeleted && !kube.MayBeOversized(e) { // The manager's reader repeats a refusal for a while, even for a recreated Etcd.
		return result, errors.Join(refusal, err)
	}
	failure := v1alpha1.Problem{Code: v1alpha1.ErrTooLarge, Cause: describeOversized(e)}
	e.Labels, e.ManagedFields = nil, nil // No patch changes them, and the object is copied for each.
	if !isDeleted {
		return result, errors.Join(refusal, r.newFeatures(e).reportFailure(ctx, failure))
	}
	result, err = r.runSteps(ctx, parent, e)
	memory.isFinalized = !controllerutil.ContainsFinalizer(e, v1alpha1.FinalizerEtcd)
	return result, err
}

// oversizedWork returns nil unless an Etcd is too large to read, and has yet to be reported or finalized.
func (r *Reconciler) oversizedWork(ctx context.Context, key client.ObjectKey) (_ *oversizedMemory, isDeleted bool, _ error) {
	if _, err := cycle.Get[v1alpha1.Etcd](ctx, r.Live, key); !errors.Is(err, dial.ErrTooLong) { // Another object was too large.
		return nil, false, err
	}
	trimmed, err := cycle.Get[v1alpha1.Etcd](ctx, r.Client, key)
	if trimmed == nil {
		return nil, false, err
	}
	f, memory := r.newFeatures(trimmed), &r.memoryOf(trimmed).oversized
	f.observe.ReadNamespace(ctx)
	isDeleted = f.state.DeletedAt() != nil
	isReported := slices.ContainsFunc(trimmed.Status.LastErrors, func(e v1alpha1.LastError) bool { return e.Code == v1alpha1.ErrTooLarge })
	if memory.isFinalized || isReported && !isDeleted {
		return nil, false, nil
	}
	return memory, isDeleted, nil
}

func describeOversized(e *v1alpha1.Etcd) string {
	size := func(part metav1.ObjectMeta) string { return format.Bytes(int64(part.Size())) }
	return fmt.Sprintf("This Etcd would take more than 3 MiB of the manager's memory, so Quorate does not reconcile it, and the rest of its status is out of date. "+
		"It has %d labels, %s of annotations and %s of managedFields. Remove what you do not need, and Quorate continues within three minutes.",
		len(e.Labels), size(metav1.ObjectMeta{Annotations: e.Annotations}), size(metav1.ObjectMeta{ManagedFields: e.ManagedFields}))
}
