package etcd

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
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
	asked chan struct{}
}

func (w withoutQuorum) MemberList(ctx context.Context, _ *etcdserverpb.MemberListRequest) (*etcdserverpb.MemberListResponse, error) {
	close(w.asked)
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestProbeDoesNotDelayAShutdown(t *testing.T) {
	l, server, member := listen(t), grpc.NewServer(), withoutQuorum{asked: make(chan struct{})}
	etcdserverpb.RegisterClusterServer(server, member)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	go func() {
		<-member.asked
		server.GracefulStop() // Like etcd, it waits for the calls in flight.
	}()
	if _, err := Probe(t.Context(), Options{Endpoints: []string{"http://" + l.Addr().String()}}); !errors.Is(err, errShuttingDown) || !errors.Is(err, ErrUnreached) {
		t.Errorf("got %v, want the probe to give up before its deadline", err)
	}
}
