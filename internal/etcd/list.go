package etcd

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// listAttempts bounds how many elections one member list outlasts.
const listAttempts = 3

// listMembers reads the linearizable member list. etcd fails pending reads when it has elected a new
// leader. That takes a quorum, so the read is repeated instead of being reported as a lost quorum.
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
