package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/etcd/login"
)

// What a caller branches on.
var (
	// ErrOtherCluster: another cluster answers than the one that was asked for.
	ErrOtherCluster = errors.New("another cluster answers")
	// ErrUnhealthy: etcd itself refuses a membership change for the cluster's health.
	ErrUnhealthy = errors.New("etcd rejects membership changes while members are unhealthy")
)

// Options say how a cluster is reached.
type Options struct {
	// Endpoints are client URLs: of the client Service, or of members.
	Endpoints []string
	// TLS is nil for plain HTTP.
	TLS *tls.Config
	// Login is nil unless the Etcd has spec.etcd.auth.
	Login *login.Credentials
	// ClusterID is the recorded one; 0 accepts any.
	ClusterID uint64
	// CallTimeout bounds each call; 0 is DefaultCallTimeout.
	CallTimeout time.Duration
	// Hosts are addresses that are known without DNS, such as those of pods, by host name.
	Hosts map[string][]netip.Addr
	// Aliases has, for some hosts of URLs, another host to connect to first. The server's certificate must still
	// name the URL's host.
	Aliases map[string]string
	// ClusterVersion has a view say etcd's own cluster version, which takes the leader a
	// connection more.
	ClusterVersion bool
	// Locate returns the client URLs at which a member may be called, given those that it has
	// published. If Locate is nil, the published URLs are trusted.
	Locate func(m guard.Member, published []string) []string
	// SharedURLs means that Locate may also return the URLs of other members.
	SharedURLs bool
}

// DefaultCallTimeout is longer than etcd's own limit (7 s), so that etcd says what
// was wrong.
const DefaultCallTimeout = 10 * time.Second

// Limits on what a server sends that may be anybody's.
const (
	// maxAnswer bounds an answer, in bytes: the list of maxMembers is shorter. Decoded, an
	// answer of many empty parts takes some fifty times as much memory.
	maxAnswer = 64 << 10
	// window bounds what is on its way, in bytes. gRPC would let a fast server have 16 MiB.
	window = 256 << 10
	// maxMembers is more than any cluster has: etcd advises against more than seven voters.
	// Each is asked for its status, by a connection of its own.
	maxMembers = 50
)

// ErrTooManyMembers: the list has more members than a cluster can have.
var ErrTooManyMembers = fmt.Errorf("the cluster lists more than %d members", maxMembers)

// Client is a connection to one cluster.
type Client struct {
	options Options
	etcd    *clientv3.Client
	dialer  *dial.Dialer
	meter   *meter
}

// New connects lazily: an error is one of the options.
func New(ctx context.Context, o Options) (*Client, error) { return open(ctx, o, nil) }

// open connects as New does, and calls lost where nothing answers, not even with a refusal.
func open(ctx context.Context, o Options, lost func()) (*Client, error) {
	if o.CallTimeout == 0 {
		o.CallTimeout = DefaultCallTimeout
	}
	dialer, meter := &dial.Dialer{Known: o.Hosts, Aliases: o.Aliases, Lost: lost}, &meter{}
	client, err := clientv3.New(clientv3.Config{
		Context: ctx, Endpoints: o.Endpoints, TLS: o.TLS, MaxUnaryRetries: 2, Logger: zap.NewNop(), MaxCallRecvMsgSize: maxAnswer,
		DialOptions: append(slices.Concat(dial.Bounds(window), o.Login.DialOptions()), grpc.WithContextDialer(meter.wrap(dialer.Dial)), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswer))),
	})
	if err != nil {
		return nil, fmt.Errorf("connect to etcd at %v: %w", o.Endpoints, err)
	}
	return &Client{o, client, dialer, meter}, nil
}

// explain says why a call had no answer, where no connection came about: it waited for one.
func (c *Client) explain(err error) error {
	if err == nil {
		return nil
	}
	if why := c.dialer.Why(); why != nil {
		return fmt.Errorf("%w: %w", ErrUnreached, why)
	}
	return c.reached(err)
}

// reached tells an error of a member from one of the way to it. A connection that once was
// there is idle or ready.
func (c *Client) reached(err error) error {
	err = rpctypes.Error(err)
	if _, known := errors.AsType[rpctypes.EtcdError](err); !known && !c.own() {
		err = dial.Fault(err)
	}
	switch c.etcd.ActiveConnection().GetState() {
	case connectivity.Connecting, connectivity.TransientFailure:
		return fmt.Errorf("%w: %w", ErrUnreached, err)
	}
	return err
}

// own tells whether all endpoints are of hosts that are known, and not only named.
func (c *Client) own() bool {
	return !slices.ContainsFunc(c.options.Endpoints, func(endpoint string) bool {
		u, err := url.Parse(endpoint)
		if err != nil {
			return true
		}
		_, known := c.options.Hosts[u.Hostname()]
		return !known
	})
}

// Close ends the connections.
func (c *Client) Close() error {
	if err := c.etcd.Close(); err != nil {
		return fmt.Errorf("close the connection to etcd: %w", err)
	}
	return nil
}

// listAttempts bounds how many elections one member list outlasts.
const listAttempts = 3

// listMembers reads the linearizable member list. etcd fails pending reads when it has elected a new
// leader. That takes a quorum, so the read is repeated instead of being reported as a lost quorum.
// clientv3's own retry would also repeat timeouts and refused connections, and hide why they failed.
func (c *Client) listMembers(ctx context.Context, options ...grpc.CallOption) (list *etcdserverpb.MemberListResponse, err error) {
	cluster := etcdserverpb.NewClusterClient(c.etcd.ActiveConnection())
	for range listAttempts {
		list, err = cluster.MemberList(ctx, &etcdserverpb.MemberListRequest{Linearizable: true}, options...)
		if !errors.Is(rpctypes.Error(err), rpctypes.ErrLeaderChanged) {
			break
		}
	}
	return list, err
}

// Remove removes a member. One that is not there is removed. After a deadline it is
// open whether it happened: list again.
func (c *Client) Remove(ctx context.Context, id uint64) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	_, err := c.etcd.MemberRemove(ctx, id)
	switch {
	case err == nil, errors.Is(err, rpctypes.ErrMemberNotFound):
		return nil
	case errors.Is(err, rpctypes.ErrUnhealthy), errors.Is(err, rpctypes.ErrMemberNotEnoughStarted):
		return fmt.Errorf("remove a member: %w: %w", ErrUnhealthy, err)
	}
	return fmt.Errorf("remove a member: %w", err)
}

// RemoveUnstarted removes the learner with the ID from the cluster of the member at the one
// endpoint of o, if it has not started yet. One that has, or is gone, is left alone.
func RemoveUnstarted(ctx context.Context, o Options, id uint64) error {
	c, err := New(ctx, o)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // what was written through it was answered
	bounded, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	found, err := c.probe(bounded)
	if err != nil {
		return fmt.Errorf("list the members of etcd at %v: %w", o.Endpoints, err)
	}
	if !slices.ContainsFunc(found.Members, func(m Listed) bool { return m.ID == id && m.Learner && !m.Started() }) {
		return nil
	}
	return c.Remove(ctx, id)
}

// MoveLeader moves leadership to a member; only the leader itself can do it, so the
// client's endpoints are its.
func (c *Client) MoveLeader(ctx context.Context, to uint64) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	if _, err := c.etcd.MoveLeader(ctx, to); err != nil {
		return fmt.Errorf("move leadership: %w", err)
	}
	return nil
}
