package act

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/reservation"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Action is the permission to make the destructive calls of one reconcile.
type Action struct{ actor *Actor }

// call takes the reconcile's turn, unless the API server has refused the call. A call that a policy
// refuses every time must not keep all later steps from acting.
func (a *Action) call(do func() error) error {
	if a.actor.taken != nil && a.actor.taken != a {
		return errSecondAction
	}
	err := do()
	if !isRefusal(err) {
		a.actor.taken = a
	}
	return err
}

func isRefusal(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsTooManyRequests(err)
}

// Reserve takes the turn without a call, for an action that has recorded its intent and continues in the next reconcile.
func (a *Action) Reserve() error { return a.call(func() error { return nil }) }

func (a *Action) stopPod(ctx context.Context, pod *corev1.Pod, isEviction bool, do func(dryRun []string) error) error {
	if ordinal, own := a.actor.state.Names.Ordinal(pod.Name); own && a.actor.state.HoldsNeededData(ordinal) {
		return fmt.Errorf("stop pod %s: %w", pod.Name, errDataNeeded)
	}
	if err := a.actor.CheckRestart(ctx, pod); err != nil {
		return err
	}
	// A call that a policy refuses every time must not keep renewing its reservation.
	if a.actor.clients.Reservations != nil && a.actor.memory.refusedPod == pod.UID {
		if err := do([]string{metav1.DryRunAll}); err != nil {
			return err
		}
	}
	if err := a.actor.reserveRestart(ctx, pod, isEviction); err != nil {
		return err
	}
	err := a.call(func() error { return do(nil) })
	if isRefusal(err) {
		a.actor.memory.refusedPod = pod.UID
	}
	return err
}

// DeletePod deletes a pod without asking its PodDisruptionBudgets.
func (a *Action) DeletePod(ctx context.Context, pod *corev1.Pod, options ...client.DeleteOption) error {
	return a.stopPod(ctx, pod, false, func(dryRun []string) error {
		return a.actor.delete(ctx, pod, append(slices.Clip(options), &client.DeleteOptions{DryRun: dryRun})...)
	})
}

// evictionTimeout outlasts a webhook that never answers. It also bounds the retries that client-go
// makes by itself while the API server has not yet processed a changed PDB.
const evictionTimeout = 35 * time.Second

// EvictPod evicts a pod, and returns the API server's error as it is.
func (a *Action) EvictPod(ctx context.Context, pod *corev1.Pod) error {
	return a.stopPod(ctx, pod, true, func(dryRun []string) error {
		ctx, cancel := context.WithTimeout(ctx, evictionTimeout)
		defer cancel()
		return a.actor.clients.Kubernetes.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{
			ObjectMeta:    metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name},
			DeleteOptions: &metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(pod.UID)), DryRun: dryRun},
		})
	})
}

// DeletePVCs deletes PVCs, and stops at the first error.
func (a *Action) DeletePVCs(ctx context.Context, pvcs ...*corev1.PersistentVolumeClaim) error {
	for _, pvc := range pvcs {
		if err := a.call(func() error { return a.actor.delete(ctx, pvc) }); err != nil {
			return err
		}
		a.actor.out.Log.Info("deleted a PVC", "pvc", pvc.Name)
	}
	return nil
}

// DeleteUnchangedPVC deletes a PVC unless it has changed since it was read. An unbound one may be bound by now.
func (a *Action) DeleteUnchangedPVC(ctx context.Context, pvc *corev1.PersistentVolumeClaim) error {
	return a.call(func() error {
		return a.actor.delete(ctx, pvc, client.Preconditions{UID: &pvc.UID, ResourceVersion: &pvc.ResourceVersion})
	})
}

// RemoveMember asks the members at these client URLs to remove a member.
func (a *Action) RemoveMember(ctx context.Context, urls []string, m guard.Member) error {
	if err := a.actor.CheckRemoval(ctx, m); err != nil {
		return err
	}
	if err := a.actor.reserve(ctx, m, "remove member "+m.Label(), reservation.Stop{Action: reservation.Remove}); err != nil {
		return err
	}
	return a.callEtcd(ctx, urls, func(conn Conn) error { return conn.Remove(ctx, m.ID) })
}

// SetPeerURLs replaces the peer URLs of a member.
func (a *Action) SetPeerURLs(ctx context.Context, m guard.Member, peerURLs []string) error {
	return a.callEtcd(ctx, a.actor.state.VoterURLs(), func(conn Conn) error { return conn.SetPeerURLs(ctx, m.ID, peerURLs) })
}

// TransferLeadership moves leadership to a healthy voter that is not leaving, and reports the result
// in the status. It returns false, and does nothing, if there is no such voter.
func (a *Action) TransferLeadership(ctx context.Context, leader guard.Member, leaving ...guard.Member) (attempted bool) {
	to, found := guard.Successor(a.actor.state.View.Members, append([]guard.Member{leader}, leaving...))
	if found {
		a.TransferLeadershipTo(ctx, leader, to)
	}
	return found
}

// TransferLeadershipTo moves leadership to a voter that the caller has chosen, and reports the result in the status.
func (a *Action) TransferLeadershipTo(ctx context.Context, leader, to guard.Member) {
	view, out := a.actor.state.View, a.actor.out
	if err := a.callEtcd(ctx, view.ClientURLs[leader.ID], func(conn Conn) error { return conn.MoveLeader(ctx, to.ID) }); err != nil {
		out.Log.Info("cannot move leadership", "why", err.Error())
		out.FailAndRetry(state.RequeueWaiting, v1alpha1.ErrMoveLeader, fmt.Sprintf("Cannot move leadership from %s to %s: %s.",
			leader.Label(), to.Label(), diagnose.CallFailure(err.Error())))
		return
	}
	out.Inform(v1alpha1.EventLeaderMoved, fmt.Sprintf("Leadership moved from %s to %s.", leader.Label(), to.Label()))
	out.AgainWithin(state.RequeueImmediate)
}

func (a *Action) callEtcd(ctx context.Context, urls []string, do func(Conn) error) error {
	return a.call(func() error {
		conn, err := remote.Connect(ctx, a.actor.clients.Remote, a.actor.clients.Dial, urls)
		if err != nil {
			return err
		}
		defer remote.Close(conn)
		return do(conn)
	})
}
