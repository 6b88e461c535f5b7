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
// Other members than the one that is asked may free their pages later.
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

// Defragment rewrites the database of the member at the client's endpoints, which serves nothing meanwhile.
// The caller sets the deadline, because it knows the size. etcd continues after that deadline.
func (c *Client) Defragment(ctx context.Context) error {
	if _, err := etcdserverpb.NewMaintenanceClient(c.etcd.ActiveConnection()).Defragment(ctx, &etcdserverpb.DefragmentRequest{}); err != nil {
		return fmt.Errorf("defragment: %w", c.reached(err))
	}
	return nil
}

// Disarm takes back an alarm of a member.
func (c *Client) Disarm(ctx context.Context, member uint64, alarm etcdserverpb.AlarmType) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	if _, err := c.etcd.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: member, Alarm: alarm}); err != nil {
		return fmt.Errorf("disarm the alarm: %w", c.reached(err))
	}
	return nil
}

// freezeID is the member ID of the alarm that Freeze raises. It spells "quorate", and no member has it.
const freezeID = 0x71756f72617465

// Freeze makes the cluster reject all writes until Thaw, while it still serves reads and snapshots. It
// raises CORRUPT, because NOSPACE would let deletions through.
func (c *Client) Freeze(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	request := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: freezeID, Alarm: etcdserverpb.AlarmType_CORRUPT}
	if _, err := etcdserverpb.NewMaintenanceClient(c.etcd.ActiveConnection()).Alarm(ctx, request); err != nil {
		return fmt.Errorf("stop the writes: %w", c.reached(err))
	}
	return nil
}

// Thaw undoes Freeze.
func (c *Client) Thaw(ctx context.Context) error {
	return c.Disarm(ctx, freezeID, etcdserverpb.AlarmType_CORRUPT)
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
