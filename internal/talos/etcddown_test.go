package talos

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc"
)

func TestEtcdDownIsNotUnreachable(t *testing.T) {
	const crash = `task "etcd" failed: exit code 1 (last log "{\"msg\":\"discovery failed\",\"error\":\"no such member\",\"stacktrace\":\"main.go:1\"}")`
	b := loadBundle(t)
	for _, c := range []struct {
		name, state, want string
		call              func(*Restorer, context.Context) error
	}{
		{"status of a crashing member", "Waiting", `the etcd service is Waiting: task "etcd" failed: exit code 1: discovery failed: no such member;`,
			func(r *Restorer, ctx context.Context) error { _, err := r.EtcdStatus(ctx); return err }},
		{"status before the service exists", "", "the etcd service is absent",
			func(r *Restorer, ctx context.Context) error { _, err := r.EtcdStatus(ctx); return err }},
		{"snapshot of a crashing member", "Waiting", "the etcd service is Waiting",
			func(r *Restorer, ctx context.Context) error { _, err := r.Snapshot(ctx); return err }},
		{"alarms without a quorum", "Running", "timed out after 3s",
			func(r *Restorer, ctx context.Context) error { _, err := r.Alarms(ctx); return err }},
		{"members, which another node could list", "Waiting", "timed out after 3s",
			func(r *Restorer, ctx context.Context) error { _, err := r.Members(ctx); return err }},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, b, func(s *server) {
				s.played.services = []*machine.ServiceInfo{{Id: etcdService, State: c.state, Events: &machine.ServiceEvents{Events: []*machine.ServiceEvent{{Msg: crash}}}}}
				if c.state == "" {
					s.played.services = nil
				}
				s.before = func(ctx context.Context) error {
					if method, _ := grpc.Method(ctx); strings.Contains(method, "/Etcd") {
						return silence(ctx)
					}
					return nil
				}
			})
			err := c.call(newRestorer(t, b, Options{Address: s.address, Timeouts: Timeouts{Read: 3 * time.Second}}), t.Context())
			if !errors.Is(err, ErrEtcdDown) || errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %v with %q", err, ErrEtcdDown, c.want)
			}
		})
	}
}
