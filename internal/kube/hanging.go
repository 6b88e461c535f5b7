package kube

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
)

const (
	// patience is how long an API server may take to begin an answer before it is asked
	// whether it is ready. It is shorter than any time limit of a request, so that the
	// shortest, of the calls for a lease, does not come first again and again.
	patience = 3 * time.Second
	// readyTimeout bounds that question: an API server gives its etcd 2 s.
	readyTimeout = 3 * time.Second
)

// LeaveHanging has clients of the configuration leave an API server that hangs. All requests
// share one connection, and as long as it is there they end up at the same server, though
// others behind the same address may serve: one whose etcd is cut off still answers all that
// keeps a connection alive.
func LeaveHanging(config *rest.Config) {
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return &overseer{next: next, patience: patience, timeout: readyTimeout}
	})
}

// overseer ends connections whose server neither answers nor is ready.
type overseer struct {
	next              http.RoundTripper
	patience, timeout time.Duration
	asked             sync.Map // of net.Conn: those whose server is being asked
}

// WrappedRoundTripper lets client-go find the transport within.
func (o *overseer) WrappedRoundTripper() http.RoundTripper { return o.next }

// RoundTrip implements http.RoundTripper.
func (o *overseer) RoundTrip(r *http.Request) (*http.Response, error) {
	prefix, _, found := strings.Cut(r.URL.Path, "/api")
	if !found {
		return o.next.RoundTrip(r)
	}
	var used connection
	late := time.AfterFunc(o.patience, func() { o.ask(r, prefix, used.get()) })
	defer late.Stop()
	// If connecting takes longer than patience, the timer fires before there is a server to
	// check. So it starts again with each connection.
	ctx := httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { late.Reset(o.patience) }})
	return o.next.RoundTrip(r.WithContext(used.trace(ctx)))
}

// ask ends a connection unless its server says that it is ready. A server may take its time
// for one request, as where a webhook is slow.
func (o *overseer) ask(late *http.Request, prefix string, over net.Conn) {
	if over == nil {
		return // the dialer has a limit of its own
	}
	if _, busy := o.asked.LoadOrStore(over, true); busy {
		return
	}
	defer o.asked.Delete(over)
	ctx, cancel := context.WithTimeout(context.Background(), o.timeout) // the request may end before
	defer cancel()
	var used connection
	r := late.Clone(used.trace(ctx)) // as the same user
	r.Method, r.Body, r.GetBody, r.ContentLength = http.MethodGet, nil, nil, 0
	r.URL.Path, r.URL.RawPath, r.URL.RawQuery = prefix+"/readyz", "", ""
	answer, err := o.next.RoundTrip(r)
	if err == nil {
		_, _ = io.Copy(io.Discard, io.LimitReader(answer.Body, 1<<16)) // it is short, and only its code counts
		_ = answer.Body.Close()
	}
	if used.get() != over {
		return // as with HTTP/1, which gives each request one of its own: nothing is said of that one
	}
	if err != nil || answer.StatusCode >= http.StatusInternalServerError {
		_ = over.Close() // whoever waits on it is told so, and asks again
	}
}

// connection is the one that a request has got.
type connection struct {
	got atomic.Pointer[httptrace.GotConnInfo]
}

func (c *connection) trace(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { c.got.Store(&i) }})
}

// get is nil before there is one.
func (c *connection) get() net.Conn {
	if i := c.got.Load(); i != nil {
		return i.Conn
	}
	return nil
}
