package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/quorate/quorate/internal/base/pause"
)

// What a caller of Probe branches on.
var (
	// ErrLearner: the member is a learner, which has no list to give.
	ErrLearner = errors.New("the member is a learner")
	// ErrUnreached: no connection came about, as it was refused, was silent, or ended in its
	// handshake. It says nothing of the member.
	ErrUnreached = errors.New("etcd cannot be reached")
	// ErrEndpoints: a probe is of one endpoint.
	ErrEndpoints = errors.New("a probe requires exactly one endpoint")
	// ErrTwoMembers: what listed the members and what told of itself are not the same.
	ErrTwoMembers = errors.New("two members answer at one endpoint")
)

var errShuttingDown = errors.New("the member is shutting down")

// ProbeResult is what one member says of itself and of its cluster.
type ProbeResult struct {
	ClusterID, MemberID uint64
	// Revision is the last that the member has applied, after the list was read: at least
	// that of the quorum at the begin of the probe.
	Revision int64
	// Leader is the leader's ID, 0 without one.
	Leader  uint64
	Learner bool
	// Members are the linearizable list.
	Members []Listed
}

// Listed is a member as its cluster lists it, whose health nobody has asked for.
type Listed struct {
	ID uint64
	// Name is empty until a member that was added has started.
	Name                 string
	PeerURLs, ClientURLs []string
	Learner              bool
}

// Started tells whether the member has published client URLs.
func (m Listed) Started() bool { return len(m.ClientURLs) > 0 }

// Probe asks the member at the one endpoint of o, and no other one. Which cluster that is of
// is part of the answer, whatever o.ClusterID says. It fails without a quorum. For a
// learner it fails with ErrLearner, and the result has all but Members. After another
// error the result is empty; it is ErrUnreached where nobody could be asked.
func Probe(ctx context.Context, o Options) (ProbeResult, error) {
	if len(o.Endpoints) != 1 {
		return ProbeResult{}, fmt.Errorf("probe etcd at %v: %w", o.Endpoints, ErrEndpoints)
	}
	c, err := New(ctx, o)
	if err != nil {
		return ProbeResult{}, err
	}
	defer func() { _ = c.Close() }() // nothing is written through it
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	go func() { giveUp(awaitShutdown(ctx, c.etcd.ActiveConnection())) }()
	result, err := c.probe(ctx)
	if err != nil && errors.Is(context.Cause(ctx), errShuttingDown) {
		result, err = ProbeResult{}, fmt.Errorf("%w: %w", ErrUnreached, errShuttingDown)
	}
	if err != nil {
		err = fmt.Errorf("probe etcd at %s: %w", o.Endpoints[0], err)
	}
	return result, err
}

// drainTime lets a member with a quorum answer the calls that it has already accepted.
const drainTime = 250 * time.Millisecond

// awaitShutdown returns errShuttingDown once the member accepts no new connections, or the context's error. etcd
// waits up to 7 s for the calls in flight before it exits, and cannot answer a member list without a quorum. A
// restore's probes would therefore delay the wipe of the last member, and prolong the outage.
func awaitShutdown(ctx context.Context, conn *grpc.ClientConn) error {
	for state := conn.GetState(); state != connectivity.TransientFailure; state = conn.GetState() {
		if !conn.WaitForStateChange(ctx, state) {
			return ctx.Err()
		}
	}
	if err := pause.For(ctx, drainTime); err != nil {
		return err
	}
	return errShuttingDown
}

func (c *Client) probe(ctx context.Context) (ProbeResult, error) {
	// The calls of clientv3 wait for a connection until time is up, and do not say why
	// there is none.
	list, listErr := c.listMembers(ctx)
	status, err := etcdserverpb.NewMaintenanceClient(c.etcd.ActiveConnection()).Status(ctx, &etcdserverpb.StatusRequest{})
	switch {
	case err == nil && status.IsLearner:
		return resultOf(status, nil), ErrLearner
	case listErr != nil:
		return ProbeResult{}, fmt.Errorf("list the members: %w", c.reached(listErr))
	case err != nil:
		return ProbeResult{}, fmt.Errorf("read the member's status: %w", c.reached(err))
	case len(list.Members) > maxMembers:
		return ProbeResult{}, fmt.Errorf("list the members: %w", ErrTooManyMembers)
	case list.Header.ClusterId != status.Header.ClusterId || list.Header.MemberId != status.Header.MemberId:
		return ProbeResult{}, fmt.Errorf("%w: member %x of cluster %x, and member %x of cluster %x", ErrTwoMembers,
			list.Header.MemberId, list.Header.ClusterId, status.Header.MemberId, status.Header.ClusterId)
	}
	return resultOf(status, list.Members), nil
}

func resultOf(s *etcdserverpb.StatusResponse, members []*etcdserverpb.Member) ProbeResult {
	result := ProbeResult{
		ClusterID: s.Header.ClusterId, MemberID: s.Header.MemberId, Revision: s.Header.Revision, Leader: s.Leader, Learner: s.IsLearner,
	}
	for _, m := range members {
		result.Members = append(result.Members, Listed{m.ID, m.Name, m.PeerURLs, m.ClientURLs, m.IsLearner})
	}
	return result
}
