package etcd

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() }) // a server may have closed it
	return l
}

type fakeMember interface {
	etcdserverpb.ClusterServer
	etcdserverpb.MaintenanceServer
}

// serveMember serves a member until the test ends, and returns its client URL.
func serveMember(t *testing.T, m fakeMember) (_ *grpc.Server, url string) {
	t.Helper()
	l, server := listen(t), grpc.NewServer()
	etcdserverpb.RegisterClusterServer(server, m)
	etcdserverpb.RegisterMaintenanceServer(server, m)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	return server, "http://" + l.Addr().String()
}

// Whether a member refuses or nobody gets to it is told apart: the one says something of
// the member, the other does not.
func TestProbeTellsWhoRefuses(t *testing.T) {
	closed := listen(t)
	if err := closed.Close(); err != nil {
		t.Fatal(err)
	}
	silent := listen(t) // connections are taken by the kernel, and nobody talks
	open := listen(t)
	server := grpc.NewServer() // it knows no method of etcd
	go func() { _ = server.Serve(open) }()
	t.Cleanup(server.Stop)
	for _, tt := range []struct {
		name      string
		at        net.Listener
		unreached bool
	}{{"refused", closed, true}, {"silent", silent, true}, {"answers", open, false}} {
		_, err := Probe(t.Context(), Options{Endpoints: []string{"http://" + tt.at.Addr().String()}, CallTimeout: 2 * time.Second})
		if err == nil || errors.Is(err, ErrUnreached) != tt.unreached {
			t.Errorf("%s: got %v, want an error that is ErrUnreached: %t", tt.name, err, tt.unreached)
		}
	}
}

// withoutQuorum is a member that cannot answer a linearizable request.
type withoutQuorum struct {
	etcdserverpb.UnimplementedClusterServer
	etcdserverpb.UnimplementedMaintenanceServer
	asked chan struct{}
}

func (w withoutQuorum) MemberList(ctx context.Context, _ *etcdserverpb.MemberListRequest) (*etcdserverpb.MemberListResponse, error) {
	close(w.asked)
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestProbeDoesNotDelayAShutdown(t *testing.T) {
	member := withoutQuorum{asked: make(chan struct{})}
	server, url := serveMember(t, member)
	go func() {
		<-member.asked
		server.GracefulStop() // Like etcd, it waits for the calls in flight.
	}()
	if _, err := Probe(t.Context(), Options{Endpoints: []string{url}}); !errors.Is(err, errShuttingDown) || !errors.Is(err, ErrUnreached) {
		t.Errorf("got %v, want the probe to give up before its deadline", err)
	}
}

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
	member := &electing{}
	_, url := serveMember(t, member)
	o := Options{Endpoints: []string{url}}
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
