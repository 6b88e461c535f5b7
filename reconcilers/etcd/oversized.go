package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// reportingOversized admits one oversized Etcd at a time into the manager's memory.
var reportingOversized sync.Mutex

// reconcileUnlessOversized is Reconcile, and also reports an Etcd that Reconcile has failed to read for its size.
func (r *Reconciler) reconcileUnlessOversized(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	result, err := r.Reconcile(ctx, request)
	if errors.Is(err, dial.ErrTooLong) {
		err = errors.Join(err, r.reportOversized(ctx, request.NamespacedName))
	}
	return result, err
}

// reportOversized says in the status of an Etcd that it is too large to be reconciled. That takes one read and
// one write of the whole object, so it is done only once. The reconcile fails in any case, and is retried.
func (r *Reconciler) reportOversized(ctx context.Context, key client.ObjectKey) error {
	trimmed, err := cycle.Get[v1alpha1.Etcd](ctx, r.Client, key)
	isReported := func(e v1alpha1.LastError) bool { return e.Code == v1alpha1.ErrTooLarge }
	if trimmed == nil || slices.ContainsFunc(trimmed.Status.LastErrors, isReported) || !reportingOversized.TryLock() {
		return err
	}
	defer reportingOversized.Unlock()
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	if _, err := cycle.Get[v1alpha1.Etcd](ctx, r.Live, key); !errors.Is(err, dial.ErrTooLong) { // Another object was too large.
		return err
	}
	e, err := cycle.Get[v1alpha1.Etcd](kube.Essential(ctx), r.Live, key)
	if e == nil {
		return err
	}
	failure := state.Failure{Code: v1alpha1.ErrTooLarge, Text: describeOversized(e)}
	e.Labels, e.Annotations, e.ManagedFields = nil, nil, nil // The patch has only the status, and the object is copied for it.
	return r.newFeatures(e).status.ReportFailure(ctx, failure)
}

func describeOversized(e *v1alpha1.Etcd) string {
	size := func(part metav1.ObjectMeta) string { return format.Bytes(int64(part.Size())) }
	return fmt.Sprintf("This Etcd would take more than 3 MiB of the manager's memory, so Quorate neither reconciles it nor completes its deletion, and the rest of its status is out of date. "+
		"It has %d labels, %s of annotations and %s of managedFields. Remove what you do not need, and Quorate continues within three minutes.",
		len(e.Labels), size(metav1.ObjectMeta{Annotations: e.Annotations}), size(metav1.ObjectMeta{ManagedFields: e.ManagedFields}))
}
