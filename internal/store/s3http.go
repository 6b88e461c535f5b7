package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/quorate/quorate/internal/base/dial"
)

// errSilent ends a request whose answer does not come, or does not go on.
var errSilent = errors.New("timed out waiting for the store")

// errProxied marks a failure for which the proxy may be to blame. For HTTPS, that includes a refused password.
var errProxied = errors.New("through the proxy")

// slowest is what either side is allowed to be as slow as, in bytes a second.
const slowest = 64 << 10

// maxText bounds an answer that is no object, in bytes: a page of a list, or an error.
const maxText = 1 << 20

// patient waits for so long for an answer, and for its body a second more for each 64 KiB
// of it. A time for the whole would cut a long download.
type patient struct {
	client  *http.Client
	route   route
	timeout time.Duration
	// objects lets bodies be of any length, but for errors.
	objects bool
}

func (p *patient) Do(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	limit := p.timeout + time.Duration(max(r.ContentLength, 0)/slowest)*time.Second
	timer := time.AfterFunc(limit, func() { cancel(errSilent) })
	answer, err := p.client.Do(r.WithContext(ctx))
	timer.Stop()
	if err != nil {
		// A timeout stays unmarked, because url.Error would no longer recognize it.
		if failed, ok := errors.AsType[*url.Error](err); ok && !failed.Timeout() && p.route.proxyFor(r.URL.String()) != "" {
			failed.Err = fmt.Errorf("%w: %w", errProxied, failed.Err)
		}
		err = cause(ctx, err)
		cancel(nil)
		return nil, err
	}
	if !p.objects || answer.StatusCode >= http.StatusMultipleChoices {
		answer.Body = dial.Bounded(answer.Body, maxText)
	}
	answer.Body = &watched{ctx: ctx, cancel: cancel, body: answer.Body, left: p.timeout, timeout: p.timeout}
	return answer, nil
}

// watched is a body that may not be slower than slowest. The time that its reader takes
// between two reads does not count.
type watched struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	body   io.ReadCloser
	// left is for how long reads may still wait: never more than timeout, and what comes
	// adds to it.
	left, timeout time.Duration
}

func (w *watched) Read(p []byte) (int, error) {
	began := time.Now()
	timer := time.AfterFunc(w.left, func() { w.cancel(errSilent) })
	n, err := w.body.Read(p)
	timer.Stop()
	w.left = min(w.timeout, w.left-time.Since(began)+time.Duration(n)*time.Second/slowest)
	if err != nil && err != io.EOF {
		err = cause(w.ctx, err)
	}
	return n, err
}

func (w *watched) Close() error {
	w.cancel(nil)
	return w.body.Close()
}

// cause tells our own deadline from the caller's end.
func cause(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), errSilent) {
		return errSilent
	}
	return err
}
