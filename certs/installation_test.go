package certs

import (
	"crypto/x509"
	"errors"
	"testing"

	clocktesting "k8s.io/utils/clock/testing"
)

// isTrusted is what a replica's readiness probe checks.
func isTrusted(k *Keeper) bool {
	roots, err := k.Roots()
	if err == nil {
		_, err = k.held().Verify(x509.VerifyOptions{Roots: roots, CurrentTime: k.Clock.Now()})
	}
	return err == nil
}

// startWithoutConfiguration returns the keepers of a manager and a webhook that have started before the installation has ended.
func startWithoutConfiguration(t *testing.T, w *world, clock *clocktesting.FakeClock) []*Keeper {
	t.Helper()
	w.config = nil
	keepers := []*Keeper{keeperIn(t, w, clock), keeperIn(t, w, clock, func(o *Options) { o.ReadOnly = true })}
	for i, k := range keepers {
		if err := k.Sync(t.Context()); !errors.Is(err, ErrAwaiting) || isTrusted(k) {
			t.Fatalf("keeper %d: the error is %v and ready is %t, want it to wait and look again soon", i, err, isTrusted(k))
		}
	}
	return keepers
}

func wantTrusted(t *testing.T, keepers []*Keeper) {
	t.Helper()
	for i, k := range keepers {
		if sync1(t, k); !isTrusted(k) {
			t.Errorf("keeper %d is not ready", i)
		}
	}
}

func TestNewInstallationIsReadyOnceItsConfigurationHasTheCA(t *testing.T) {
	clock, w := clocktesting.NewFakeClock(start), newWorld(1, 0)
	configuration := w.config
	keepers := startWithoutConfiguration(t, w, clock)
	w.setConfig(configuration)
	wantTrusted(t, keepers)
}

// A tool may create the configuration only after the Deployments are ready.
func TestNewInstallationStopsWaitingForItsConfiguration(t *testing.T) {
	clock, w := clocktesting.NewFakeClock(start), newWorld(1, 0)
	keepers := startWithoutConfiguration(t, w, clock)
	clock.Step(testPolicy().Grace)
	wantTrusted(t, keepers)
}
