//go:build linux

package realnode

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// balancers stands in for a cloud's load balancers: each port of a Service of type LoadBalancer gets a TCP relay on a
// public address. A pod therefore sees its node as the caller.
type balancers struct {
	cluster *Cluster
	site    *Site

	assigned int                     // Addresses are not used again.
	relays   map[string]net.Listener // by public address and port
}

// run follows the Services until the cluster stops.
func (b *balancers) run() {
	b.relays = map[string]net.Listener{}
	defer b.closeExcept(nil)
	for ticks := time.Tick(time.Second); ; {
		select {
		case <-b.cluster.plane.ended:
			return
		case <-ticks:
		}
		if err := b.sync(); err != nil {
			fmt.Fprintln(b.cluster.options.Progress, "load balancers:", err)
		}
	}
}

func (b *balancers) sync() error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	services, wanted := &corev1.ServiceList{}, map[string]bool{}
	if err := b.cluster.Client.List(ctx, services); err != nil {
		return err
	}
	for _, service := range services.Items {
		if service.Spec.Type != corev1.ServiceTypeLoadBalancer {
			continue
		}
		if len(service.Status.LoadBalancer.Ingress) == 0 {
			b.assigned++
			// In the other mode, kube-proxy would lead the cluster's own pods past the relay.
			service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: b.site.Address(b.assigned), IPMode: new(corev1.LoadBalancerIPModeProxy)}}
			if err := b.cluster.Client.Status().Update(ctx, &service); err != nil {
				return err
			}
		}
		for _, port := range service.Spec.Ports {
			number := strconv.Itoa(int(port.Port))
			public := net.JoinHostPort(service.Status.LoadBalancer.Ingress[0].IP, number)
			wanted[public] = true
			if err := b.open(public, net.JoinHostPort(service.Spec.ClusterIP, number)); err != nil {
				return err
			}
		}
	}
	b.closeExcept(wanted)
	return nil
}

func (b *balancers) open(public, inside string) error {
	if b.relays[public] != nil {
		return nil
	}
	listener, err := b.cluster.plane.listen(public)
	if err != nil {
		return err
	}
	// A deleted load balancer takes its connections with it.
	exists, deleted := context.WithCancel(context.Background())
	b.relays[public] = listener
	go func() {
		defer deleted()
		relay(listener, func() (net.Conn, error) {
			ctx, cancel := context.WithTimeout(exists, putTimeout)
			defer cancel()
			conn, err := b.cluster.Dial(ctx, inside)
			if err == nil {
				context.AfterFunc(exists, func() { _ = conn.Close() }) // It may be closed already.
			}
			return conn, err
		})
	}()
	return nil
}

func (b *balancers) closeExcept(wanted map[string]bool) {
	for public, listener := range b.relays {
		if !wanted[public] {
			_ = listener.Close() // Nothing is written by closing.
			delete(b.relays, public)
		}
	}
}
