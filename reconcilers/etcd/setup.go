package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/cached"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// Scheme knows the kinds that the reconciler reads and writes.
func Scheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return nil, fmt.Errorf("build the scheme: %w", err)
	}
	return scheme, nil
}

// CacheOptions keep what is not ours out of memory: of a large cluster's pods the
// reconciler needs a few.
func CacheOptions() cache.Options {
	ours := cache.ByObject{Label: labels.SelectorFromSet(labels.Set{render.LabelManagedBy: render.ManagedBy})}
	return cache.Options{
		DefaultTransform: cache.TransformStripManagedFields(),
		ByObject: map[client.Object]cache.ByObject{
			&corev1.Pod{}: ours, &corev1.PersistentVolumeClaim{}: ours, &corev1.Service{}: ours, &corev1.ConfigMap{}: ours,
			&corev1.ServiceAccount{}: ours, &appsv1.StatefulSet{}: ours, &policyv1.PodDisruptionBudget{}: ours,
			&coordinationv1.Lease{}: ours,
		},
	}
}

// BoundedCacheOptions are CacheOptions that also limit the size of each cached object. The cache
// then has only what Quorate's reconcilers read, so it is no use to other controllers.
func BoundedCacheOptions() cache.Options {
	options := CacheOptions()
	options.DefaultTransform, options.NewInformer = cached.Trim, cached.NewInformer
	return options
}

// The workers are many, since they wait for etcd most of the time.
var workers = cycle.Workers{All: 24, PerNamespace: 16, FirstRetry: 500 * time.Millisecond, LastRetry: time.Minute}

// Setup lets the manager run the reconciler.
func (r *Reconciler) Setup(m ctrl.Manager) error {
	b := ctrl.NewControllerManagedBy(m).
		Named("etcd").
		For(&v1alpha1.Etcd{}, builder.WithPredicates(predicate.Or(cycle.Edited(), predicate.LabelChangedPredicate{}))).
		Owns(&appsv1.StatefulSet{}).
		// Adopted objects of these three kinds may have no owner.
		Watches(&corev1.Service{}, handler.EnqueueRequestsFromMapFunc(instance)).
		Watches(&corev1.ConfigMap{}, handler.EnqueueRequestsFromMapFunc(instance)).
		Watches(&corev1.ServiceAccount{}, handler.EnqueueRequestsFromMapFunc(instance)).
		Owns(&policyv1.PodDisruptionBudget{}, builder.WithPredicates(cycle.Edited())).
		Watches(&corev1.Pod{}, handler.EnqueueRequestsFromMapFunc(instance)).
		Watches(&corev1.PersistentVolumeClaim{}, handler.EnqueueRequestsFromMapFunc(instance))
	b.Watches(&v1alpha1.Etcd{}, handler.EnqueueRequestsFromMapFunc(r.partners), builder.WithPredicates(predicate.Funcs{UpdateFunc: hasOtherMemberCount}))
	for _, protected := range []client.Object{
		&appsv1.StatefulSet{}, &corev1.Service{}, &corev1.ConfigMap{}, &policyv1.PodDisruptionBudget{},
		&corev1.Pod{}, &corev1.PersistentVolumeClaim{},
	} {
		b.Watches(protected, r.overrideWatch())
	}
	if r.Recovery {
		b.Watches(&v1alpha1.EtcdOperation{}, handler.EnqueueRequestsFromMapFunc(operated), builder.WithPredicates(cycle.Edited()))
		b.Watches(&v1alpha1.EtcdBackup{}, handler.EnqueueRequestsFromMapFunc(backedUp), builder.WithPredicates(answersRequest))
		if err := r.setupKeyRestores(m); err != nil {
			return err
		}
	}
	return workers.Complete(b, reconcile.Func(r.reconcileUnlessOversized), "Etcds")
}

// instance is the Etcd that an object belongs to, by its label.
func instance(_ context.Context, o client.Object) []reconcile.Request {
	name := o.GetLabels()[render.LabelInstance]
	if name == "" {
		return nil
	}
	return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: o.GetNamespace(), Name: name}}}
}

// partners are the other Etcds in a shared cluster. They must learn of a join at once, because their
// deletion is held up only after that.
func (r *Reconciler) partners(ctx context.Context, o client.Object) (requests []reconcile.Request) {
	e := o.(*v1alpha1.Etcd)
	if !meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionClusterShared) {
		return nil
	}
	var all v1alpha1.EtcdList
	if err := r.Client.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return nil // They are reconciled within state.ResyncPeriod anyway.
	}
	for i := range all.Items {
		if other := &all.Items[i]; other.UID != e.UID && other.Status.ClusterID == e.Status.ClusterID {
			requests = append(requests, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(other)})
		}
	}
	return requests
}

func hasOtherMemberCount(update event.UpdateEvent) bool {
	return len(update.ObjectOld.(*v1alpha1.Etcd).Status.Members) != len(update.ObjectNew.(*v1alpha1.Etcd).Status.Members)
}

// operated is the Etcd that an operation names.
func operated(_ context.Context, o client.Object) []reconcile.Request {
	return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: o.GetNamespace(), Name: o.(*v1alpha1.EtcdOperation).Spec.EtcdRef.Name}}}
}

// backedUp is the Etcd of a backup.
func backedUp(_ context.Context, o client.Object) []reconcile.Request {
	return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: o.GetNamespace(), Name: o.(*v1alpha1.EtcdBackup).Spec.EtcdRef.Name}}}
}

// answersRequest passes a backup's progress with a safety snapshot, for which etcd may be rejecting writes.
var answersRequest = predicate.Funcs{
	CreateFunc: func(event.CreateEvent) bool { return false },
	UpdateFunc: func(update event.UpdateEvent) bool {
		was, is := update.ObjectOld.(*v1alpha1.EtcdBackup).Status, update.ObjectNew.(*v1alpha1.EtcdBackup).Status
		return is.Safety != nil && (is.Safety.Base != "" || is.Safety.Failure != "") && !equality.Semantic.DeepEqual(was.Safety, is.Safety) ||
			slices.ContainsFunc(is.Snapshots, func(s v1alpha1.Snapshot) bool {
				return s.UndoOf != "" && !slices.ContainsFunc(was.Snapshots, func(old v1alpha1.Snapshot) bool { return old.Name == s.Name })
			})
	},
}
