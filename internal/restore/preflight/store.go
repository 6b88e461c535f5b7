package preflight

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/kube"
)

// resolveTimeout bounds one question to DNS.
const resolveTimeout = 5 * time.Second

// StoreAt returns a function that finds the Service or the Node that has the name or the address of a store's
// endpoint. It cannot recognize a store behind an outside address, such as that of a proxy.
func StoreAt(live client.Reader, resolve func(ctx context.Context, host string) ([]string, error)) func(context.Context, string) (string, error) {
	return func(ctx context.Context, endpoint string) (string, error) {
		at, err := url.Parse(endpoint)
		if err != nil || at.Hostname() == "" {
			return "", nil //nolint:nilerr // Without an endpoint, the store has its own address, such as AWS's.
		}
		if s := serviceName(at.Hostname()); s != "" {
			return "Service " + s, nil
		}
		found, err := addresses(ctx, at.Hostname(), resolve)
		if err != nil {
			return "", err
		}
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

func addresses(ctx context.Context, host string, resolve func(context.Context, string) ([]string, error)) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	return resolve(ctx, host)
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
