package restore

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/epoch"
)

// hostingOf tells whether a restore of a cluster rewinds this API server.
func hostingOf(ctx context.Context, hosts epoch.Hosts, cluster types.NamespacedName) (epoch.Hosting, error) {
	if hosts == nil {
		return epoch.Unproven, nil
	}
	return hosts.Hosts(ctx, cluster)
}

// rewoundHere tells whether the restore has rewound this API server, without which it touches
// nothing outside its namespace. The marker cannot tell: whoever has any cluster signs their own.
func (c *restoreCycle) rewoundHere(ctx context.Context) (epoch.Hosting, error) {
	is, err := hostingOf(ctx, c.Hosts, c.clusterKey())
	if is != epoch.Here || err != nil {
		return is, err
	}
	// A copy of the cluster has the same secrets.
	var list v1alpha1.TalosOperationList
	if err := c.Live.List(ctx, &list, client.InNamespace(c.op.Namespace), client.Limit(1)); err != nil {
		return epoch.Unproven, fmt.Errorf("ask the API server for its revision: %w", err)
	}
	if epoch.Below(list.ResourceVersion, c.marker.Pinned.Floor) {
		return epoch.Elsewhere, nil
	}
	return epoch.Here, nil
}

// etcdsInReach lists the Etcds that a restore in a namespace may know of and hold.
func etcdsInReach(ctx context.Context, live client.Reader, is epoch.Hosting, namespace string) ([]v1alpha1.Etcd, error) {
	switch is {
	case epoch.Elsewhere:
		return nil, nil
	case epoch.Here:
		namespace = "" // all of them
	}
	var list v1alpha1.EtcdList
	if err := live.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list the Etcds: %w", err)
	}
	return list.Items, nil
}

// storeAt says where in the cluster that is restored its store seems to run. Services and
// Nodes are named to the administrators of this cluster alone.
func (w *preparation) storeAt(ctx context.Context) (string, error) {
	if w.hosting == epoch.Elsewhere {
		return "", nil
	}
	at, err := w.StoreAt(ctx, w.Backup.Spec.ObjectStore.Endpoint)
	if at != "" && w.hosting != epoch.Here {
		at = "by its address"
	}
	return at, err
}
