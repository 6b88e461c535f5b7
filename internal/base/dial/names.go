package dial

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// ErrNames: DNS gives no answer, so that nobody can be asked. It says nothing of the
// cluster.
var ErrNames = errors.New(string(SilentDNS))

// How long DNS may take; in all that is less than a member has for its answer. A question
// may be lost where one of several servers is gone, and the next one may reach another.
const (
	firstAnswer = 250 * time.Millisecond
	lastAnswer  = time.Second
)

// mostRemembered bounds the memory of a manager that sees many Etcds come and go.
const mostRemembered = 10_000

// resolver looks names up, and remembers the addresses for when DNS is silent. One that
// is out of date leads to nobody, or to a cluster with another ID.
type resolver struct {
	ask func(ctx context.Context, name string) ([]netip.Addr, error)
	// domain is the cluster's, such as cluster.local; empty outside of one.
	domain func() string

	mu      sync.Mutex
	answers map[string][]netip.Addr
	// proven is set once DNS led to the address that the API has for a pod. Where it never
	// does, as behind a proxy, pods' addresses lead nowhere from here.
	proven bool
}

// resolving is one for the process, as net.DefaultResolver is.
var resolving = &resolver{
	ask: func(ctx context.Context, name string) ([]netip.Addr, error) {
		return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	},
	domain: sync.OnceValue(func() string {
		content, err := os.ReadFile("/etc/resolv.conf")
		if err != nil {
			return "" // names are looked up as they are
		}
		return clusterDomain(string(content))
	}),
}

// ClusterDomain is the domain of the cluster that this process runs in; empty outside of
// one.
func ClusterDomain() string { return resolving.domain() }

// clusterDomain finds the domain of the cluster in a pod's resolv.conf.
func clusterDomain(content string) string {
	for line := range strings.Lines(content) {
		fields := strings.Fields(line)
		if len(fields) == 0 || fields[0] != "search" {
			continue
		}
		searches := fields[1:]
		// The kubelet writes NAMESPACE.svc.DOMAIN before svc.DOMAIN, and a namespace may be named svc.
		if len(searches) > 1 && strings.HasPrefix(searches[1], "svc.") && searches[0] == "svc."+searches[1] {
			searches = searches[1:]
		}
		for _, search := range searches {
			if domain, ok := strings.CutPrefix(search, "svc."); ok {
				return strings.TrimSuffix(domain, ".")
			}
		}
	}
	return ""
}

// absolute spares the walk through the search domains, which takes up to eight questions
// for one name of the cluster.
func (r *resolver) absolute(host string) string {
	if domain := r.domain(); domain != "" && strings.HasSuffix(host, ".svc") {
		return host + "." + domain + "."
	}
	return host
}

// lookup finds the addresses of a host. known are those that the API has for it, if it
// tells of the host at all; they need no DNS once it was seen to lead there.
func (r *resolver) lookup(ctx context.Context, host string, known []netip.Addr, told bool) ([]netip.Addr, error) {
	r.mu.Lock()
	before, proven := r.answers[host], r.proven
	r.mu.Unlock()
	switch {
	case proven && len(known) > 0:
		return known, nil
	// DNS may still have the address of the previous pod. If it has none, a cluster's DNS would cache that
	// failure, and the other members could not find the new pod.
	case told && len(known) == 0 && (proven || r.domain() != ""):
		return nil, fmt.Errorf("connect to %s: its pod has no address: %w", host, ErrSilent)
	}
	for limit := firstAnswer; ; limit *= 2 {
		found, err := r.askOnce(ctx, limit, host)
		var wrong *net.DNSError
		switch {
		case err == nil:
			r.remember(host, found, known)
			return found, nil
		case errors.As(err, &wrong) && wrong.IsNotFound:
			r.remember(host, nil, nil)
			return nil, fmt.Errorf("look up %s: no such host", host)
		case len(before) > 0:
			return before, nil
		case ctx.Err() != nil || limit >= lastAnswer:
			return nil, fmt.Errorf("look up %s: %w", host, ErrNames)
		}
	}
}

func (r *resolver) askOnce(ctx context.Context, limit time.Duration, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	found, err := r.ask(ctx, r.absolute(host))
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found, err
}

func (r *resolver) remember(host string, found, known []netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.answers == nil || len(r.answers) >= mostRemembered {
		r.answers = map[string][]netip.Addr{}
	}
	r.answers[host] = found
	r.proven = r.proven || slices.ContainsFunc(known, func(a netip.Addr) bool { return slices.Contains(found, a) })
}
