package kube

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// NodesPerPage is small because a Node lists its images.
const NodesPerPage = 100

// EachPage lists objects, at most size at a time, until visit returns false.
// A single list of a large cluster's objects can exceed both the deadline and the memory limit.
func EachPage[S any, L interface {
	*S
	client.ObjectList
}](ctx context.Context, from client.Reader, size int64, visit func(L) bool, options ...client.ListOption) error {
	for next := ""; ; {
		page := L(new(S))
		if err := from.List(ctx, page, append(slices.Clip(options), client.Limit(size), client.Continue(next))...); err != nil {
			return err
		}
		if next = page.GetContinue(); !visit(page) || next == "" {
			return nil
		}
	}
}

// BoundedReader keeps a namespace's share until what it has read is decoded.
type BoundedReader struct{ client.Reader }

// Get implements client.Reader.
func (r BoundedReader) Get(ctx context.Context, key client.ObjectKey, into client.Object, options ...client.GetOption) error {
	ctx, release := held(ctx)
	defer release()
	return r.Reader.Get(ctx, key, into, options...)
}

// List implements client.Reader.
func (r BoundedReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if new(client.ListOptions).ApplyOptions(options).Limit > 0 { // In a hold, a large page would fail instead of shrinking.
		return r.Reader.List(ctx, list, options...)
	}
	ctx, release := held(ctx)
	defer release()
	return r.Reader.List(ctx, list, options...)
}

// informerPage is small, because each object of a page may have 1.5 MiB until it is trimmed.
const informerPage = 16

// NewInformer returns an informer that never has more than one page of untrimmed objects in memory.
// An informer normally streams its first objects. If that fails it lists them, and the API server
// would answer with all of them at once. The caller also has to set trim as the informer's transform.
func NewInformer(source toolscache.ListerWatcher, example runtime.Object, resync time.Duration, indexers toolscache.Indexers, trim toolscache.TransformFunc) toolscache.SharedIndexInformer {
	inner := toolscache.ToListerWatcherWithContext(source)
	return toolscache.NewSharedIndexInformer(&toolscache.ListWatch{
		WatchFuncWithContext: inner.WatchWithContext,
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			// With resource version 0, the API server ignores the limit.
			options.ResourceVersion, options.ResourceVersionMatch, options.Limit = "", "", informerPage
			// The informer's own pager would take one page for the whole list once a continue token has expired.
			for all := new(metainternalversion.List); ; {
				page, err := inner.ListWithContext(ctx, options)
				if err != nil {
					return nil, err
				}
				err = meta.EachListItemWithAlloc(page, func(item runtime.Object) error {
					short, err := trim(item)
					if err == nil {
						all.Items = append(all.Items, short.(runtime.Object))
					}
					return err
				})
				position := page.(metav1.ListInterface)
				if all.ResourceVersion, options.Continue = position.GetResourceVersion(), position.GetContinue(); err != nil || options.Continue == "" {
					return all, err
				}
			}
		},
	}, example, resync, indexers)
}
