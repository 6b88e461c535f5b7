package dial

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"time"
)

// continueTimeout is how long a request with "Expect: 100-continue" waits before it sends its body anyway.
const continueTimeout = 3 * time.Second

// HTTPClient names the result of NewHTTPClient. The linter forbids http.Client elsewhere, so that
// nobody builds one without these limits.
type HTTPClient = http.Client

// HTTPOptions configure a client for a server that a user controls.
type HTTPOptions struct {
	// Dialer connects to an Etcd's pods. If it is nil, names are looked up as usual, and connecting
	// and the TLS handshake may each take ConnectTimeout.
	Dialer         *Dialer
	ConnectTimeout time.Duration
	TLS            *tls.Config
	Proxy          func(*http.Request) (*url.URL, error)
	// IdleTimeout is how long a connection is kept for another request. With 0, none is kept.
	IdleTimeout time.Duration
}

// NewHTTPClient returns a client that obeys Restrict, limits the size of headers, and neither follows
// redirects nor decompresses. The caller limits the body, and the duration of each request.
func NewHTTPClient(o HTTPOptions) *HTTPClient {
	transport := &http.Transport{
		Proxy: o.Proxy, DialContext: Fenced(net.Dialer{Timeout: o.ConnectTimeout}).DialContext,
		TLSClientConfig: o.TLS.Clone(), TLSHandshakeTimeout: o.ConnectTimeout, ForceAttemptHTTP2: o.IdleTimeout > 0,
		DisableKeepAlives: o.IdleTimeout == 0, IdleConnTimeout: o.IdleTimeout, MaxIdleConnsPerHost: 4,
		DisableCompression: true, MaxResponseHeaderBytes: MaxHeader, ExpectContinueTimeout: continueTimeout,
	}
	if o.Dialer != nil {
		transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) { return o.Dialer.Dial(ctx, address) }
	}
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}
