package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
)

// upkeepTimeout bounds the calls that go through the whole database.
// etcd goes on with its work after the deadline.
const upkeepTimeout = 75 * time.Second

// Compact drops all history, and returns the revision that is left; 0 if there was none to drop.
// Other members than the one that is asked may free their pages later; see RefreshSize.
func (c *Client) Compact(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()
	status, err := c.memberStatus(ctx)
	if err != nil {
		return 0, err
	}
	revision := status.GetHeader().GetRevision()
	switch _, err := c.etcd.Compact(ctx, revision, clientv3.WithCompactPhysical()); {
	case errors.Is(err, rpctypes.ErrCompacted):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("compact: %w", c.reached(err))
	}
	return revision, nil
}

// RefreshSize makes the member at the client's endpoints report the space that compactions have freed.
// etcd counts freed pages as in use until its next commit, and a full database has no writes to commit.
// A read that is still open keeps the pages in use, so the caller repeats the call.
//
// A physical compaction waits for earlier ones and then commits, even if it is rejected. Revision -1
// is always rejected as compacted, so no history is lost.
func (c *Client) RefreshSize(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	if _, err := c.etcd.Compact(ctx, -1, clientv3.WithCompactPhysical()); err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return fmt.Errorf("refresh the database's size: %w", c.reached(err))
	}
	return nil
}

// Defragment rewrites the database of the member at the client's endpoints, which serves nothing meanwhile.
// The caller sets the deadline, because it knows the size. etcd continues after that deadline.
func (c *Client) Defragment(ctx context.Context) error {
	if _, err := etcdserverpb.NewMaintenanceClient(c.etcd.ActiveConnection()).Defragment(ctx, &etcdserverpb.DefragmentRequest{}); err != nil {
		return fmt.Errorf("defragment: %w", c.reached(err))
	}
	return nil
}

// Downgrade lets etcd lower its cluster version, which it validates first. It returns before
// anything has changed.
func (c *Client) Downgrade(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	if _, err := c.etcd.Downgrade(ctx, clientv3.DowngradeEnable, to); err != nil && !errors.Is(err, rpctypes.ErrDowngradeInProcess) {
		return fmt.Errorf("start the downgrade: %w", c.reached(err))
	}
	return nil
}

// EndDowngrade lets the cluster version rise again, once all members run a newer minor.
func (c *Client) EndDowngrade(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	if _, err := c.etcd.Downgrade(ctx, clientv3.DowngradeCancel, ""); err != nil && !errors.Is(err, rpctypes.ErrNoInflightDowngrade) {
		return fmt.Errorf("end the downgrade: %w", c.reached(err))
	}
	return nil
}

// padders is how many entries PadLog has on their way at once.
const padders = 32

// PadLog appends entries to raft's log that change no key and no revision.
func (c *Client) PadLog(ctx context.Context, entries int) error {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(padders)
	for i := 0; i < entries && ctx.Err() == nil; i++ {
		group.Go(func() error {
			_, err := c.etcd.Delete(ctx, probeKey)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("pad the log: %w", c.reached(err))
	}
	return nil
}
