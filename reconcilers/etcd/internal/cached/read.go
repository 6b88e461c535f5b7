package cached

import (
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Reader lists an Etcd's pods and PVCs from the cache, and gets those that Trim has cut short from the API server.
type Reader struct {
	client.Reader
	Live client.Reader
}

// maxCompleted has room for the PVCs of an older StatefulSet with a second template.
const maxCompleted = 18

// List implements client.Reader.
func (r Reader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) (err error) {
	if err := r.Reader.List(ctx, list, options...); err != nil {
		return err
	}
	switch l := list.(type) {
	case *corev1.PodList:
		l.Items, err = complete(ctx, r.Live, l.Items)
	case *corev1.PersistentVolumeClaimList:
		l.Items, err = complete(ctx, r.Live, l.Items)
	}
	return err
}

func complete[S any, T interface {
	*S
	client.Object
}](ctx context.Context, live client.Reader, items []S) ([]S, error) {
	out, completed := items[:0], 0
	for _, item := range items {
		if o := T(&item); o.GetAnnotations()[trimmed] != "" {
			if !isMemberObject(o) {
				continue
			}
			if completed++; completed > maxCompleted {
				return nil, errTooMany
			}
			key := client.ObjectKeyFromObject(o)
			item = *new(S)
			if err := live.Get(ctx, key, o); apierrors.IsNotFound(err) {
				continue
			} else if err != nil {
				return nil, err
			}
		}
		out = append(out, item)
	}
	return out, nil
}

var errTooMany = errors.New("too many large objects have this Etcd's labels; delete those that are not its own")

// pageSize is small, because each object of a page may have 1.5 MiB until it is trimmed.
const pageSize = 16

// NewInformer returns an informer that never has more than one page of untrimmed objects in memory.
// An informer normally streams its first objects. If that fails it lists them, and the API server
// would answer with all of them at once.
func NewInformer(source toolscache.ListerWatcher, example runtime.Object, resync time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
	inner := toolscache.ToListerWatcherWithContext(source)
	return toolscache.NewSharedIndexInformer(&toolscache.ListWatch{
		WatchFuncWithContext: inner.WatchWithContext,
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			// With resource version 0, the API server ignores the limit.
			options.ResourceVersion, options.ResourceVersionMatch, options.Limit = "", "", pageSize
			page, err := inner.ListWithContext(ctx, options)
			if err != nil {
				return nil, err
			}
			items, err := meta.ExtractList(page)
			for i := range items {
				short, _ := Trim(items[i]) // It never fails.
				items[i] = short.(runtime.Object)
			}
			return page, errors.Join(err, meta.SetList(page, items))
		},
	}, example, resync, indexers)
}
