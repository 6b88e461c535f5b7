package manager

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestOnlyACandidateHasTheLeaderGauge(t *testing.T) {
	for isGateOnly, want := range map[bool]int{false: 1, true: 0} {
		registry := prometheus.NewRegistry()
		if _, err := newControllers(Options{GateOnly: isGateOnly}, nil, registry, &restores{}); err != nil {
			t.Fatal(err)
		}
		// No other metric has a series before the first reconcile.
		if got, err := registry.Gather(); err != nil || len(got) != want {
			t.Errorf("--gate-only=%t: got %v, %v, want %d metrics", isGateOnly, got, err, want)
		}
	}
}
