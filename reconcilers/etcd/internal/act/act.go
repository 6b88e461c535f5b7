// Package act makes every destructive call of the Etcd controller: it removes members, moves the
// leader, deletes and evicts pods, and deletes PVCs and the StatefulSet. It enforces eight rules, so
// that no feature has to remember them:
//
//   - Nothing is destroyed during a restore of the Kubernetes cluster.
//   - A reconcile takes at most one action, because what it observed is out of date afterwards. An
//     action may be several calls, such as deleting a PVC and its pod.
//   - No pod is stopped whose deleted PVC or PersistentVolume holds data that is still needed.
//   - No healthy pod is stopped, and no healthy member replaced, unless its successor can start.
//   - While the members have different data, none that may have the only good copy is restarted or removed.
//   - No voter is restarted that a shared cluster needs, even if only because the other side may evict a pod.
//   - A healthy voter is stopped or removed only with a reservation, so that this cannot add up with users' deletions and evictions.
//   - The StatefulSet is not recreated if an admission policy would turn the change of its pods' owner into a restart.
//
// The linter rejects such calls in the controller's other packages.
package act

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/reservation"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

var (
	errSecondAction = errors.New("this reconcile has already taken a destructive action")
	errDataNeeded   = errors.New("its PVC or its PersistentVolume was deleted, and holds data that is still needed")
)

// Conn has the destructive calls of a connection to etcd.
type Conn interface {
	Remove(ctx context.Context, id uint64) error
	MoveLeader(ctx context.Context, to uint64) error
	SetPeerURLs(ctx context.Context, id uint64, urls []string) error
	Close() error
}

// Clients are what an Actor needs.
type Clients struct {
	Kubernetes client.Client
	Dial       func(context.Context, etcdclient.Options) (Conn, error)
	Remote     *remote.Client
	Successors *successor.Checker
	// Interlock is nil if this manager never restores Kubernetes.
	Interlock cycle.Gate
	// Reservations is nil if the webhook refuses no deletions.
	Reservations *reservation.Book
}

// Actor allows the destructive action of one reconcile.
type Actor struct {
	state   *state.Observed
	out     *state.Outcome
	memory  *Memory
	clients Clients
	taken   *Action
	// checked has the cause that each check has found in this reconcile. It is empty for a check that passed.
	checked map[string]string
	// mayStopAll is set once the successors of all pods have been checked together.
	mayStopAll bool
}

// New returns the Actor of a reconcile.
func New(s *state.Observed, out *state.Outcome, memory *Memory, clients Clients) *Actor {
	return &Actor{state: s, out: out, memory: memory, clients: clients, checked: map[string]string{}}
}

// HasActed reports whether this reconcile has taken its action.
func (a *Actor) HasActed() bool { return a.taken != nil }

// IsBlocked reports whether irreversible work must wait because Kubernetes is being restored, or
// because a restore brought this Etcd back and nobody has released it. It reports the wait in the
// status. Begin calls it. Features call it for irreversible work that is no Action, such as a downgrade.
func (a *Actor) IsBlocked(ctx context.Context) (bool, error) {
	reason, why := v1alpha1.ReasonHeldByRestore, gate.HeldText("Etcd", a.state.Etcd)
	if why == "" && a.clients.Interlock != nil {
		var err error
		if why, err = a.clients.Interlock.Wait(ctx, a.state.Etcd.Namespace, ""); err != nil {
			return true, err
		}
		reason = v1alpha1.ReasonRestoreInProgress
	}
	if why != "" {
		a.wait(reason, conditions.Plain(why))
	}
	return why != "", nil
}

func (a *Actor) wait(reason string, p v1alpha1.Problem) {
	a.out.SetWait(reason, p)
	a.out.AgainWithin(state.RequeueBlocked)
}

// Begin returns an Action, or nil if the caller has to try again in a later reconcile. An Action that
// makes no call leaves the reconcile's turn to the next step.
func (a *Actor) Begin(ctx context.Context) (*Action, error) {
	if a.HasActed() {
		a.out.AgainWithin(state.RequeueWaiting)
		return nil, nil
	}
	if blocked, err := a.IsBlocked(ctx); blocked {
		return nil, err
	}
	return &Action{a}, nil
}

// ForEach takes one action for all items, unless there is none or Begin refuses. It stops at the first error.
func ForEach[T any](ctx context.Context, a *Actor, items []T, do func(*Action, T) error) error {
	if len(items) == 0 {
		return nil
	}
	action, err := a.Begin(ctx)
	for i := 0; i < len(items) && action != nil && err == nil; i++ {
		err = do(action, items[i])
	}
	return err
}

// DeleteHelperPod deletes the seed pod, a staging pod or the pod that checks the store. That needs no Action:
// they are not members, and the seed pod has to be gone before members can start, even while Kubernetes is being restored.
func (a *Actor) DeleteHelperPod(ctx context.Context, pod *corev1.Pod) error {
	if !a.state.Names.IsHelperPod(pod.Name) {
		return fmt.Errorf("delete pod %s: it is not a pod of a restore", pod.Name)
	}
	return a.delete(ctx, pod)
}

// DeleteNetworkPolicy needs no Action, because it stops no member and loses no data.
func (a *Actor) DeleteNetworkPolicy(ctx context.Context, policy *networkingv1.NetworkPolicy) error {
	return a.delete(ctx, policy)
}

// DeletePDB needs no Action, because it stops no member itself.
func (a *Actor) DeletePDB(ctx context.Context, pdb *policyv1.PodDisruptionBudget) error {
	return a.delete(ctx, pdb)
}

// delete deletes exactly the observed object, and not one that has taken its name since.
func (a *Actor) delete(ctx context.Context, o client.Object, options ...client.DeleteOption) error {
	options = append([]client.DeleteOption{client.Preconditions{UID: new(o.GetUID())}}, options...)
	if err := a.clients.Kubernetes.Delete(ctx, o, options...); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("delete %s: %w", o.GetName(), err)
	}
	return nil
}
