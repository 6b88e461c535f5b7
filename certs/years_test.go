package certs

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/utils/clock"
)

// Several replicas walk through years of rotations, restarts, outages, requests
// for rotation and deletions of the Secret. At every moment every leaf in use
// verifies against every bundle that an API server may have.
func TestYears(t *testing.T) {
	for seed := range uint64(2) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { walk(t, seed, 2*365) })
		})
	}
}

func walk(t *testing.T, seed uint64, days int) {
	f := &fleet{world: newWorld(seed, yearsPolicy().CallTimeout), t: t, replicas: make([]*replica, 3), proved: map[pair]time.Time{}}
	f.onChange = f.check
	for i := range f.replicas {
		f.start(i)
	}
	for range days {
		<-time.After(24 * time.Hour)
		f.disturb()
		f.check()
	}
	f.calm(10 * 24 * time.Hour)
	for i, r := range f.replicas {
		if err := f.accepted(r.keeper); err != nil {
			t.Errorf("replica %d in calm weather: %v", i, err)
		}
		r.stop()
		<-r.ended
	}
	t.Logf("%d days, %d checks, %d writes, %d bundles", days, f.checks, f.steps, len(f.bundles))
	if want := days / 120; len(f.bundles) < want {
		t.Errorf("the bundle changed %d times in %d days, want at least %d", len(f.bundles), days, want)
	}
}

// Three of four attempts fail in TestYears, even in calm weather. A replica keeps its leaf valid only if it tries often enough.
func TestRenewalGetsManyAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(0, 0)
		w.away = true
		attempts, way, policy := 0, &link{world: w}, yearsPolicy()
		k, err := New(Options{
			Secrets: secrets{way}, Configurations: configurations{way}, Names: Names{DNS: []string{"gate.example.com"}},
			Policy: policy, Clock: clock.RealClock{}, Log: funcr.New(func(_, _ string) { attempts++ }, funcr.Options{}),
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), policy.LeafLifetime/3)
		defer cancel()
		if err := k.Run(ctx); err != nil || attempts < 80 {
			t.Errorf("got %d attempts in the last third of a leaf's lifetime and the error %v, want at least 80", attempts, err)
		}
	})
}
