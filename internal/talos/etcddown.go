package talos

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/base/pause"
)

// Talos passes some calls on to etcd, and waits for etcd as long as the caller waits. Such a call cannot tell
// a node that is off from an etcd that is down, so the node is asked for its etcd service meanwhile.

// etcdScope says which etcd member serves a call.
type etcdScope int

const (
	ownMember etcdScope = iota
	anyMember
)

// etcdPoll is the time before the first question about the service, and between two questions.
const etcdPoll = time.Second

// errEtcdStopped ends a call that needs a member which does not run.
var errEtcdStopped = errors.New("the etcd service is not running")

// serviceReport is a node's answer about its etcd service.
type serviceReport struct {
	Service
	at time.Time
}

// askEtcd is ask for a call that the node passes on to etcd.
func askEtcd[T any](ctx context.Context, c *client, scope etcdScope, limit time.Duration, doing string, do func(context.Context) (T, error)) (T, error) {
	one := c.begin(ctx, limit, doing)
	defer one.watchEtcd(scope)()
	return finish(one, do)
}

// watchEtcd follows the etcd service until the call ends or stop is called.
func (c *call) watchEtcd(scope etcdScope) (stop func()) {
	ctx, stop := context.WithCancel(c.ctx)
	go func() {
		for pause.For(ctx, etcdPoll) == nil {
			service, err := c.client.service(ctx, etcdService)
			if errors.Is(err, ErrNotFound) { // Talos registers the service late in its boot.
				c.report.Store(&serviceReport{Service{State: "absent"}, time.Now()})
			}
			if err != nil {
				continue
			}
			c.report.Store(&serviceReport{service, time.Now()})
			if scope == ownMember && service.State != "Running" {
				c.cancel(errEtcdStopped)
			}
		}
	}()
	return stop
}

// etcdFailure returns what is wrong with etcd if the node has answered while the call went unanswered, or nil.
func (c *call) etcdFailure(s seen, limit time.Duration) error {
	report := c.report.Load()
	switch {
	case report == nil:
		return nil
	case errors.Is(context.Cause(c.ctx), errEtcdStopped):
		return fmt.Errorf("the etcd service is %s: %s", report.State, report.Event)
	case s.expired && !s.said() && time.Since(report.at) < 3*etcdPoll:
		return fmt.Errorf("%w, and the etcd service is %s", s.cause(limit), report.State)
	}
	return nil
}
