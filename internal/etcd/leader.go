package etcd

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/etcd/login"
)

// HasLeader asks the member at the one endpoint of o whether it has a leader. That needs neither a quorum nor a login, because etcd
// checks a call's demand for a leader before its permission. The result is empty unless etcd gives its status to anybody.
func HasLeader(ctx context.Context, o Options) (bool, ProbeResult, error) {
	o.Login = nil
	c, err := New(ctx, o)
	if err != nil {
		return false, ProbeResult{}, err
	}
	defer func() { _ = c.Close() }() // Nothing is written through it.
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	maintenance := etcdserverpb.NewMaintenanceClient(c.etcd.ActiveConnection())
	status, err := maintenance.Status(ctx, &etcdserverpb.StatusRequest{})
	if login.IsDenied(err) {
		status, err = maintenance.Status(clientv3.WithRequireLeader(ctx), &etcdserverpb.StatusRequest{})
	}
	switch {
	case err == nil && status.Header != nil:
		return status.Leader != 0, resultOf(status, nil), nil
	case errors.Is(rpctypes.Error(err), rpctypes.ErrNoLeader):
		return false, ProbeResult{}, nil
	case login.IsDenied(err):
		return true, ProbeResult{}, nil
	}
	return false, ProbeResult{}, fmt.Errorf("ask etcd at %v for its leader: %w", o.Endpoints, c.reached(err))
}
