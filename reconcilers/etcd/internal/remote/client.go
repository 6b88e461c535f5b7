// Package remote calls an Etcd's members and their agents. It cannot change the membership or the
// leader: those calls belong to package act.
package remote

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"sync"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Conn is a connection to etcd without the destructive calls.
type Conn interface {
	View(ctx context.Context) (*etcdclient.View, error)
	Lock(ctx context.Context) (unlock func() error, err error)
	Close() error
}

// Maintainer has the optional methods of a Conn. Without them, an Etcd is never compacted,
// defragmented or downgraded.
type Maintainer interface {
	Compact(context.Context) (revision int64, err error)
	RefreshSize(context.Context) error
	Defragment(context.Context) error
	Disarm(ctx context.Context, member uint64, alarm etcdserverpb.AlarmType) error
	Downgrade(ctx context.Context, to string) error
	EndDowngrade(context.Context) error
	PadLog(ctx context.Context, entries int) error
}

// Freezer has the optional methods of a Conn without which writes continue during a safety snapshot.
type Freezer interface {
	Freeze(context.Context) error
	Thaw(context.Context) error
}

// Comparer has the optional methods of a Conn without which the members' data is never compared.
type Comparer interface {
	Revision(context.Context) (int64, error)
	CompactedRevision(context.Context) (int64, error)
	Hash(ctx context.Context, revision int64) (hash uint32, compacted int64, err error)
	HasKeys(ctx context.Context, revision int64) (bool, error)
}

// Authenticator has the optional methods of a Conn without which spec.etcd.auth has no effect.
type Authenticator interface {
	AuthStatus(context.Context) (enabled bool, revision uint64, err error)
	Accounts(context.Context) (etcdclient.Accounts, error)
	CheckPassword(ctx context.Context, user, password string) (matches bool, err error)
	ChangeAuth(context.Context, etcdclient.AuthChange) error
}

var (
	_ Authenticator = (*etcdclient.Client)(nil)
	_ Maintainer    = (*etcdclient.Client)(nil)
	_ Freezer       = (*etcdclient.Client)(nil)
	_ Comparer      = (*etcdclient.Client)(nil)
)

// Client calls the members of one Etcd, for one reconcile.
type Client struct {
	State *state.Observed
	// Memory is nil outside of a reconcile.
	Memory *Memory
	// Live reads the TLS Secrets, and Cache the other Etcds.
	Live, Cache client.Reader
	Dial        func(context.Context, etcdclient.Options) (Conn, error)
	// Agents replaces the connections to the agents in tests.
	Agents http.RoundTripper

	secrets sync.Map // *corev1.Secret by name
}

// Options returns the options of a connection to the members at these client URLs.
func (c *Client) Options(ctx context.Context, urls ...string) (o etcdclient.Options, err error) {
	o = etcdclient.Options{Endpoints: urls, Hosts: podAddresses(c.State), ClusterVersion: true, Locate: c.locator(ctx), SharedURLs: c.State.Names.HasAdditionalPeerURLs()}
	access, err := c.access(ctx)
	if err != nil {
		return o, err
	}
	o.TLS, o.Login = access.TLS, access.Login
	o.ClusterID, err = etcdclient.ParseID(c.State.Etcd.Status.ClusterID)
	return o, err
}

// podAddresses maps the DNS name of every ordinal to its pod's addresses. DNS may be down, and
// keeps the address of a deleted pod for a while.
func podAddresses(s *state.Observed) map[string][]netip.Addr {
	out := map[string][]netip.Addr{}
	for i := range render.MaxOrdinals {
		var addresses []netip.Addr
		for _, ip := range cmp.Or(s.Pod(i), &corev1.Pod{}).Status.PodIPs {
			if address, err := netip.ParseAddr(ip.IP); err == nil {
				addresses = append(addresses, address)
			}
		}
		out[s.Names.Host(s.Names.Pod(i))] = addresses
	}
	return out
}

// Connect dials the members at these client URLs.
func Connect[C any](ctx context.Context, c *Client, dial func(context.Context, etcdclient.Options) (C, error), urls []string) (none C, _ error) {
	o, err := c.Options(ctx, urls...)
	if err != nil {
		return none, err
	}
	return dial(ctx, o)
}

// Close closes a connection. An error does not matter, because every call has been answered.
func Close(conn io.Closer) { _ = conn.Close() }

// Maintain makes a maintenance call at one member.
func (c *Client) Maintain(ctx context.Context, at guard.Member, call func(Maintainer) error) error {
	return callOptional(ctx, c, c.State.View.ClientURLs[at.ID], call)
}

// SetFrozen makes the cluster reject or accept writes.
func (c *Client) SetFrozen(ctx context.Context, frozen bool) error {
	return callOptional(ctx, c, c.State.VoterURLs(), func(f Freezer) error {
		if frozen {
			return f.Freeze(ctx)
		}
		return f.Thaw(ctx)
	})
}

// Authenticate makes calls about etcd's authentication at a voter.
func (c *Client) Authenticate(ctx context.Context, call func(Authenticator) error) error {
	return callOptional(ctx, c, c.State.VoterURLs(), call)
}

// callOptional returns errors.ErrUnsupported if the connection lacks the methods.
func callOptional[Methods any](ctx context.Context, c *Client, urls []string, call func(Methods) error) error {
	conn, err := Connect(ctx, c, c.Dial, urls)
	if err != nil {
		return err
	}
	defer Close(conn)
	if m, ok := conn.(Methods); ok {
		return call(m)
	}
	return errors.ErrUnsupported
}

// Compare connects to each of the members, and passes the connections in the same order.
func (c *Client) Compare(ctx context.Context, view *etcdclient.View, members []guard.Member, call func([]Comparer) error) error {
	var comparers []Comparer
	for _, m := range members {
		conn, err := Connect(ctx, c, c.Dial, view.ClientURLs[m.ID])
		if err != nil {
			return err
		}
		defer Close(conn)
		comparer, ok := conn.(Comparer)
		if !ok {
			return errors.ErrUnsupported
		}
		comparers = append(comparers, comparer)
	}
	return call(comparers)
}

// Lock takes the lock in etcd with which Etcds that share a cluster take turns.
func (c *Client) Lock(ctx context.Context) (unlock func() error, err error) {
	conn, err := Connect(ctx, c, c.Dial, c.State.VoterURLs())
	if err != nil {
		return nil, err
	}
	release, err := conn.Lock(ctx)
	if err != nil {
		Close(conn)
		return nil, err
	}
	return func() error {
		defer Close(conn)
		return release()
	}, nil
}
