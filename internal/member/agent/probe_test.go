package agent

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestProbeWaitsOnlyForTheFirstReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var readyAt time.Time
		handler := readyHandler(t.Context(), func(context.Context) error {
			if time.Now().Before(readyAt) {
				return errors.New("no leader")
			}
			return nil
		})
		for _, step := range []struct {
			name, path    string
			readyIn, took time.Duration
			code          int
		}{
			{"a plain probe", "/readyz", time.Second, 0, http.StatusServiceUnavailable},
			{"a slow start", WaitingProbePath, time.Hour, holdProbeFor, http.StatusServiceUnavailable},
			{"the first readiness", WaitingProbePath, time.Second, time.Second, http.StatusOK},
			{"a later failure", WaitingProbePath, time.Second, 0, http.StatusServiceUnavailable},
		} {
			began, response := time.Now(), httptest.NewRecorder()
			readyAt = began.Add(step.readyIn)
			handler(response, httptest.NewRequestWithContext(t.Context(), http.MethodGet, step.path, nil))
			if took := time.Since(began); response.Code != step.code || took != step.took {
				t.Errorf("%s: got %d after %s, want %d after %s", step.name, response.Code, took, step.code, step.took)
			}
		}
	})
}
