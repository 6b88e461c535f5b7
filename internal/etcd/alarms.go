package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/base/parallel"
)

// etcd 3.5 stops enforcing both types of alarm when the last alarm of either type is disarmed, and
// resumes only with the first alarm of a type. A member that restarts enforces all that are listed. It
// would then reject writes that the other members apply. So no call here that succeeds leaves an alarm
// listed but not enforced, and the callers repeat one that fails.
//
// etcd 3.5 also enforces only the type of alarm that was raised last. If a client's write raises NOSPACE after
// Freeze, deletions succeed until Thaw and another Freeze.

// freezeID is the member ID of the alarm that Freeze raises. It spells "quorate", and no member has it.
const freezeID = 0x71756f72617465

var errCorruptFirst = errors.New("NOSPACE cannot be disarmed while CORRUPT is raised")

// Freeze makes the cluster reject all writes until Thaw, while it still serves reads and snapshots. It
// raises CORRUPT, because NOSPACE would let deletions through. Until Thaw, etcd 3.5 does not check the
// permissions of requests about users, roles and authentication.
func (c *Client) Freeze(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	if err := c.setAlarms(ctx, etcdserverpb.AlarmRequest_ACTIVATE, etcdserverpb.AlarmType_CORRUPT, freezeID); err != nil {
		return fmt.Errorf("stop the writes: %w", c.reached(err))
	}
	return nil
}

// Thaw undoes Freeze.
func (c *Client) Thaw(ctx context.Context) error {
	return c.Disarm(ctx, freezeID, etcdserverpb.AlarmType_CORRUPT)
}

// Disarm takes back an alarm of a member. It refuses NOSPACE while CORRUPT is raised.
func (c *Client) Disarm(ctx context.Context, member uint64, alarm etcdserverpb.AlarmType) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	corrupt, err := c.alarmed(ctx, etcdserverpb.AlarmType_CORRUPT)
	switch {
	case err != nil:
	case alarm == etcdserverpb.AlarmType_NOSPACE && len(corrupt) > 0:
		return errCorruptFirst
	case slices.Equal(corrupt, []uint64{member}):
		err = c.disarmLastCorrupt(ctx, member)
	default:
		err = c.setAlarms(ctx, etcdserverpb.AlarmRequest_DEACTIVATE, alarm, member)
	}
	if err != nil {
		return fmt.Errorf("disarm the alarm: %w", c.reached(err))
	}
	return nil
}

// disarmLastCorrupt raises NOSPACE anew, if there is any. NOSPACE is disarmed first, so that an
// interruption leaves CORRUPT, which the caller disarms again, or no alarm at all.
func (c *Client) disarmLastCorrupt(ctx context.Context, member uint64) error {
	full, err := c.alarmed(ctx, etcdserverpb.AlarmType_NOSPACE)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.options.CallTimeout)
	defer cancel()
	if err := c.setAlarms(ctx, etcdserverpb.AlarmRequest_DEACTIVATE, etcdserverpb.AlarmType_NOSPACE, full...); err != nil {
		return err
	}
	if err := c.setAlarms(ctx, etcdserverpb.AlarmRequest_DEACTIVATE, etcdserverpb.AlarmType_CORRUPT, member); err != nil {
		return err
	}
	if err := c.clearNoSpace(ctx); err != nil { // A client's write may have raised it between the two calls.
		return err
	}
	return c.setAlarms(ctx, etcdserverpb.AlarmRequest_ACTIVATE, etcdserverpb.AlarmType_NOSPACE, full...)
}

// clearAttempts bounds clearNoSpace, because clients that keep writing raise the alarm again at once.
// One moment without any NOSPACE alarm is enough.
const clearAttempts = 5

func (c *Client) clearNoSpace(ctx context.Context) error {
	for range clearAttempts {
		full, err := c.alarmed(ctx, etcdserverpb.AlarmType_NOSPACE)
		if err != nil || len(full) == 0 {
			return err
		}
		if err := c.setAlarms(ctx, etcdserverpb.AlarmRequest_DEACTIVATE, etcdserverpb.AlarmType_NOSPACE, full...); err != nil {
			return err
		}
	}
	return nil
}

// alarmed returns the IDs of the members that have raised an alarm.
func (c *Client) alarmed(ctx context.Context, alarm etcdserverpb.AlarmType) (members []uint64, _ error) {
	list, err := c.etcd.AlarmList(ctx)
	if err != nil {
		return nil, err
	}
	for _, a := range list.Alarms {
		if a.Alarm == alarm {
			members = append(members, a.MemberID)
		}
	}
	return members, nil
}

// setAlarms sends the requests for several members together, so that few writes come between them.
func (c *Client) setAlarms(ctx context.Context, action etcdserverpb.AlarmRequest_AlarmAction, alarm etcdserverpb.AlarmType, members ...uint64) error {
	for batch := range slices.Chunk(members, maxMembers) { // The server decides how many there are.
		errs := parallel.Map(batch, func(member uint64) error {
			_, err := etcdserverpb.NewMaintenanceClient(c.etcd.ActiveConnection()).Alarm(ctx, &etcdserverpb.AlarmRequest{Action: action, MemberID: member, Alarm: alarm})
			return err
		})
		if err := cmp.Or(errs...); err != nil {
			return clientv3.ContextError(ctx, err)
		}
	}
	return nil
}
