package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// ReplaceLostMembers replaces members that cannot come back with the volume that they have. Their
// agents only report that. Removing and deleting is the controller's job.
func (r *Reconciler) ReplaceLostMembers(ctx context.Context) error {
	s := r.State
	if s.View == nil || s.IsMigrationSource() {
		return nil
	}
	for i := 0; i < min(s.Replicas(), s.SetReplicas()) && !r.Act.HasActed(); i++ {
		if err := r.replaceIfLost(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reconciler) replaceIfLost(ctx context.Context, ordinal int) error {
	s, pod := r.State, r.State.Pod(ordinal)
	m, listed := s.Member(ordinal)
	if pod == nil && listed && m.Learner && s.PodCreationFailure != "" && sinceLastTransition(s) >= r.LearnerGrace {
		return r.removeLost(ctx, m, "its pod cannot be created, and it blocks other members from joining")
	}
	if pod == nil || !pod.DeletionTimestamp.IsZero() || listed && m.Started && m.Healthy {
		return nil
	}
	switch result := diagnose.AgentResult(pod); {
	case result.Cause == agent.CausePermanentlyRemoved:
		return r.replaceVolume(ctx, ordinal, "its volume belongs to a removed member")
	case result.Cause == agent.CauseDiskLost && !listed:
		return r.replaceVolume(ctx, ordinal, "its data was lost")
	case result.Cause == agent.CauseDiskLost:
		if isLostMember(result, m) {
			return r.removeLost(ctx, m, "its data was lost")
		}
	case result.Cause == agent.CauseOtherCluster, result.Cause == agent.CauseCopiedVolume, result.Cause == agent.CauseCheckFailed:
		r.Out.FailWith(v1alpha1.ErrReplaceMember, diagnose.RefusedVolume(s, ordinal))
	case !listed && s.HasDeletedVolume(ordinal):
		if !s.AwaitsDataChoice() {
			return r.replaceVolume(ctx, ordinal, "its PersistentVolume was deleted")
		}
	case diagnose.IsPrepared(pod) && !listed:
		return r.restartRemoved(ctx, ordinal)
	case listed && m.Learner && s.Clock.Since(pod.CreationTimestamp.Time) >= r.LearnerGrace && !hasEverRun(pod):
		return r.removeLost(ctx, m, "its pod cannot run, and it blocks other members from joining")
	}
	return nil
}

// isLostMember reports whether a lost disk is that of a listed member. After the lost member is
// removed, its agent may join as a new one before the pod's status shows that. A result without a
// member ID comes from an initial member, which is never a learner. A result without fields identifies no member.
func isLostMember(result agent.Result, m guard.Member) bool {
	return uint64(result.LostMemberID) == m.ID || result.Disk != "" && result.LostMemberID == 0 && !m.Learner
}

func hasEverRun(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.InitContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Running != nil || c.State.Terminated != nil || c.LastTerminationState.Terminated != nil
	})
}

// sinceLastTransition returns how long the Ready and Reconciling conditions have both been unchanged.
func sinceLastTransition(s *state.Observed) time.Duration {
	var last time.Time
	for _, kind := range []string{v1alpha1.ConditionReady, v1alpha1.ConditionReconciling} {
		if c := s.Condition(kind); c != nil && c.LastTransitionTime.After(last) {
			last = c.LastTransitionTime.Time
		}
	}
	return s.Clock.Since(last)
}

func (r *Reconciler) removeLost(ctx context.Context, m guard.Member, why string) error {
	r.Out.Log.Info("replacing a member", "member", m.Label(), "id", etcdclient.FormatID(m.ID), "why", why)
	return r.RemoveNext(ctx, []guard.Member{m})
}

// restartRemoved deletes the pod of a member that is not listed although its agent had finished
// before the list was read. The agent in the next pod reports the removal.
func (r *Reconciler) restartRemoved(ctx context.Context, ordinal int) error {
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return err
	}
	pod, text := r.State.Pod(ordinal), "Restarting pod %s, because its member was removed outside of this Etcd."
	if r.State.HasTerminatingPVC(ordinal) {
		text = "Replacing the volume of member %s: its PVC was deleted."
	}
	r.Out.Inform(v1alpha1.EventMemberReplaced, fmt.Sprintf(text, pod.Name))
	r.Out.AgainWithin(state.RequeueImmediate)
	return action.DeletePod(ctx, pod)
}

