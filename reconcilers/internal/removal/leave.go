package removal

import (
	"context"
	"errors"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// SilenceTimeout is how long a leaving node may fail its probes before the call is abandoned. The
// call itself shows nothing, because it may take 8 minutes.
const SilenceTimeout = 15 * time.Second

var errSilent = errors.New("it stopped responding while leaving")

// LeavingNode is the Talos API of a node that removes its own member.
type LeavingNode interface {
	Node
	ForfeitLeadership(context.Context) (string, error)
	Leave(context.Context) error
}

// StartLeave has a node give up leadership and leave etcd. The Departure takes over the node's client
// and closes it. An error is a Refusal, ErrNotListed, or the node's failure to list the members.
func (a *Actor) StartLeave(ctx context.Context, hold cycle.Hold, node LeavingNode, member guard.Member) (*Departure, error) {
	if member.Leader {
		if err := a.CheckInterlock(ctx); err != nil {
			return nil, err
		}
		if to, err := node.ForfeitLeadership(ctx); err != nil {
			a.Log.Info("failed to transfer leadership; an election will follow", "member", member.Label(), "why", err.Error())
		} else {
			a.Log.Info("transferred leadership", "from", member.Label(), "to", to)
		}
	}
	if err := a.CheckInterlock(ctx); err != nil {
		return nil, err
	}
	if err := hold.Check(ctx); err != nil {
		return nil, &Refusal{v1alpha1.ReasonLockHeld, err}
	}
	if err := checkListed(ctx, node, member.ID); err != nil {
		return nil, err
	}
	a.Log.Info("asking the member to leave etcd", "member", member.Label(), "id", etcd.FormatID(member.ID))
	ctx, cancel := context.WithCancel(context.Background())
	d := &Departure{cancel: cancel, clock: a.Clock, seenAt: a.Clock.Now()}
	go func() {
		defer cancel()
		d.end(node.Leave(ctx))
		_ = node.Close()
	}()
	return d, nil
}

// Departure is a node's call to leave etcd. It outlasts the reconcile, so that no worker waits for it.
type Departure struct {
	cancel context.CancelFunc
	clock  clock.PassiveClock

	mu              sync.Mutex
	ended           bool
	err             error
	endedAt, seenAt time.Time
}

func (d *Departure) end(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.ended {
		d.ended, d.err, d.endedAt = true, err, d.clock.Now()
	}
}

// RecordProbe records whether the node responds, and abandons the call after SilenceTimeout.
func (d *Departure) RecordProbe(responds bool) {
	d.mu.Lock()
	if responds {
		d.seenAt = d.clock.Now()
	}
	silent := d.clock.Since(d.seenAt) >= SilenceTimeout
	d.mu.Unlock()
	if silent {
		d.end(errSilent)
		d.cancel()
	}
}

// Result reports whether the call has ended, and if so, how long ago and with which error.
func (d *Departure) Result() (ended bool, ago time.Duration, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ended, d.clock.Since(d.endedAt), d.err
}
