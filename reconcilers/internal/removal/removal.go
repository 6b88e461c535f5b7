// Package removal makes every destructive call of the TalosMachine and TalosCluster controllers. It
// checks the restore interlock before each call, so that no step has to remember that. Its interfaces
// have no call that resets a node. The linter rejects these calls in the controllers themselves.
package removal

import (
	"context"
	"errors"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Actor makes the destructive calls of one reconcile.
type Actor struct {
	// Interlock is nil if this manager never restores a cluster.
	Interlock cycle.Gate
	Cluster   types.NamespacedName
	// Machine is the TalosMachine that is being removed, if any.
	Machine *v1alpha1.TalosMachine
	Clock   clock.PassiveClock
	Log     logr.Logger
}

// Refusal is the error of a call that the Actor did not make.
type Refusal struct {
	// Reason is a condition's reason. It is empty if the interlock could not be read.
	Reason string
	error
}

// Unwrap returns the cause.
func (r *Refusal) Unwrap() error { return r.error }

// IsRefusal reports whether err is a Refusal.
func IsRefusal(err error) bool { return errors.As(err, new(*Refusal)) }

// AwaitedRestore describes the restore that destructive calls wait for, or returns "" if there is none.
func (a *Actor) AwaitedRestore(ctx context.Context) (string, error) {
	if a.Interlock == nil {
		return "", nil
	}
	return a.Interlock.Wait(ctx, a.Cluster.Namespace, a.Cluster.Name)
}

// CheckInterlock returns a Refusal during a restore, and while a restore holds the machine. A step
// calls it only to avoid preparing a call that would be refused.
func (a *Actor) CheckInterlock(ctx context.Context) error {
	if a.Machine != nil {
		if text := gate.HeldText("TalosMachine", a.Machine); text != "" {
			return &Refusal{v1alpha1.ReasonHeldByRestore, errors.New(text)}
		}
	}
	switch why, err := a.AwaitedRestore(ctx); {
	case err != nil:
		return &Refusal{error: err}
	case why != "":
		return &Refusal{v1alpha1.ReasonRestoreInProgress, errors.New(why)}
	}
	return nil
}

// Drainer cordons a Node and evicts its pods.
type Drainer interface {
	Step(ctx context.Context, node string) (drain.Progress, error)
}

// DrainNode cordons a Node and requests the remaining evictions. It does not wait for them.
func (a *Actor) DrainNode(ctx context.Context, drainer Drainer, node string) (drain.Progress, error) {
	if err := a.CheckInterlock(ctx); err != nil {
		return drain.Progress{}, err
	}
	return drainer.Step(ctx, node)
}

// ReleaseMachine removes the finalizer, after which nothing records that the machine existed.
func (a *Actor) ReleaseMachine(ctx context.Context, frame *cycle.Frame[*v1alpha1.TalosMachine]) error {
	if err := a.CheckInterlock(ctx); err != nil {
		return err
	}
	return frame.RemoveFinalizer(ctx, v1alpha1.FinalizerMachine)
}

// Conn has the destructive calls of a connection to one etcd member.
type Conn interface {
	Compact(context.Context) (revision int64, err error)
	MoveLeader(ctx context.Context, to uint64) error
}

// CompactHistory discards etcd's history, and returns the revision before which it did.
func (a *Actor) CompactHistory(ctx context.Context, conn Conn) (int64, error) {
	if err := a.CheckInterlock(ctx); err != nil {
		return 0, err
	}
	return conn.Compact(ctx)
}

// TransferLeadership makes another member the leader.
func (a *Actor) TransferLeadership(ctx context.Context, leader Conn, to uint64) error {
	if err := a.CheckInterlock(ctx); err != nil {
		return err
	}
	return leader.MoveLeader(ctx, to)
}
