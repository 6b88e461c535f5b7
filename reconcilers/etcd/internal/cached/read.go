package cached

import (
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/kube"
)

// Reader lists an Etcd's pods and PVCs from the cache, and gets those that Trim has cut short from the API server.
type Reader struct {
	client.Reader
	Live client.Reader
}

const (
	// maxCompleted has room for the PVCs of an older StatefulSet with a second template.
	maxCompleted = 18
	// maxCompletedSize is in bytes. Each worker keeps these objects for a whole reconcile.
	maxCompletedSize = 1 << 20
)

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
	Size() int
}](ctx context.Context, live client.Reader, items []S) ([]S, error) {
	out, completed, size := items[:0], 0, 0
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
			if size += o.Size(); size > maxCompletedSize {
				return nil, errTooMany
			}
		}
		out = append(out, item)
	}
	return out, nil
}

var errTooMany = errors.New("too many large objects have this Etcd's labels; delete those that are not its own, or make them smaller")

// NewInformer returns an informer that trims each page of a list before it reads the next.
func NewInformer(source toolscache.ListerWatcher, example runtime.Object, resync time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
	return kube.NewInformer(source, example, resync, indexers, Trim)
}
