package manager

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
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
	o := new(client.ListOptions).ApplyOptions(options)
	switch namespaces := r.options.WatchNamespaces; {
	case o.Namespace != "", o.Limit > 0 && len(namespaces) == 0:
		return r.Reader.List(ctx, list, options...)
	case o.Limit > 0: // The caller only asks whether the kind can be read.
		for _, namespace := range namespaces {
			if err := r.Reader.List(ctx, list, append(options, client.InNamespace(namespace))...); err != nil {
				return err
			}
		}
		return nil
	}
	return kube.ListAcross(ctx, r.Reader, list, r.options.WatchNamespaces, options...)
}
