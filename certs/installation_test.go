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

func wantAwaiting(t *testing.T, k *Keeper) {
	t.Helper()
	if err := k.Sync(t.Context()); !errors.Is(err, ErrAwaiting) {
		t.Fatalf("the error is %v, want the keeper to look again soon", err)
	}
}

// startWithoutConfiguration returns the keepers of two replicas that have started before the installation has ended.
func startWithoutConfiguration(t *testing.T, w *world, clock *clocktesting.FakeClock) (manager, webhook *Keeper) {
	t.Helper()
	w.config = nil
	manager, webhook = keeperIn(t, w, clock), keeperIn(t, w, clock, func(o *Options) { o.ReadOnly = true })
	for _, k := range []*Keeper{manager, webhook} {
		if wantAwaiting(t, k); isTrusted(k) {
			t.Fatal("a replica is ready before the configuration exists")
		}
	}
	return manager, webhook
}

func TestInstallationIsReadyOnceItsConfigurationHasTheCA(t *testing.T) {
	for name, hasSecret := range map[string]bool{"first installation": false, "reinstallation": true} {
		t.Run(name, func(t *testing.T) {
			clock, w := clocktesting.NewFakeClock(start), newWorld(1, 0)
			configuration := w.config.DeepCopy()
			if hasSecret {
				sync1(t, keeperIn(t, w, clock))
				clock.Step(2 * testPolicy().Grace)
			}
			manager, webhook := startWithoutConfiguration(t, w, clock)
			w.setConfig(configuration)
			if wantAwaiting(t, webhook); isTrusted(webhook) {
				t.Error("the webhook is ready before the configuration has the CA")
			}
			sync1(t, manager)
			if sync1(t, webhook); !isTrusted(manager) || !isTrusted(webhook) {
				t.Error("a replica is not ready")
			}
		})
	}
}

// A tool may create the configuration only after the Deployments are ready. The manager must then still add the CA at once.
func TestInstallationStopsWaitingForItsConfiguration(t *testing.T) {
	clock, w := clocktesting.NewFakeClock(start), newWorld(1, 0)
	manager, webhook := startWithoutConfiguration(t, w, clock)
	clock.Step(installationTime)
	wantAwaiting(t, manager)
	if sync1(t, webhook); !isTrusted(manager) || !isTrusted(webhook) {
		t.Error("a replica is not ready")
	}
}
