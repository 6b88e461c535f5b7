package restore

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/restore/gate"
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
func (c *restoreCycle) rewoundHere(ctx context.Context) (gate.Hosting, error) {
	is, err := hostingOf(ctx, c.Hosts, c.clusterKey())
	if is != gate.Here || err != nil {
		return is, err
	}
	// A copy of the cluster has the same secrets.
	var list v1alpha1.TalosOperationList
	if err := c.Live.List(ctx, &list, client.InNamespace(c.op.Namespace), client.Limit(1)); err != nil {
		return gate.Unproven, fmt.Errorf("read the API server's revision: %w", err)
	}
	if gate.Below(list.ResourceVersion, c.marker.Pinned.Floor) {
		return gate.Elsewhere, nil
	}
	return gate.Here, nil
}

// etcdsInReach lists the Etcds that a restore in a namespace may know of and hold.
func etcdsInReach(ctx context.Context, live client.Reader, is gate.Hosting, namespace string) ([]v1alpha1.Etcd, error) {
	switch is {
	case gate.Elsewhere:
		return nil, nil
	case gate.Here:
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
	if w.hosting == gate.Elsewhere {
		return "", nil
	}
	at, err := w.StoreAt(ctx, w.Backup.Spec.ObjectStore.Endpoint)
	if at != "" && w.hosting != gate.Here {
		at = "judging by its address"
	}
	return at, err
}

// resolveTimeout bounds one question to DNS.
const resolveTimeout = 5 * time.Second

// StoreAt tells where in this cluster a store seems to run, by its endpoint: by the name
// of a Service, or by an address that a Service or a Node has. What it cannot see is a
// store that is reached by an address outside, such as a proxy's.
func StoreAt(live client.Reader, resolve func(ctx context.Context, host string) ([]string, error)) func(context.Context, string) (string, error) {
	return func(ctx context.Context, endpoint string) (string, error) {
		at, err := url.Parse(endpoint)
		if err != nil || at.Hostname() == "" {
			return "", nil //nolint:nilerr // Without an endpoint, the store has its own address, such as AWS's.
		}
		if s := serviceName(at.Hostname()); s != "" {
			return "Service " + s, nil
		}
		found := addresses(ctx, at.Hostname(), resolve)
		var holder string
		// Every namespace can make its Services large, so only a few are in memory at a time.
		err = kube.EachPage(ctx, live, 50, func(services *corev1.ServiceList) bool {
			holder = holderOf(found, services.Items, nil)
			return holder == ""
		})
		if err != nil {
			return "", fmt.Errorf("list the Services: %w", err)
		}
		if holder != "" {
			return holder, nil
		}
		err = kube.EachPage(ctx, live, kube.NodesPerPage, func(nodes *corev1.NodeList) bool {
			holder = holderOf(found, nil, nodes.Items)
			return holder == ""
		})
		if err != nil {
			return "", fmt.Errorf("list the Nodes: %w", err)
		}
		return holder, nil
	}
}

// serviceName reads a Service's name within a cluster: NAME.NAMESPACE.svc and what may
// follow.
func serviceName(host string) string {
	labels := strings.Split(strings.TrimSuffix(host, "."), ".")
	if len(labels) >= 3 && labels[2] == "svc" {
		return labels[1] + "/" + labels[0]
	}
	return ""
}

// addresses are those of a host; none if its name says nothing here.
func addresses(ctx context.Context, host string, resolve func(context.Context, string) ([]string, error)) []string {
	if net.ParseIP(host) != nil {
		return []string{host}
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	found, err := resolve(ctx, host)
	if err != nil {
		return nil
	}
	return found
}

// holderOf is what in the cluster has one of these addresses; empty if nothing has.
func holderOf(addresses []string, services []corev1.Service, nodes []corev1.Node) string {
	for _, s := range services {
		for _, a := range serviceAddresses(&s) {
			if slices.Contains(addresses, a) {
				return fmt.Sprintf("Service %s/%s has the store's address %s", s.Namespace, s.Name, a)
			}
		}
	}
	for _, n := range nodes {
		for _, a := range n.Status.Addresses {
			if slices.Contains(addresses, a.Address) {
				return fmt.Sprintf("Node %s has the store's address %s", n.Name, a.Address)
			}
		}
	}
	return ""
}

func serviceAddresses(s *corev1.Service) []string {
	out := append(slices.Clone(s.Spec.ClusterIPs), s.Spec.ExternalIPs...)
	for _, i := range s.Status.LoadBalancer.Ingress {
		out = append(out, i.IP)
	}
	return slices.DeleteFunc(append(out, s.Spec.ClusterIP), func(a string) bool { return a == "" || a == corev1.ClusterIPNone })
}
