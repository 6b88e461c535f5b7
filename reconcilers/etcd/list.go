package etcd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// serviceFor is how long the client Service may take before the members are asked by
// their own names as well: an answer takes milliseconds, and a Service without
// endpoints gives none until the deadline.
const serviceFor = time.Second

// list asks through the client Service, and where that does not answer, the members
// that stay by their own names, since readiness may lag behind, and the source, which
// may be all that is left of a shared cluster. A cluster that had no quorum the last
// time is asked both ways at once: each may take its whole time.
func (c *etcdCycle) list(ctx context.Context) (*etcdclient.View, error) {
	after := serviceFor
	if !isTrue(c.etcd, v1alpha1.ConditionQuorate) {
		after = 0
	}
	return c.firstList(ctx, after, append([][]string{{c.names.serviceURL()}}, byScheme(c.byName())...)...)
}

// byScheme are the ways to ask at these URLs: one client speaks either TLS or none, and while
// that changes some members speak the one and some the other.
func byScheme(urls []string) (ways [][]string) {
	for _, prefix := range []string{"https://", "http://"} {
		way := slices.DeleteFunc(slices.Clone(urls), func(u string) bool { return !strings.HasPrefix(u, prefix) })
		if len(way) > 0 {
			ways = append(ways, way)
		}
	}
	return ways
}

// final tells whether another way to ask would not help.
func final(err error) bool {
	return err == nil || errors.Is(err, etcdclient.ErrOtherCluster) || errors.Is(err, errTLS)
}

// byName are the client URLs of those that stay, and of the source.
func (c *etcdCycle) byName() []string {
	var urls []string
	for _, p := range c.names.places(max(c.replicas(), 1)) {
		urls = append(urls, c.clientURLOf(p))
	}
	if c.etcd.Status.ClusterID != "" {
		urls = append(urls, urlsOf(c.etcd.Status.SourceEndpoints)...)
	}
	return urls
}

// clientURLOf is where a member is asked: a pod listens at the port that it was made with,
// with TLS or without, until it is restarted for another one.
func (c *etcdCycle) clientURLOf(place guard.Own) string {
	if pod := c.podOf(place.Ordinal); pod != nil {
		for _, container := range pod.Spec.Containers {
			for _, port := range container.Ports {
				if container.Name == etcdContainer && port.Name == clientPort {
					return c.names.clientURLAt(scheme(clientSecretOf(pod).secret != ""), place.Name, port.ContainerPort)
				}
			}
		}
	}
	return c.names.clientURL(place.Name)
}

// firstList is the first answer that any of the ways gives, or why none did. The next
// way is tried when the one before it has failed, or has not answered for a while. The
// others are given up then, and have ended when it returns.
func (c *etcdCycle) firstList(ctx context.Context, after time.Duration, ways ...[]string) (*etcdclient.View, error) {
	ctx, cancel := context.WithCancel(ctx)
	answers := make(chan answer, len(ways))
	errs := make([]error, len(ways))
	open := 0
	defer func() {
		cancel()
		for range open {
			<-answers
		}
	}()
	late := time.NewTimer(0)
	defer late.Stop()
	for len(ways) > 0 || open > 0 {
		select {
		case a := <-answers:
			open--
			if final(a.err) {
				return a.view, a.err
			}
			errs[a.way] = a.err
			late.Reset(0)
		case <-late.C:
			if len(ways) == 0 {
				continue
			}
			cluster, err := c.connect(ctx, ways[0])
			if err != nil {
				return nil, err
			}
			way := len(errs) - len(ways)
			open, ways = open+1, ways[1:]
			go func() { answers <- c.answer(ctx, cluster, way) }()
			late.Reset(after)
		}
	}
	return nil, allSilent(errs)
}

// allSilent is why no way gave an answer. Where the last one, to the members themselves,
// needed no DNS, it does not matter that another one found none.
func allSilent(errs []error) error {
	if !errors.Is(errs[len(errs)-1], dial.ErrNames) {
		errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, dial.ErrNames) })
	}
	return errors.Join(errs...)
}

// answer is that of one way.
type answer struct {
	way  int
	view *etcdclient.View
	err  error
}

func (c *etcdCycle) answer(ctx context.Context, cluster Cluster, way int) answer {
	view, err := cluster.View(ctx)
	c.end(cluster)
	return answer{way, view, err}
}
