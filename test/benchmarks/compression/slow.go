package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"

	"golang.org/x/time/rate"
)

const (
	slowBytesPerSecond = 20_000_000
	// slowBurst makes up for timers that fire late.
	slowBurst = 256 << 10
)

// startSlowProxy limits the bandwidth of a store. All requests and both directions share the limit.
func startSlowProxy(endpoint string) (*httptest.Server, error) {
	target, err := url.Parse(endpoint)
	if err != nil {
		return nil, err
	}
	limiter := rate.NewLimiter(slowBytesPerSecond, slowBurst)
	return httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = r.In.Host // The host is signed.
			if r.Out.Body != nil {
				r.Out.Body = slowBody{r.Out.Body, r.In.Context(), limiter}
			}
		},
		ModifyResponse: func(r *http.Response) error {
			r.Body = slowBody{r.Body, r.Request.Context(), limiter}
			return nil
		},
	}), nil
}

type slowBody struct {
	io.ReadCloser
	ctx     context.Context
	limiter *rate.Limiter
}

func (s slowBody) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p[:min(len(p), slowBurst)])
	if err := s.limiter.WaitN(s.ctx, n); err != nil {
		return n, err
	}
	return n, err
}
