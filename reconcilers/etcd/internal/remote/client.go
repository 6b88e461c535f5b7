// Package remote calls an Etcd's members and their agents. It cannot change the membership or the
// leader: those calls belong to package act.
package remote

import (
	"cmp"
	"context"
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
	Maintainer
	Comparer
	Authenticator
	View(ctx context.Context) (*etcdclient.View, error)
	Lock(ctx context.Context) (unlock func() error, err error)
	Freeze(context.Context) error
	Thaw(context.Context) error
	Close() error
}

// Maintainer compacts, defragments and downgrades a member.
type Maintainer interface {
	Compact(context.Context) (revision int64, err error)
	RefreshSize(context.Context) error
	Defragment(context.Context) error
	Disarm(ctx context.Context, member uint64, alarm etcdserverpb.AlarmType) error
	Downgrade(ctx context.Context, to string) error
	EndDowngrade(context.Context) error
	PadLog(ctx context.Context, entries int) error
}

// Comparer reads what a comparison of the members' data needs.
type Comparer interface {
	Revision(context.Context) (int64, error)
	CompactedRevision(context.Context) (int64, error)
	Hash(ctx context.Context, revision int64) (hash uint32, compacted int64, err error)
	HasKeys(ctx context.Context, revision int64) (bool, error)
}

// Authenticator reads and changes etcd's users and roles.
type Authenticator interface {
	AuthStatus(context.Context) (enabled bool, revision uint64, err error)
	Accounts(context.Context) (etcdclient.Accounts, error)
	CheckPassword(ctx context.Context, user, password string) (matches bool, err error)
	ChangeAuth(context.Context, etcdclient.AuthChange) error
}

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
	return c.withConn(ctx, c.State.View.ClientURLs[at.ID], func(conn Conn) error { return call(conn) })
}

// SetFrozen makes the cluster reject or accept writes.
func (c *Client) SetFrozen(ctx context.Context, frozen bool) error {
	return c.withConn(ctx, c.State.VoterURLs(), func(conn Conn) error {
		if frozen {
			return conn.Freeze(ctx)
		}
		return conn.Thaw(ctx)
	})
}

// Authenticate makes calls about etcd's authentication at a voter.
func (c *Client) Authenticate(ctx context.Context, call func(Authenticator) error) error {
	return c.withConn(ctx, c.State.VoterURLs(), func(conn Conn) error { return call(conn) })
}

func (c *Client) withConn(ctx context.Context, urls []string, call func(Conn) error) error {
	conn, err := Connect(ctx, c, c.Dial, urls)
	if err != nil {
		return err
	}
	defer Close(conn)
	return call(conn)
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
		comparers = append(comparers, conn)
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
