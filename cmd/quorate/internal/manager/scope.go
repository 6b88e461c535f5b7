package manager

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd"
)

func cacheOptions(o Options) cache.Options {
	options := etcd.BoundedCacheOptions()
	if len(o.WatchNamespaces) > 0 {
		options.DefaultNamespaces = map[string]cache.Config{}
		for _, namespace := range o.WatchNamespaces {
			options.DefaultNamespaces[namespace] = cache.Config{}
		}
	}
	return options
}

// scopedReader lists only the objects that this manager is responsible for, and may read. The Etcd and
// Talos controllers list each other's kinds in all namespaces, because a restore affects them all.
type scopedReader struct {
	client.Reader
	options Options
}

// List implements client.Reader.
func (r scopedReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	var disabled bool
	switch list.(type) {
	case *v1alpha1.EtcdList, *v1alpha1.EtcdBackupList, *v1alpha1.EtcdOperationList:
		disabled = r.options.DisableEtcd
	case *v1alpha1.TalosEtcdBackupList:
		disabled = r.options.DisableTalos
	default:
		return r.Reader.List(ctx, list, options...)
	}
	if disabled {
		return nil
	}
	if len(r.options.WatchNamespaces) == 0 || (&client.ListOptions{}).ApplyOptions(options).Namespace != "" {
		return r.Reader.List(ctx, list, options...)
	}
	var all []runtime.Object
	for _, namespace := range r.options.WatchNamespaces {
		part := list.DeepCopyObject().(client.ObjectList)
		if err := r.Reader.List(ctx, part, append(options, client.InNamespace(namespace))...); err != nil {
			return err
		}
		items, err := meta.ExtractList(part)
		if err != nil {
			return err
		}
		all = append(all, items...)
		list.SetResourceVersion(part.GetResourceVersion()) // The restore interlock detects a rewind by it.
	}
	return meta.SetList(list, all)
}
