package controlplane

import (
	"context"
	"errors"

	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	netdial "github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/etcd"
)

// DiagnoseView explains a failure of [Access.View] in complete sentences, for a condition
// or an event. It replaces transport errors with their likely cause, so the caller should
// log err itself.
func DiagnoseView(err error) v1alpha1.Problem {
	_, isStatus := status.FromError(err)
	switch {
	case netdial.CauseOf(err).IsLocal():
		// The manager's own limits stopped the call, and the error says which one did.
	case errors.Is(err, etcd.ErrUnreached):
		return v1alpha1.Problem{
			Cause: "etcd is unreachable on the control plane nodes.",
			Steps: conditions.Do("Check that the nodes are running, that their ingress firewall opens port 2379 to the manager, " +
				"and that the secrets bundle belongs to this cluster"),
		}
	case errors.Is(err, context.DeadlineExceeded), isStatus:
		return v1alpha1.Problem{
			Cause: "etcd did not return its member list, most likely because it has lost quorum.",
			Steps: conditions.Do("Check that most of the control plane nodes are running and can reach each other"),
		}
	}
	return v1alpha1.Problem{Cause: "Cannot list the etcd members", Detail: conditions.OneLine(err)}
}
