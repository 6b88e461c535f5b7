package etcd

import (
	"context"
	"net/netip"
	"net/url"

	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// Cluster is all that the reconciler asks of an etcd cluster. It has no other way to it.
type Cluster interface {
	View(ctx context.Context) (*etcdclient.View, error)
	Remove(ctx context.Context, id uint64) error
	MoveLeader(ctx context.Context, to uint64) error
	Lock(ctx context.Context) (unlock func() error, err error)
	Close() error
}

// Dial reaches a cluster.
type Dial func(ctx context.Context, o etcdclient.Options) (Cluster, error)

func dialEtcd(ctx context.Context, o etcdclient.Options) (Cluster, error) {
	c, err := etcdclient.New(ctx, o)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// connect reaches the cluster at these client URLs.
func (c *etcdCycle) connect(ctx context.Context, endpoints []string) (Cluster, error) {
	o, err := c.clientOptions(ctx)
	if err != nil {
		return nil, err
	}
	o.Endpoints = endpoints
	if c.Dial == nil {
		return dialEtcd(ctx, o)
	}
	return c.Dial(ctx, o)
}

// clientOptions have all but the endpoints.
func (c *etcdCycle) clientOptions(ctx context.Context) (o etcdclient.Options, err error) {
	o = etcdclient.Options{Hosts: c.hosts(), ClusterVersion: true}
	if o.TLS, err = c.tls(ctx); err != nil {
		return o, err
	}
	o.ClusterID, err = parseID(c.etcd.Status.ClusterID)
	return o, err
}

// hosts are the addresses of the members' pods, by the names that lead there: DNS may be
// silent, and has the address of a pod that is gone for a while longer.
func (c *etcdCycle) hosts() map[string][]netip.Addr {
	out := map[string][]netip.Addr{}
	for i := range maxOrdinals {
		u, err := url.Parse(c.names.clientURL(c.names.pod(i)))
		if err != nil {
			continue // connecting says it
		}
		out[u.Hostname()] = nil
		pod := c.podOf(i)
		if pod == nil {
			continue
		}
		for _, ip := range pod.Status.PodIPs {
			if address, err := netip.ParseAddr(ip.IP); err == nil {
				out[u.Hostname()] = append(out[u.Hostname()], address)
			}
		}
	}
	return out
}

// at makes a call through members of these client URLs.
func (c *etcdCycle) at(ctx context.Context, urls []string, do func(Cluster) error) error {
	cluster, err := c.connect(ctx, urls)
	if err != nil {
		return err
	}
	defer c.end(cluster)
	return do(cluster)
}

// end closes a connection; what was asked for is answered by then.
func (c *etcdCycle) end(cluster Cluster) {
	if err := cluster.Close(); err != nil {
		c.log.V(1).Info("closing", "why", err.Error())
	}
}
