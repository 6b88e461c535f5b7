package agent

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/pause"
)

const (
	// WaitingProbePath is for a readiness probe whose timeout is at least five seconds.
	WaitingProbePath = readyPath + "?wait=true"
	readyPath        = "/readyz"
	healthPath       = "/healthz"
	holdProbeFor     = 4500 * time.Millisecond
	// readyTimeout bounds the read behind a probe.
	readyTimeout    = 2 * time.Second
	shutdownTimeout = 5 * time.Second
	headerTimeout   = 5 * time.Second
)

// Serve answers probes at the address, promotes the member, and keeps etcd's
// configuration true, until the context ends. /readyz answers 200 if the member serves a
// linearizable read and, in a new pod, is connected to all voters. Otherwise it answers 503 with the reason.
// /healthz always answers 200. /old-entries is
// for AskOldEntries, /damage for AskDamage, /disk for AskDisk, /status for AskStatus, /peers for AskPeers, and /store for AskStore.
func (a *Agent) Serve(ctx context.Context, address string) error {
	if _, _, err := a.load(); err != nil {
		return err
	}
	a.obstacles = &obstacles{}
	var err error
	if a.beside, _, err = net.SplitHostPort(address); err == nil {
		err = serve(ctx, address, a.routes(ctx), a.Promote, a.Keep, a.Sweep, a.expireHosts)
	}
	if err != nil {
		return fmt.Errorf("serve probes: %w", err)
	}
	return nil
}

// serve answers requests until the context ends or the server fails. The tasks run for as long as it listens.
func serve(ctx context.Context, address string, handler http.Handler, tasks ...func(context.Context)) error {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	if config := reportServerTLS(); config != nil {
		listener, handler = tls.NewListener(listener, config), withoutStrangers(handler)
	}
	group, ctx := errgroup.WithContext(ctx)
	// Any pod could fill the log with failed handshakes.
	server := &http.Server{Handler: handler, ReadHeaderTimeout: headerTimeout, ErrorLog: log.New(io.Discard, "", 0)}
	group.Go(func() error {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	for _, task := range tasks {
		group.Go(func() error { task(ctx); return nil })
	}
	group.Go(func() error {
		<-ctx.Done()
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		return server.Shutdown(ending)
	})
	return group.Wait()
}

func (a *Agent) routes(ctx context.Context) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+healthPath, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) })
	mux.Handle("GET "+readyPath, readyHandler(ctx, a.readinessProbe()))
	mux.Handle("GET "+statusPath, a.statusHandler(true))
	mux.Handle("GET "+votersPath, &cachedAnswer{keep: diskFor, read: func() any { return a.reportVoters(ctx) }})
	mux.Handle("GET "+oldEntriesPath, &cachedAnswer{keep: foundFor, read: func() any { return witnessAnswer(a.oldEntries(ctx)) }})
	mux.Handle("GET "+damagePath, &cachedAnswer{keep: damageFor, read: func() any { return witnessAnswer(a.damage(ctx)) }})
	mux.Handle("GET "+removedPath, &cachedAnswer{keep: diskFor, read: func() any { return witnessAnswer(a.removed(ctx)) }})
	mux.Handle("GET "+diskPath, a.diskHandler(ctx, true))
	mux.Handle("GET "+storePath, &cachedAnswer{keep: storeFor, read: func() any { return a.checkStore(ctx) }})
	mux.Handle("GET "+peersPath, &cachedAnswer{keep: statusFor, read: func() any { return a.reportPeers(ctx) }})
	return mux
}

// readyHandler holds a request for WaitingProbePath until the member is ready for the first time. The kubelet
// then learns that at once, and need not probe more often for the rest of the pod's life.
func readyHandler(serving context.Context, ready func(context.Context) error) http.HandlerFunc {
	var wasReady atomic.Bool
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), holdProbeFor)
		defer cancel()
		err := ready(ctx)
		for err != nil && r.URL.Query().Has("wait") && !wasReady.Load() && serving.Err() == nil && pause.For(ctx, askEvery) == nil {
			if next := ready(ctx); next == nil || ctx.Err() == nil { // The deadline would hide the reason.
				err = next
			}
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		wasReady.Store(true)
	}
}

// Ready reads linearizably through the member itself, without its name: it has a quorum
// behind it and is no learner. A read that the member may not do has come as far.
func (a *Agent) Ready(ctx context.Context) error { return a.readOwn(ctx) }

func (a *Agent) readOwn(ctx context.Context, options ...clientv3.OpOption) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	c, id, err := a.started()
	if err == nil {
		err = a.checkNotCorrupt(c.DataDir)
	}
	if err != nil {
		return err
	}
	client, err := c.connectToOwn(ctx, id, a.beside, nil)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // Nothing is written through it.
	response, err := direct(client).Get(ctx, "health", options...)
	if err == nil {
		return c.itself(rejoin.ID(response.Header.MemberId))
	}
	if errors.Is(err, rpctypes.ErrPermissionDenied) || errors.Is(err, rpctypes.ErrUserEmpty) {
		return nil
	}
	return fmt.Errorf("read through %s: %s", cmp.Or(c.ownAddress(id, a.beside), id.ClientURLs[0]), why(err))
}

// errSomebodyElse: a shared address led to another member.
var errSomebodyElse = errors.New("another member responds at this member's address")

func (c *Config) itself(answered rejoin.ID) error {
	if disk := rejoin.ReadDisk(c.DataDir); disk.State == rejoin.HasWAL && disk.MemberID != answered {
		return fmt.Errorf("%w: %s, but the disk belongs to member %s", errSomebodyElse, answered, disk.MemberID)
	}
	return nil
}
