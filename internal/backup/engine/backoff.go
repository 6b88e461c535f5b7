package engine

import (
	"errors"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// firstPause is the wait after an attempt that failed; it doubles up to lastPause.
const (
	firstPause = time.Minute
	lastPause  = time.Hour
)

// Backoff is how many attempts in a row have failed, and when the last one did.
type Backoff struct {
	Failures int
	last     time.Time
}

// After returns the backoff after another attempt.
func (b Backoff) After(now time.Time, succeeded bool) Backoff {
	if succeeded {
		return Backoff{}
	}
	return Backoff{b.Failures + 1, now}
}

// Until returns when the next attempt may be made.
func (b Backoff) Until() time.Time {
	if b.Failures == 0 {
		return time.Time{}
	}
	return b.last.Add(min(firstPause<<min(b.Failures-1, 6), lastPause))
}

// requestBurst is how many requests in a row skip the pause after a failure. After those, one does every firstPause.
const requestBurst = 3

// requestedRetries limits the attempts that users request after a failure.
type requestedRetries struct {
	// tried is the request of the last failed attempt. It waits like a scheduled snapshot.
	tried string
	// refilledAt is when the whole burst is available again.
	refilledAt time.Time
}

// after returns the state after an attempt for a request has failed.
func (r requestedRetries) after(request string, now time.Time) requestedRetries {
	return requestedRetries{request, timeline.Later(r.refilledAt, now).Add(firstPause)}
}

// until returns when a request may be tried, if other snapshots wait until retryAt.
func (r requestedRetries) until(request string, retryAt time.Time) time.Time {
	if allowedAt := r.refilledAt.Add(-(requestBurst - 1) * firstPause); request != r.tried && allowedAt.Before(retryAt) {
		return timeline.Later(allowedAt, time.Time{})
	}
	return retryAt
}

// failedDeletions describes the last attempts to delete, if they have failed.
type failedDeletions struct {
	backoff Backoff
	problem Problem
}

// waitsFor reports whether the pause after a failure is still running, and asks for a cycle at its end.
func (o *Outcome) waitsFor(b Backoff) bool {
	wait := b.Until().Sub(o.env.Clock.Now())
	if wait > 0 {
		o.AgainWithin(wait)
	}
	return wait > 0
}

// afterDeletion returns what to remember of an attempt to delete, and asks for another if it has failed.
func (o *Outcome) afterDeletion(was failedDeletions, err error) failedDeletions {
	if err == nil {
		return failedDeletions{}
	}
	problem, ok := o.diagnoseStore("delete old snapshots from", err)
	switch {
	case !ok:
		problem = Problem{Reason: v1alpha1.ReasonStoreUnusable}.Because("Snapshots are taken, but old ones cannot be deleted", err,
			o.names.Retrying)
	case errors.Is(err, store.ErrDenied), errors.Is(err, store.ErrRefused):
		problem = problem.withStep("If the bucket is meant to refuse deletions, give it a lifecycle rule, " +
			"and set " + o.names.LifecycleDays + " to the rule's age")
	}
	failures := was.backoff.After(o.env.Clock.Now(), false)
	o.AgainWithin(failures.Until().Sub(o.env.Clock.Now()))
	return failedDeletions{failures, problem}
}
