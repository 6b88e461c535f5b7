package manager

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/lease"
)

// The lease is given back once every reconcile has ended, and by its holder alone. It stays
// where a term ends otherwise, since this process lives on and may still act.
func TestTheLeaseIsGivenBackAfterTheLastReconcile(t *testing.T) {
	lost := errors.New("leader election lost")
	for _, c := range []struct {
		name, holder string
		end          error
		want         string
	}{
		{"an orderly end", "manager-0", nil, ""},
		{"the lease could not be renewed", "manager-0", lost, "manager-0"},
		{"another replica holds it", "manager-1", nil, "manager-1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			client := fake.NewClientset(&coordinationv1.Lease{
				ObjectMeta: metav1.ObjectMeta{Namespace: DefaultNamespace, Name: lease.Election},
				Spec:       coordinationv1.LeaseSpec{HolderIdentity: &c.holder},
			})
			s, err := leaderLockOf(client, DefaultNamespace, "manager-0")
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			end := s.hold(ctx, logr.Discard(), func(context.Context) error {
				cancel()
				return c.end
			})
			if !errors.Is(end, c.end) {
				t.Errorf("the end is %v, want %v", end, c.end)
			}
			lease, err := client.CoordinationV1().Leases(DefaultNamespace).Get(t.Context(), lease.Election, metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if got := *lease.Spec.HolderIdentity; got != c.want {
				t.Errorf("%q holds the lease, want %q", got, c.want)
			}
		})
	}
}

// The library waits for the reconciles without an end, and gives nothing back by itself.
func TestATermWaitsForItsReconciles(t *testing.T) {
	o := (&controllers{}).termOptions(nil, nil)
	if o.LeaderElectionReleaseOnCancel || o.GracefulShutdownTimeout == nil || *o.GracefulShutdownTimeout >= 0 {
		t.Errorf("released on cancel: %v, time to end: %v; want false and no limit", o.LeaderElectionReleaseOnCancel, o.GracefulShutdownTimeout)
	}
}

// The lease's timeout once leaked into the controllers' configuration, and ended every watch after five seconds.
func TestWatchesHaveNoTimeout(t *testing.T) {
	config, watches, err := controllerConfig(&rest.Config{Host: "https://127.0.0.1:1", Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	before := *config
	lock, err := newLeaderLock(config, "quorate-system")
	if err != nil {
		t.Fatal(err)
	}
	lock.events.Shutdown()
	if watches.Timeout != 0 || config.Timeout != kube.WriteTimeout || config.UserAgent != before.UserAgent {
		t.Errorf("watches end after %s, other requests after %s, and the user agent is %q", watches.Timeout, config.Timeout, config.UserAgent)
	}
}
