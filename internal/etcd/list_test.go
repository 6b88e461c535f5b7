package etcd

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// electing is an etcd whose leader changes during its first member lists.
type electing struct {
	hostile
	elections atomic.Int32
}

func (e *electing) MemberList(ctx context.Context, r *etcdserverpb.MemberListRequest) (*etcdserverpb.MemberListResponse, error) {
	if e.elections.Add(-1) >= 0 {
		return nil, rpctypes.ErrGRPCLeaderChanged
	}
	return e.hostile.MemberList(ctx, r)
}

func TestElectionIsNoLostQuorum(t *testing.T) {
	l, server, member := listen(t), grpc.NewServer(), &electing{}
	etcdserverpb.RegisterClusterServer(server, member)
	etcdserverpb.RegisterMaintenanceServer(server, member)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	o := Options{Endpoints: []string{"http://" + l.Addr().String()}}
	c, err := New(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	for elections, want := range map[int32]error{1: nil, 100: rpctypes.ErrLeaderChanged} {
		member.elections.Store(elections)
		if _, err := c.View(t.Context()); !errors.Is(err, want) {
			t.Errorf("a view during %d elections: got %v, want %v", elections, err, want)
		}
		member.elections.Store(elections)
		if _, err := Probe(t.Context(), o); !errors.Is(err, want) {
			t.Errorf("a probe during %d elections: got %v, want %v", elections, err, want)
		}
	}
}
