package etcd

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// watchedMember has a large database, and a value of the same size in each revision of its backlog.
type watchedMember struct {
	etcdserverpb.UnimplementedKVServer
	etcdserverpb.UnimplementedMaintenanceServer
	etcdserverpb.UnimplementedWatchServer
	backlog, size int64
	// meanwhile is how many revisions follow the backlog.
	meanwhile int64
	// stops ends each watch before its first events.
	stops bool
}

func (m watchedMember) header() *etcdserverpb.ResponseHeader {
	return &etcdserverpb.ResponseHeader{Revision: 1 + m.backlog + m.meanwhile}
}

func (m watchedMember) Range(context.Context, *etcdserverpb.RangeRequest) (*etcdserverpb.RangeResponse, error) {
	return &etcdserverpb.RangeResponse{Header: m.header()}, nil
}

func (m watchedMember) Status(context.Context, *etcdserverpb.StatusRequest) (*etcdserverpb.StatusResponse, error) {
	return &etcdserverpb.StatusResponse{Header: m.header(), DbSizeInUse: 2 << 30}, nil
}

func (m watchedMember) Watch(stream etcdserverpb.Watch_WatchServer) error {
	request, err := stream.Recv()
	if err != nil {
		return err
	}
	if err := stream.Send(&etcdserverpb.WatchResponse{Header: m.header(), Created: true}); err != nil {
		return err
	}
	if m.stops {
		return rpctypes.ErrGRPCStopped
	}
	response := &etcdserverpb.WatchResponse{Header: m.header()}
	if create := request.GetCreateRequest(); len(create.Filters) == 0 {
		for revision := create.StartRevision; revision <= 1+m.backlog; revision++ {
			response.Events = append(response.Events, &mvccpb.Event{Kv: &mvccpb.KeyValue{ModRevision: revision, Value: largestValue[:m.size]}})
		}
	}
	err = stream.Send(response)
	<-stream.Context().Done()
	return err
}

func TestWatchDeletions(t *testing.T) {
	for name, c := range map[string]struct {
		member watchedMember
		want   error
	}{
		"responses of 20 MiB":           {watchedMember{backlog: 130, size: 200 << 10}, nil},
		"a response beyond the limit":   {watchedMember{backlog: 68, size: 1e6}, ErrLargeBacklog},
		"many writes meanwhile":         {watchedMember{backlog: 100, meanwhile: 90_000}, nil},
		"too many writes meanwhile":     {watchedMember{backlog: 100, meanwhile: 100_000}, ErrLargeBacklog},
		"a restart without a backlog":   {watchedMember{stops: true}, nil},
		"a restart one revision behind": {watchedMember{backlog: 1, stops: true}, ErrInterrupted},
		"a restart in a catch-up":       {watchedMember{backlog: 5, stops: true}, ErrCatchUp},
		"a restart in a step":           {watchedMember{backlog: 100, stops: true}, ErrCatchUp},
	} {
		t.Run(name, func(t *testing.T) {
			l, server := listen(t), grpc.NewServer()
			etcdserverpb.RegisterKVServer(server, c.member)
			etcdserverpb.RegisterMaintenanceServer(server, c.member)
			etcdserverpb.RegisterWatchServer(server, c.member)
			go func() { _ = server.Serve(l) }()
			t.Cleanup(server.Stop)
			client, err := New(t.Context(), Options{Endpoints: []string{"http://" + l.Addr().String()}})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = client.Close() }()
			deletions, err := client.WatchDeletions(t.Context(), "/orders/", 1, 1+c.member.backlog, DefaultMaxRequest)
			if err == nil {
				deletions.Close()
			}
			if !errors.Is(err, c.want) || errors.Is(err, ErrCatchUp) != errors.Is(c.want, ErrCatchUp) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

func TestOnlyLargeStepsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := make(turns, 1)
		first, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began, second := time.Now(), shared.meter(t.Context())
		if err := errors.Join(shared.meter(first)(MaxBacklogBytes), second(maxValuesResponse)); err != nil || time.Since(began) != 0 {
			t.Errorf("a small step waited for %s: %v", time.Since(began), err)
		}
		if err := second(1); err != nil || time.Since(began) != time.Second {
			t.Errorf("a large step waited for %s: %v", time.Since(began), err)
		}
	})
}
