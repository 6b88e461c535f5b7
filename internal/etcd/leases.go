package etcd

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// maxLeases bounds Leases, which needs a call for each. listedLeaseSize is the most that one takes in the list, in bytes.
	maxLeases       = 10_000
	listedLeaseSize = 13
	// concurrentLeases is how many of those calls are made at once.
	concurrentLeases = 64
)

// ErrManyLeases means that reading all leases would take too long.
var ErrManyLeases = fmt.Errorf("etcd has more than %d leases", maxLeases)

// GrantedTTL returns the lifetime that a lease was granted, in seconds, or 0 if the lease has ended.
func (c *Client) GrantedTTL(ctx context.Context, id int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	lease, err := etcdserverpb.NewLeaseClient(c.etcd.ActiveConnection()).LeaseTimeToLive(ctx, &etcdserverpb.LeaseTimeToLiveRequest{ID: id})
	if err != nil {
		return 0, fmt.Errorf("read the lifetime of a lease: %w", c.reached(err))
	}
	return max(lease.GrantedTTL, 0), nil
}

// Leases returns the granted lifetime of every lease by its ID. The member lists them from its own
// memory, so call Position first.
func (c *Client) Leases(ctx context.Context) (map[int64]int64, error) {
	listing, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	list, err := etcdserverpb.NewLeaseClient(c.etcd.ActiveConnection()).LeaseLeases(listing, &etcdserverpb.LeaseLeasesRequest{}, grpc.MaxCallRecvMsgSize(1<<10+maxLeases*listedLeaseSize))
	switch {
	case status.Code(err) == codes.ResourceExhausted, len(list.GetLeases()) > maxLeases:
		return nil, ErrManyLeases
	case err != nil:
		return nil, fmt.Errorf("list the leases: %w", c.reached(err))
	}
	lifetimes := make([]int64, len(list.Leases))
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(concurrentLeases)
	for i, lease := range list.Leases {
		calls.Go(func() (err error) { lifetimes[i], err = c.GrantedTTL(ctx, lease.ID); return err })
	}
	if err := calls.Wait(); err != nil {
		return nil, err
	}
	all := make(map[int64]int64, len(lifetimes))
	for i, lease := range list.Leases {
		if lifetimes[i] > 0 {
			all[lease.ID] = lifetimes[i]
		}
	}
	return all, nil
}
