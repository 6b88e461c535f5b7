// Package progress measures long transfers, such as those of a snapshot. The measurements travel in
// the context, so that any caller can show them or tie its deadline to them.
package progress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/format"
)

// Report describes a step that is under way.
type Report struct {
	// Step completes "Quorate is …", such as "uploading the snapshot".
	Step string `json:"step"`
	// Done and Total are in bytes. Total is 0 if it is unknown.
	Done  int64 `json:"done"`
	Total int64 `json:"total"`
	// Elapsed is the time since the step began.
	Elapsed time.Duration `json:"elapsed"`
}

// String returns a phrase such as "uploading the snapshot: 1.0 GiB of 4.0 GiB, about 30s left".
func (r Report) String() string {
	done := format.Bytes(r.Done)
	if r.Done <= 0 || r.Done > r.Total {
		return r.Step + ": " + done
	}
	if r.Elapsed < time.Second { // The first bytes say nothing about the rate.
		return fmt.Sprintf("%s: %s of %s", r.Step, done, format.Bytes(r.Total))
	}
	left := time.Duration(float64(r.Elapsed) * float64(r.Total-r.Done) / float64(r.Done))
	return fmt.Sprintf("%s: %s of %s, about %s left", r.Step, done, format.Bytes(r.Total), max(time.Second, left.Round(time.Second)))
}

// figures matches what Report.String adds to the step.
var figures = regexp.MustCompile(`: [\d.]+ (\wi)?B( of [\d.]+ (\wi)?B)?(, about \w+ left)?`)

// IsSameStep reports whether two messages differ at most in the figures of a Report that they quote.
func IsSameStep(a, b string) bool {
	return figures.ReplaceAllString(a, "") == figures.ReplaceAllString(b, "")
}

// observer is called when more bytes are done.
type observer func(r Report, more int64)

type observersKey struct{}

func observersOf(ctx context.Context) []observer {
	all, _ := ctx.Value(observersKey{}).([]observer)
	return all
}

func with(ctx context.Context, o observer) context.Context {
	return context.WithValue(ctx, observersKey{}, append(slices.Clip(observersOf(ctx)), o))
}

// Interval is how often progress is written to a status or a log.
const Interval = 5 * time.Second

// WithReports calls report for the meters under the returned context, at most once per interval and not
// within the first. It is called by the goroutine that does the work, which waits for it.
func WithReports(ctx context.Context, interval time.Duration, report func(Report)) context.Context {
	var mutex sync.Mutex
	last := time.Now()
	return with(ctx, func(r Report, _ int64) {
		mutex.Lock()
		defer mutex.Unlock()
		if time.Since(last) >= interval {
			report(r)
			last = time.Now()
		}
	})
}

// MinRate is the slowest transfer that counts as progress, in bytes per second. Without a minimum, a
// server could occupy a worker forever by sending a byte now and then.
const MinRate = 64 << 10

// maxDuration ends a stream that never does. It is enough for 16 GiB at MinRate.
const maxDuration = 73 * time.Hour

// ErrStalled is the cause of a context that WithTimeout has canceled.
var ErrStalled = errors.New("too little progress")

// WithTimeout is like context.WithTimeout, except that every MinRate bytes that are measured under the
// returned context postpone its end by a second, to at most patience from now.
func WithTimeout(ctx context.Context, patience time.Duration) (context.Context, context.CancelFunc) {
	ctx, release := context.WithTimeout(ctx, maxDuration)
	ctx, cancel := context.WithCancelCause(ctx)
	var mutex sync.Mutex
	end := time.Now().Add(patience)
	timer := time.AfterFunc(patience, func() { cancel(fmt.Errorf("%w for %s", ErrStalled, patience)) })
	return with(ctx, func(_ Report, more int64) {
		mutex.Lock()
		defer mutex.Unlock()
		left := min(patience, time.Until(end)+time.Duration(more)*(time.Second/MinRate))
		end = time.Now().Add(left)
		timer.Reset(left)
	}), func() { timer.Stop(); cancel(nil); release() }
}

// Explain replaces the error of work that failed because its context stalled.
func Explain(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, ErrStalled) {
		return cause
	}
	return err
}

// Meter measures one step. It is not safe for concurrent use.
type Meter struct {
	observers []observer
	report    Report
	began     time.Time
}

// Start begins a step of total bytes, or of an unknown size if total is 0.
func Start(ctx context.Context, step string, total int64) *Meter {
	return &Meter{observers: observersOf(ctx), report: Report{Step: step, Total: total}, began: time.Now()}
}

// Add counts more bytes as done.
func (m *Meter) Add(bytes int64) {
	m.report.Done, m.report.Elapsed = m.report.Done+bytes, time.Since(m.began)
	for _, observe := range m.observers {
		observe(m.report, bytes)
	}
}

// Credit postpones the timeouts by a second, for finished work whose time does not depend on its bytes.
func (m *Meter) Credit() {
	for _, observe := range m.observers {
		observe(m.report, MinRate)
	}
}

// Write counts the bytes of p, and never fails.
func (m *Meter) Write(p []byte) (int, error) {
	m.Add(int64(len(p)))
	return len(p), nil
}

// Reader measures the reading of r as a step.
func Reader(ctx context.Context, step string, total int64, r io.Reader) io.Reader {
	return io.TeeReader(r, Start(ctx, step, total))
}
