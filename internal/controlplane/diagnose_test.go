package controlplane

import (
	"context"
	"fmt"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/internal/base/conditions"
	netdial "github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/etcd"
)

func TestDiagnoseView(t *testing.T) {
	const (
		unreachable = "etcd is unreachable on the control plane nodes. " +
			"Check that the nodes are running, that their ingress firewall opens port 2379 to the manager, and that the secrets bundle belongs to this cluster."
		noQuorum = "etcd did not return its member list, most likely because it has lost quorum. " +
			"Check that most of the control plane nodes are running and can reach each other."
	)
	transport := status.Error(codes.Unavailable, "connection reset")
	forbidden := fmt.Errorf("%w: %w", etcd.ErrUnreached, netdial.ErrForbidden)
	for name, tt := range map[string]struct {
		err  error
		want string
	}{
		"no connection":     {fmt.Errorf("list: %w: %w", etcd.ErrUnreached, transport), unreachable},
		"timeout":           {fmt.Errorf("list: %w", context.DeadlineExceeded), noQuorum},
		"gRPC status":       {fmt.Errorf("list: %w", transport), noQuorum},
		"forbidden address": {forbidden, "Cannot list the etcd members: " + forbidden.Error() + "."},
		"no control plane":  {ErrNoControlPlane, "Cannot list the etcd members: the cluster has no approved control plane TalosMachine."},
	} {
		if got := conditions.Describe(DiagnoseView(tt.err)); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
