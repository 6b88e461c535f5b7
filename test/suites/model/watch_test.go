package model

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"
)

const (
	// slowResponse is short enough that the watch never looks stalled.
	slowResponse = 500 * time.Millisecond
	// slowWrites take the watch 20 seconds, which is much longer than the recorder needs to notice.
	slowWrites = 40
)

// slowProxy forwards gRPC calls to a member, and delays only the responses of watches.
type slowProxy struct {
	member *grpc.ClientConn
	// delayed counts those responses, for all proxies of a cluster.
	delayed *atomic.Int64
}

// forward needs no message types, because an empty message keeps the fields that it does not know.
func (p slowProxy) forward(_ any, caller grpc.ServerStream) error {
	ctx := caller.Context()
	method, _ := grpc.Method(ctx)
	headers, _ := metadata.FromIncomingContext(ctx)
	bothWays := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	member, err := p.member.NewStream(metadata.NewOutgoingContext(ctx, headers), bothWays, method)
	if err != nil {
		return err
	}
	go func() { // The loop below returns the errors of both streams.
		for {
			var request emptypb.Empty
			if caller.RecvMsg(&request) != nil || member.SendMsg(&request) != nil {
				_ = member.CloseSend()
				return
			}
		}
	}()
	for {
		var response emptypb.Empty
		if err := member.RecvMsg(&response); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if method == etcdserverpb.Watch_Watch_FullMethodName {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(slowResponse):
				p.delayed.Add(1)
			}
		}
		if err := caller.SendMsg(&response); err != nil {
			return err
		}
	}
}

// startSlowProxy returns the URL of a proxy that runs until the history ends.
func (h *history) startSlowProxy(memberURL string, delayed *atomic.Int64) string {
	address := "passthrough:///" + strings.TrimPrefix(memberURL, "http://")
	member, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	h.must(err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	h.must(err)
	server := grpc.NewServer(grpc.UnknownServiceHandler(slowProxy{member, delayed}.forward))
	go func() { _ = server.Serve(listener) }() // A proxy that fails delays no response, which ends the history.
	h.t.Cleanup(func() {
		server.Stop()
		_ = member.Close() // Closing writes nothing.
	})
	return "http://" + listener.Addr().String()
}

// slowDownWatch writes faster than the recorder's watch delivers, while etcd answers all other calls at once.
func (h *history) slowDownWatch() bool {
	if h.settings.window == 0 {
		return false
	}
	h.awaitRecording()
	var delayed atomic.Int64
	for _, url := range clientURLs(h.external.Running()) {
		h.proxyURLs = append(h.proxyURLs, h.startSlowProxy(url, &delayed))
	}
	h.settings.interval += time.Second // New endpoints alone do not end a running watch.
	h.applyBackup()
	h.await("a watch through a proxy", func(context.Context) error { return require(delayed.Load() > 0, "no watch has had a response") })
	h.write()
	h.awaitRecording()

	h.disturbed.begin()
	e, began := h.timeline.current(), time.Now()
	before := e.revision()
	for range slowWrites {
		h.put(keys{"/orders/0": {value: h.newValue()}})
		// The recorder compares its revision with etcd's twice in an interval, and needs two comparisons to see that it is behind.
		last := &e.changes[len(e.changes)-1]
		last.to = last.to.Add(h.settings.interval)
	}
	h.note("write up to revision %d, while the watch takes %s for each", e.revision(), slowResponse)
	h.awaitRecording()
	h.checkSlowPeriod(before, began)

	h.proxyURLs = nil
	h.settings.interval -= time.Second
	h.applyBackup()
	return true
}

// checkSlowPeriod wants every revision since the watch fell behind, and reads each second that is listed since then.
func (h *history) checkSlowPeriod(before int64, began time.Time) {
	e, listed, ended := h.timeline.current(), h.list().Continuous.Ranges, time.Now()
	h.note("the backup lists %v", listed)
	for revision := before; revision <= e.revision(); revision++ {
		if !slices.ContainsFunc(listed, func(s span) bool { return s.hasRevision(revision) }) {
			h.fail(slowWatchHasNoGap, "revision %d is not in %v", revision, listed)
		}
	}
	revision := before + 1 + h.random.Int64N(slowWrites)
	h.readAndCompare(slowWatchHasNoGap, &target{revision: revision, moments: []moment{e.at(revision)}})
	for at := began.Truncate(time.Second); at.Before(ended); at = at.Add(time.Second) {
		if slices.ContainsFunc(listed, func(s span) bool { return s.hasTime(at) }) {
			h.readAndCompare(noStaleTime, timeTarget(e, at))
		}
	}
}
