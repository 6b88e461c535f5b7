package manager

import (
	"cmp"
	"context"
	"slices"
	"strings"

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

// disablesExternal reports whether ExternalEtcdBackups are ignored. Without the Etcd and Talos
// controllers, only an installation for RoleExternalBackups lets the manager read Secrets.
func (o Options) disablesExternal() bool {
	return o.DisableEtcd && o.DisableTalos && o.Role != RoleExternalBackups
}

// oldestKind returns the plural and a list of a kind that every installation of these controllers has.
func (o Options) oldestKind() (string, client.ObjectList) {
	switch {
	case !o.DisableEtcd:
		return "Etcds", &v1alpha1.EtcdList{}
	case !o.DisableTalos:
		return "TalosEtcdBackups", &v1alpha1.TalosEtcdBackupList{}
	}
	return "ExternalEtcdBackups", &v1alpha1.ExternalEtcdBackupList{}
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
	case *v1alpha1.EtcdList, *v1alpha1.EtcdBackupList, *v1alpha1.EtcdOperationList, *v1alpha1.ExternalEtcdList:
		disabled = r.options.DisableEtcd
	case *v1alpha1.TalosEtcdBackupList:
		disabled = r.options.DisableTalos
	case *v1alpha1.ExternalEtcdBackupList:
		disabled = r.options.disablesExternal()
	default:
		return r.Reader.List(ctx, list, options...)
	}
	if disabled {
		return nil
	}
	o := new(client.ListOptions).ApplyOptions(options)
	switch {
	case o.Namespace != "" || len(r.options.WatchNamespaces) == 0:
		return r.Reader.List(ctx, list, options...)
	case o.Limit > 0:
		return r.page(ctx, list, o)
	}
	var all []runtime.Object
	for _, o.Namespace = range r.options.WatchNamespaces {
		part := list.DeepCopyObject().(client.ObjectList)
		if err := r.Reader.List(ctx, part, o); err != nil {
			return err
		}
		items, err := meta.ExtractList(part)
		if err != nil {
			return err
		}
		all = append(all, items...)
	}
	return meta.SetList(list, all)
}

// page reads a page of one watched namespace. Its continue token is the namespace of the next page, a
// slash, and the API server's token within that namespace.
func (r scopedReader) page(ctx context.Context, list client.ObjectList, o *client.ListOptions) error {
	namespaces := slices.Compact(slices.Sorted(slices.Values(r.options.WatchNamespaces)))
	o.Namespace, o.Continue, _ = strings.Cut(cmp.Or(o.Continue, namespaces[0]), "/")
	if err := r.Reader.List(ctx, list, o); err != nil {
		return err
	}
	if next := list.GetContinue(); next != "" {
		list.SetContinue(o.Namespace + "/" + next)
	} else if i := slices.Index(namespaces, o.Namespace) + 1; i < len(namespaces) {
		list.SetContinue(namespaces[i] + "/")
	}
	return nil
}
