package store

import (
	"syscall"
	"testing"
	"time"
)

// A failed call pauses a restore before it has begun, so the attempts must span more than a moment's outage.
func TestAttemptsSpanSeconds(t *testing.T) {
	const calls = 1000 // The pauses are random.
	retryer := Options{Attempts: defaultAttempts, Backoff: defaultBackoff}.retryer()
	var total time.Duration
	for range calls {
		for attempt := 1; attempt < retryer.MaxAttempts(); attempt++ {
			pause, err := retryer.RetryDelay(attempt, syscall.ECONNRESET)
			if err != nil {
				t.Fatal(err)
			}
			total += pause
		}
	}
	if mean := total / calls; mean < 3*time.Second || mean > 4*time.Second {
		t.Errorf("a call pauses for %v on average, want about 3.5s", mean)
	}
}
