package restore

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/preflight"
)

// hostingOf reports whether a restore of a cluster rewinds this API server.
func hostingOf(ctx context.Context, hosts gate.Hosts, cluster types.NamespacedName) (gate.Hosting, error) {
	if hosts == nil {
		return gate.Unproven, nil
	}
	return hosts.Hosts(ctx, cluster)
}

// rewoundHere reports whether the restore has rewound this API server, without which it touches
// nothing outside its namespace. The marker cannot tell: whoever has any cluster signs their own.
func (c *restoredCluster) rewoundHere(ctx context.Context) (gate.Hosting, error) {
	is, err := hostingOf(ctx, c.Hosts, c.key)
	if is != gate.Here || err != nil {
		return is, err
	}
	// A copy of the cluster has the same secrets.
	var list v1alpha1.TalosOperationList
	if err := c.Live.List(ctx, &list, client.InNamespace(c.key.Namespace), client.Limit(1)); err != nil {
		return gate.Unproven, fmt.Errorf("read the API server's revision: %w", err)
	}
	if gate.Below(list.ResourceVersion, c.marker.Pinned.Floor) {
		return gate.Elsewhere, nil
	}
	return gate.Here, nil
}

const etcdsPerPage = 100

// eachEtcdInReach visits the Etcds that a restore in a namespace may know of and hold, until visit returns
// false. It has one page in memory, so no Etcd is too large and no namespace has too many.
func eachEtcdInReach(ctx context.Context, live client.Reader, is gate.Hosting, namespace string, visit func(*v1alpha1.Etcd) bool) error {
	switch is {
	case gate.Elsewhere:
		return nil
	case gate.Here:
		namespace = "" // all of them
	}
	err := kube.EachPage(ctx, live, etcdsPerPage, func(page *v1alpha1.EtcdList) bool {
		return !slices.ContainsFunc(page.Items, func(e v1alpha1.Etcd) bool { return !visit(&e) })
	}, client.InNamespace(namespace))
	if err != nil {
		return fmt.Errorf("list the Etcds: %w", err)
	}
	return nil
}

// maxSizes keeps the marker well below store.MaxSmall, whatever the Etcds' names.
const maxSizes = 3000

// etcdSizes returns the sizes for the marker. If there are too many, the list ends with an empty entry,
// which makes the restore hold every Etcd that is missing from it.
func etcdSizes(ctx context.Context, live client.Reader, is gate.Hosting, namespace string) (sizes []restore.EtcdSize, _ error) {
	err := eachEtcdInReach(ctx, live, is, namespace, func(e *v1alpha1.Etcd) bool {
		if len(sizes) == maxSizes {
			sizes = append(sizes, restore.EtcdSize{})
			return false
		}
		sizes = append(sizes, restore.EtcdSize{Namespace: e.Namespace, Name: e.Name, Replicas: sizeOf(e)})
		return true
	})
	return sizes, err
}

// StoreAt returns a function that reports where in this cluster the store at an endpoint appears to run.
func StoreAt(live client.Reader, resolve func(ctx context.Context, host string) ([]string, error)) func(context.Context, string) (string, error) {
	return preflight.StoreAt(live, func(ctx context.Context, host string) ([]string, error) {
		found, _ := resolve(ctx, host) // The manager reaches a name that it cannot resolve through a proxy, if at all.
		return found, nil
	})
}
