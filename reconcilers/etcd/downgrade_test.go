package etcd

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// downgrades has the answer to the end of a downgrade, and the target of the last one that has started.
type downgrades struct {
	endErr  error
	started string
}

type downgradingConn struct {
	databaseConn
	calls *downgrades
}

func (c downgradingConn) Downgrade(_ context.Context, target string) error {
	c.calls.started = target
	return nil
}

func (c downgradingConn) EndDowngrade(context.Context) error { return c.calls.endErr }

func TestDowngradeWaitsForTheEndOfThePreviousOne(t *testing.T) {
	l, calls := settledLife(t, 3), &downgrades{endErr: errors.New("etcdserver: too many requests")}
	l.withDatabase()
	dial := l.r.Dial
	l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
		conn, err := dial(ctx, o)
		return downgradingConn{conn.(databaseConn), calls}, err
	}
	l.etcd().Status.Downgrade = "3.6.0"
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Version = "3.5.35" })
	if l.passFor(time.Minute); calls.started != "" || l.etcd().Status.Downgrade != "3.6.0" {
		l.fatal("a second downgrade has started")
	}
	l.wantError(v1alpha1.ErrVersion, "Cannot end the downgrade")
	calls.endErr = nil
	if l.passFor(time.Minute); calls.started != "3.5.0" {
		l.fatal("the second downgrade has not started")
	}
}
