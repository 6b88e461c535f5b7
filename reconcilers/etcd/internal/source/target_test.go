package source

import (
	"context"
	"errors"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Memory stores only one build, so ensureBuild must cancel the earlier build before replacing it.
func TestEnsureBuildCancelsTheBuildOfAnotherToken(t *testing.T) {
	s := &state.Observed{Names: render.Names{Etcd: &v1alpha1.Etcd{}}}
	r := &Source{Request: Request{Token: "first", restoreFrom: &v1alpha1.RestoreFrom{}}, State: s, Memory: &Memory{}, Live: fake.NewClientBuilder().Build()}
	lifetime, cancel := context.WithCancel(t.Context())
	defer cancel()
	earlier := &build{derivation: changes.Derivation{Token: "first"}, cancel: cancel}
	r.Memory.build.Store(earlier)

	if got, err := r.ensureBuild(t.Context(), &build{}); got != earlier || err != nil || lifetime.Err() != nil {
		t.Fatalf("got build %p, want %p; error %v, context error %v", got, earlier, err, lifetime.Err())
	}
	// The identity's Secret is missing, so ensureBuild fails before it starts another build.
	r.Token = "second"
	if _, err := r.ensureBuild(t.Context(), &build{}); !errors.Is(err, snapshot.ErrIdentity) {
		t.Fatalf("got error %v, want %v", err, snapshot.ErrIdentity)
	}
	if lifetime.Err() == nil {
		t.Error("the earlier build is still running")
	}
	if r.Memory.build.Load() != nil {
		t.Error("the earlier build is still stored")
	}
}

func TestFailedBuildInALargeStoreIsRetriedSoon(t *testing.T) {
	now := time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)
	r := &Source{State: &state.Observed{Clock: clocktesting.NewFakePassiveClock(now)}}
	b := &build{newEtcd: &newEtcd{}, state: buildState{err: snapshot.ErrScratchInUse}}
	b.newEtcd.Store.Snapshots = 10_000
	r.retryBuild(b)
	if got := b.retryAt.Sub(now); got != buildRetry {
		t.Errorf("the build is retried after %s, want %s", got, buildRetry)
	}
}
