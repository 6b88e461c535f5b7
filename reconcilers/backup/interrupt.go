package backup

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// WatchForWork returns a function that reports whether the backup or its Etcd has changed in a way that starts a reconcile.
func (h *host) WatchForWork() func(context.Context) bool {
	backupChanged := h.reconciler.watch(h.backup, func() client.Object { return emptyLike(h.backup) }, cycle.Edited().Update)
	of, ok := h.subject.(*etcdSubject)
	if !ok {
		return backupChanged
	}
	etcdChanged := h.reconciler.watch(of.etcd, func() client.Object { return &v1alpha1.Etcd{} }, concernsBackups)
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
