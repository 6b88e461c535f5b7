package talos

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
)

// Node is a client of one node, with what the removal of a member needs. It is safe
// for use by many at once. It asks this node and never has it ask another one.
type Node struct{ *client }

// NewNode makes a client that connects when it is first used, by default as [Reader];
// an error is one of the options or of the bundle's authority.
func NewNode(b *Bundle, o Options) (*Node, error) {
	if o.Role == "" {
		o.Role = Reader
	}
	c, err := newClient(b, o, removalMethods)
	if err != nil {
		return nil, err
	}
	return &Node{c}, nil
}

// RemoveMember removes a member by its ID, through this node. One that is not there
// is removed. The machine of a removed member keeps its data. After an error it is
// open whether it happened: list the members.
func (n *Node) RemoveMember(ctx context.Context, id uint64) error {
	_, err := askEtcd(ctx, n.client, anyMember, n.timeouts.Remove, fmt.Sprintf("remove the etcd member %016x", id),
		func(ctx context.Context) (*machine.EtcdRemoveMemberByID, error) {
			answer, err := n.machine.EtcdRemoveMemberByID(ctx, &machine.EtcdRemoveMemberByIDRequest{MemberId: id})
			if err != nil {
				return nil, err
			}
			return only(answer.GetMessages())
		})
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// ask makes one call under its limit, and says what was wrong.
func ask[T any](ctx context.Context, c *client, limit time.Duration, doing string, do func(context.Context) (T, error)) (T, error) {
	return finish(c.begin(ctx, limit, doing), do)
}

// finish makes a call that has begun, and ends it.
func finish[T any](one *call, do func(context.Context) (T, error)) (T, error) {
	defer one.end()
	answer, err := do(one.ctx)
	if err != nil {
		var none T
		return none, one.fail(err)
	}
	return answer, nil
}

// explain is every error of a node: what was done, the kind, what was seen, and the
// remedy.
func (c *client) explain(doing string, kind, cause error) error {
	return fmt.Errorf("%s at %s: %w: %w; %s", doing, c.address, kind, cause, remedies[kind])
}

// ForfeitLeadership makes the node's member hand over leadership, and gives the
// hostname of the one that got it; "" if it did not lead. Talos takes the first other
// member, even a learner, and then fails; it fails too if there is no other.
func (c *client) ForfeitLeadership(ctx context.Context) (to string, err error) {
	return askEtcd(ctx, c, ownMember, c.timeouts.Forfeit, "forfeit etcd leadership", func(ctx context.Context) (string, error) {
		answer, err := c.machine.EtcdForfeitLeadership(ctx, &machine.EtcdForfeitLeadershipRequest{})
		if err != nil {
			return "", err
		}
		m, err := only(answer.GetMessages())
		return m.GetMember(), err
	})
}

// Leave makes the node's member leave: the node removes it, stops etcd and deletes
// its data. A call that is cut leaves data behind, so that it is ErrShortDeadline,
// and nothing is sent, if ctx ends before LeaveNeeds. After any other error it is
// open whether it left: list the members.
func (c *client) Leave(ctx context.Context) error {
	const doing = "leave the etcd cluster"
	needs := min(LeaveNeeds, c.timeouts.Leave)
	if end, ok := ctx.Deadline(); ok && time.Until(end) < needs {
		return c.explain(doing, ErrShortDeadline, fmt.Errorf("the node may need %s", needs))
	}
	_, err := ask(ctx, c, c.timeouts.Leave, doing, func(ctx context.Context) (*machine.EtcdLeaveCluster, error) {
		answer, err := c.machine.EtcdLeaveCluster(ctx, &machine.EtcdLeaveClusterRequest{})
		if err != nil {
			return nil, err
		}
		return only(answer.GetMessages())
	})
	return err
}
