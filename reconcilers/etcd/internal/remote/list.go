package remote

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// serviceTimeout is how long the client Service may take before the members are also asked by name.
// An answer takes milliseconds, and a Service without endpoints gives none before the deadline.
const serviceTimeout = time.Second

// ListMembers returns a linearizable member list. It asks the client Service first. Because readiness
// may lag, it then asks the members by name, and the source, which may be all that is left of a
// shared cluster.
func (c *Client) ListMembers(ctx context.Context) (*etcdclient.View, error) {
	return c.firstView(ctx, serviceHeadStart(c.State), append([][]string{{c.State.Names.ServiceURL()}}, memberURLs(c.State)...))
}

// serviceHeadStart returns how long only the Service is asked.
func serviceHeadStart(s *state.Observed) time.Duration {
	status := &s.Etcd.Status
	switch {
	case slices.ContainsFunc(status.LastErrors, func(e v1alpha1.LastError) bool { return e.Code == v1alpha1.ErrOtherCluster }):
		return serviceTimeout // A member that answered first would hide the error, and unblock membership changes.
	case !s.IsTrue(v1alpha1.ConditionQuorate):
		return 0 // The Service probably has no endpoints.
	case s.IsScalingIn():
		return 0 // The Service still leads to members that have just been removed.
	}
	return serviceTimeout
}

// ListMembersAt returns the member list from these client URLs.
func (c *Client) ListMembersAt(ctx context.Context, urls []string) (*etcdclient.View, error) {
	return c.firstView(ctx, 0, [][]string{urls})
}

// memberURLs returns the client URLs of the members and the source, grouped by scheme. One
// connection has one scheme, but members differ while TLS is being switched on or off.
func memberURLs(s *state.Observed) (sets [][]string) {
	var urls []string
	for i := range max(s.Replicas(), 1) {
		urls = append(urls, s.ClientURL(i))
	}
	if s.HasFormed() {
		urls = append(urls, render.Strings(s.Etcd.Status.SourceEndpoints)...)
	}
	for _, scheme := range []string{"https://", "http://"} {
		if set := slices.DeleteFunc(slices.Clone(urls), func(u string) bool { return !strings.HasPrefix(u, scheme) }); len(set) > 0 {
			sets = append(sets, set)
		}
	}
	return sets
}

// IsMisconfigured reports whether an error comes from the configuration, so that other endpoints would not help.
func IsMisconfigured(err error) bool {
	return errors.Is(err, etcdclient.ErrOtherCluster) || errors.Is(err, ErrTLS)
}

func (c *Client) firstView(ctx context.Context, stagger time.Duration, sets [][]string) (*etcdclient.View, error) {
	o, err := c.Options(ctx)
	if err != nil {
		return nil, err
	}
	view, errs := etcdclient.FirstView(ctx, o, sets, stagger, c.view, IsMisconfigured)
	if errs != nil {
		return nil, joinListErrors(errs)
	}
	return view, nil
}

func (c *Client) view(ctx context.Context, o etcdclient.Options) (*etcdclient.View, error) {
	conn, err := c.Dial(ctx, o)
	if err != nil {
		return nil, err
	}
	defer Close(conn)
	return conn.View(ctx)
}

// joinListErrors drops DNS errors if the last attempt, which went to the members themselves, needed no DNS.
func joinListErrors(errs []error) error {
	if !errors.Is(errs[len(errs)-1], dial.ErrNames) {
		errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, dial.ErrNames) })
	}
	return errors.Join(errs...)
}