// replaceVolume deletes the PVC and the pod of an ordinal. The next pod joins as a new member.
func (r *Reconciler) replaceVolume(ctx context.Context, ordinal int, why string) error {
	action, err := r.Act.Begin(ctx)
	if action == nil || r.State.HoldsNeededData(ordinal) {
		return err
	}
	r.Out.AgainWithin(state.RequeueImmediate)
	// The cache may not show yet that the agent has joined again on this volume.
	pod := r.State.Pod(ordinal)
	live, err := cycle.Get[corev1.Pod](ctx, r.Live, client.ObjectKeyFromObject(pod))
	if live == nil || live.UID != pod.UID || !live.DeletionTimestamp.IsZero() || diagnose.AgentResult(live) != diagnose.AgentResult(pod) {
		return err
	}
	pvcs := slices.DeleteFunc(r.State.AllPVCs(ordinal), func(pvc *corev1.PersistentVolumeClaim) bool { return !pvc.DeletionTimestamp.IsZero() })
	if err := action.DeletePVCs(ctx, pvcs...); err != nil {
		return err
	}
	r.Out.Inform(v1alpha1.EventMemberReplaced, fmt.Sprintf("Replacing the volume of member %s: %s.", pod.Name, why))
	return action.DeletePod(ctx, pod)
}

// HoldHibernation holds the changes while stopping all pods would destroy data that is still needed, or
// could cost a shared cluster its quorum. Admission cannot know of members that joined a moment ago.
func (r *Reconciler) HoldHibernation(ctx context.Context) error {
	s := r.State
	if s.Replicas() > 0 || s.SetReplicas() == 0 {
		return nil
	}
	if isShared(s) && !haveOthersNeverStarted(s) && !diagnose.IsDecommissioned(s) {
		r.Out.HoldChanges(v1alpha1.ReasonBlocked, conditions.Plain(fmt.Sprintf(
			"Hibernation is blocked. The cluster also has members of others, which could lose their quorum. "+
				"Set spec.replicas back to %d, and finish or cancel the migration first.", s.Recorded().Size())))
		return nil
	}
	if s.HasFormed() && s.VolumesErr != nil {
		r.Out.HoldChanges(v1alpha1.ReasonBlocked, conditions.Plain(
			"Hibernation is blocked until Quorate can check that no PersistentVolume was deleted: "+
				conditions.Sentence(s.VolumesErr)))
		return nil //nolint:nilerr // The status has the error, and the steps that a hold exempts must still run.
	}
	err := r.Observe.RefreshPods(ctx)
	if err == nil && slices.ContainsFunc(s.VotersLosingVolumes(), s.HoldsNeededData) {
		p := diagnose.DeletedVolumes(s, false)
		p.Cause = "Hibernation is blocked. " + p.Cause
		r.Out.HoldChanges(v1alpha1.ReasonBlocked, p)
	}
	return err
}

// ReplaceDeletedVolumes removes one member whose PVC or PersistentVolume was deleted. ReplaceLostMembers then deletes its
// PVC and its pod, and the next pod joins with a new PVC.
func (r *Reconciler) ReplaceDeletedVolumes(ctx context.Context) error {
	candidates := replaceableNow(r.State)
	if len(candidates) == 0 || r.Act.HasActed() {
		return nil
	}
	r.Out.AgainWithin(state.RequeueWaiting)
	return r.RemoveNext(ctx, candidates)
}

// replaceableNow returns the voters that are losing their volumes, and of which one may be removed now.
func replaceableNow(s *state.Observed) []guard.Member {
	ordinals := s.VotersLosingVolumes()
	if len(ordinals) == 0 || s.View == nil {
		return nil
	}
	// etcd lets no member join during a downgrade, and Quorate none until a healthy voter has the data that was chosen in a dispute.
	hasGoodCopy := slices.ContainsFunc(s.View.Members, func(m guard.Member) bool { return m.Healthy && !m.Learner && s.MayBeCopied(m) })
	if s.Etcd.Status.Downgrade != "" || !hasGoodCopy || s.IsMigrationSource() || guard.CountOf(s.View.Members).Voters == 1 {
		return nil
	}
	var candidates, stranded []guard.Member
	isAnyJoining := s.IsScalingOut()
	for i := range s.Replicas() {
		m, _ := s.Member(i)
		pvc, _ := s.BoundPVC(i)
		switch {
		case s.IsCorrupt(m) && pvc != nil: // A repair replaces it, and keeps its data.
			return nil
		case slices.Contains(ordinals, i) && s.HasDeletedVolume(i) && !m.Healthy && !conditions.IsPodAvailable(s.Pod(i)):
			stranded = append(stranded, m)
		case slices.Contains(ordinals, i):
			candidates = append(candidates, m)
		case !s.IsVoter(i):
			isAnyJoining = true
		case !m.Healthy || diagnose.LacksNode(s, i):
			return nil
		}
	}
	// etcd lets no member join while a voter is unreachable, so a voter that cannot start again does not wait for a join.
	if len(stranded) > 0 || isAnyJoining {
		return stranded
	}
	return candidates
}
