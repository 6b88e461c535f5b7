package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/room"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// stopTimeout is how long a pod may outlast its grace period before its node counts as unreachable.
	stopTimeout = time.Minute
	// maxReplaced is the most that status.lineage.replaced can hold.
	maxReplaced = 16
)

// permanentError is a failure that a retry does not fix, so a person has to look at it.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// markRefusal marks a refusal by the API server as permanent, such as that of a ResourceQuota.
func markRefusal(err error) error {
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || errors.Is(err, state.ErrForeign) {
		return permanentError{err}
	}
	return err
}

// ReplaceCluster takes the step in status.recovery: it stops the members, seeds a new cluster unless its
// data is staged, and waits for the members to start or join. One write of the status, which names the new cluster, is the commit point.
// Before it, every volume still has the old cluster. After it, no agent starts the old cluster again.
// No member runs at the time of that write, and until then no later step runs.
func (r *Reconciler) ReplaceCluster(ctx context.Context) error {
	if r.Out.Status.Recovery == nil {
		return nil
	}
	if !r.State.IsReplacingCluster() {
		return r.awaitRejoin(ctx)
	}
	blocked, err := r.Act.IsBlocked(ctx)
	if !blocked {
		err = r.stopAndSeed(ctx)
	}
	switch failed, permanent := errors.AsType[permanentError](err); {
	case permanent && r.operation != nil:
		err = r.pause(ctx, r.operation, "The operation was aborted: "+conditions.Sentence(failed))
	case permanent:
		r.Out.Fail(v1alpha1.ErrRestoreFrom, "Cannot restore the snapshot: "+conditions.OneLine(failed)+". Quorate will retry; correct spec.etcd.restoreFrom if it is wrong.")
		err = nil
	}
	return cmp.Or(err, state.ErrSkipToStatus)
}

// reportWait says what the recovery waits for, on the Etcd and on its operation.
func (r *Reconciler) reportWait(ctx context.Context, text string) error {
	r.Out.HoldChanges(v1alpha1.ReasonRestoreInProgress, text)
	if r.operation == nil {
		return nil
	}
	return r.Operations.Report(ctx, r.operation, v1alpha1.PhaseRunning, r.Out.Status.Recovery.Step, text)
}

func (r *Reconciler) stopAndSeed(ctx context.Context) error {
	if r.retentionErr != nil && r.State.SetReplicas() > 0 { // Stopping the members would destroy a volume.
		return markRefusal(r.retentionErr)
	}
	if stopped, err := r.stopMembers(ctx); err != nil || !stopped {
		return err
	}
	if recorded := r.Out.Status.Recovery; recorded.Staged != nil {
		result, why, err := r.stagedResult(ctx)
		switch {
		case err != nil:
			return err
		case result != nil:
			return r.commit(ctx, *result)
		case r.skipStaging(ctx, recorded.Staged.DeepCopy(), why):
			return nil
		}
		recorded.Staged = nil
	}
	if waits, err := r.awaitStagingPodsGone(ctx); waits || err != nil {
		return err
	}
	if pvc := r.State.AwaitedPVC(); pvc != "" {
		return r.reportWait(ctx, "The members have stopped. PVC "+pvc+" will be recreated with its data once the Terminating PVC is gone.")
	}
	if recorded := r.Out.Status.Recovery; recorded.Step == v1alpha1.RecoveryStopping {
		recorded.Step, recorded.Since = v1alpha1.RecoverySeeding, r.State.Now()
		if err := r.Out.WriteStatus(ctx); err != nil {
			return err
		}
	}
	if waits, err := r.awaitRestoreFromTarget(ctx); waits || err != nil {
		return err
	}
	result, err := r.runSeedPod(ctx)
	if result == nil {
		return err
	}
	return r.commit(ctx, *result)
}

// stopMembers scales the StatefulSet to 0, and reports whether no member runs and none can start.
func (r *Reconciler) stopMembers(ctx context.Context) (stopped bool, _ error) {
	s := r.State
	r.Out.ChangesHeld = r.operation != nil // A new Etcd may still get a corrected version.
	wanted := render.StatefulSet(desired.Params(s, r.Out), 0)
	if s.Set != nil {
		wanted.Spec.VolumeClaimTemplates = s.Set.Spec.VolumeClaimTemplates
	}
	if recorded := s.Etcd.Status.Recovery; s.SetReplicas() > 0 {
		// The operation has passed this check, unless it began in an earlier reconcile. Waiting now would keep the writes stopped.
		if obstacle := r.stopObstacle(ctx, recorded.Founder.Name, recorded.Abandoned, "", recorded.Staged != nil); obstacle != nil {
			return false, permanentError{errors.New("no member was stopped, because a new pod might not start: " + obstacle.Cause)}
		}
		if r.Apply.DryRun(ctx, wanted) == nil {
			r.stopPodsQuickly(ctx)
		}
	}
	if _, err := r.Apply.Apply(ctx, wanted); err != nil {
		return false, markRefusal(err)
	}
	if err := r.Observe.RefreshStatefulSet(ctx); err != nil {
		return false, err
	}
	if s.Set == nil || s.SetReplicas() > 0 || s.Set.Status.ObservedGeneration != s.Set.Generation {
		return false, r.reportWait(ctx, "Stopping the members.")
	}
	if err := r.Observe.RefreshPods(ctx); err != nil {
		return false, err
	}
	if err := r.forceDeleteAbandonedPods(ctx); err != nil {
		return false, err
	}
	var left []string
	for _, pod := range s.Pods {
		if _, own := s.Names.Ordinal(pod.Name); !own {
			continue
		}
		left = append(left, pod.Name)
		isAbandoned := slices.Contains(s.Etcd.Status.Recovery.Abandoned, pod.Name)
		if at := pod.DeletionTimestamp; at != nil && s.Clock.Since(at.Time) > stopTimeout && (len(pod.Finalizers) > 0 || !isAbandoned) {
			return false, permanentError{fmt.Errorf("pod %s is stuck terminating, and may still serve the old cluster. Bring node %s back, or power it off and exclude the member with --without (spec.without)", pod.Name, pod.Spec.NodeName)}
		}
	}
	if len(left) > 0 {
		return false, r.reportWait(ctx, "Waiting for these pods to terminate: "+strings.Join(left, ", ")+".")
	}
	return true, nil
}

// stopPodsQuickly deletes the members' pods with a short grace period, before the StatefulSet controller
// does so with the usual one. That period lets clients and the leadership move to other members, and none is left.
func (r *Reconciler) stopPodsQuickly(ctx context.Context) {
	s := r.State
	action, _ := r.Act.Begin(ctx) // Without it, the members only stop more slowly.
	for i := range s.SetReplicas() {
		if pod := s.Pod(i); action != nil && pod != nil && pod.DeletionTimestamp.IsZero() {
			if err := action.DeletePod(ctx, pod, client.GracePeriodSeconds(1)); err != nil {
				r.Out.Log.Info("cannot shorten the grace period", "pod", pod.Name, "why", err.Error())
			}
		}
	}
}

// abandoned returns the pods or the PVCs of the members that the operation gives up.
func abandoned[T any](s *state.Observed, get func(ordinal int) *T) (out []*T) {
	for _, name := range s.Etcd.Status.Recovery.Abandoned {
		if ordinal, own := s.Names.Ordinal(name); own && get(ordinal) != nil {
			out = append(out, get(ordinal))
		}
	}
	return out
}

// forceDeleteAbandonedPods does not wait for the kubelet, because the nodes of these pods are gone.
func (r *Reconciler) forceDeleteAbandonedPods(ctx context.Context) error {
	return act.ForEach(ctx, r.Act, abandoned(r.State, r.State.Pod), func(action *act.Action, pod *corev1.Pod) error {
		return action.DeletePod(ctx, pod, client.GracePeriodSeconds(0))
	})
}

// commit makes the seeded cluster the Etcd's own.
func (r *Reconciler) commit(ctx context.Context, seeded seed.Result) error {
	if pvcs := abandoned(r.State, r.State.PVC); len(pvcs) > 0 { // They would tie the new pods to nodes that are gone.
		action, err := r.Act.Begin(ctx)
		if action == nil {
			return err
		}
		if err := action.DeletePVCs(ctx, pvcs...); err != nil {
			return err
		}
	}
	room.RecordCommit(r.State, r.Out, seeded.ClusterID)
	status := r.Out.Status
	lineage := ptr.Deref(status.Lineage, v1alpha1.Lineage{})
	if status.ClusterID != "" {
		lineage.Replaced = append(lineage.Replaced[max(0, len(lineage.Replaced)+1-maxReplaced):], status.ClusterID)
	}
	if op := r.operation; op != nil {
		lineage.CompletedOperations = guard.WithCompleted(lineage.CompletedOperations, guard.Fingerprint(op.Name, op.Spec))
	}
	lineage.Revision = seeded.Revision
	status.Lineage = &lineage
	status.ClusterID, status.Members, status.RemovedMembers = etcdclient.FormatID(uint64(seeded.ClusterID)), nil, nil
	status.Repair = v1alpha1.RepairStatus{KeptVolumes: status.Repair.KeptVolumes, LastMismatch: status.Repair.LastMismatch}
	if wantsAuthentication(r.State) { // The new data has it enabled, so admission must keep spec.etcd.auth before any member answers.
		status.AuthenticationEnabled = true
	}
	if version := guard.ReleaseOf(string(status.Recovery.ClusterVersion)); version.Known() {
		// No member has an older release, so they may be more than one minor version ahead of the snapshot.
		_, requested := desired.RequestedImage(r.State)
		version.Minor = max(version.Minor, requested.Minor-1)
		status.ClusterVersion, status.Downgrade = v1alpha1.Release(version.String()), ""
	}
	status.Recovery.Step, status.Recovery.Since = v1alpha1.RecoveryRejoining, r.State.Now()
	text := fmt.Sprintf("Created cluster %s on %s at revision %d.", status.ClusterID, foundersOf(status.Recovery), seeded.Revision)
	r.Out.Inform(v1alpha1.ReasonRestored, text)
	if seeded.OpenUsers != "" {
		r.Out.Warn(v1alpha1.EventAuthentication, diagnose.OpenUsers(seeded.OpenUsers))
	}
	if err := r.Out.WriteStatus(ctx); err != nil {
		return err
	}
	r.Out.AgainWithin(state.RequeueImmediate)
	return r.reportWait(ctx, text)
}

// foundersOf names the members whose volumes get the new cluster's first data.
func foundersOf(recorded *v1alpha1.Recovery) string {
	if recorded.Staged != nil {
		return strings.Join(recorded.Staged.Members, ", ")
	}
	return recorded.Founder.Name
}

// awaitRejoin reports progress while the later steps start the members. Those without the new data join the others.
func (r *Reconciler) awaitRejoin(ctx context.Context) error {
	if err := r.deleteHelperPod(ctx, r.Live, r.State.Names.SeedPod()); err != nil {
		return err
	}
	s, status := r.State, r.Out.Status
	late := s.Clock.Since(status.Recovery.Since.Time) >= s.ProgressDeadline()
	var text string
	switch unhealthy := diagnose.UnhealthyMembers(s); {
	case s.Replicas() == 0:
		return r.Operations.Report(ctx, r.operation, v1alpha1.PhaseRunning, status.Recovery.Step, "The Etcd is hibernated. The members will join when it resumes.")
	case s.View == nil:
		founder, _ := s.Names.Ordinal(status.Recovery.Founder.Name)
		text = "Starting the new cluster on " + foundersOf(status.Recovery) + diagnose.ProblemSuffix(s, founder)
	case len(unhealthy) > 0:
		text = fmt.Sprintf("The new cluster accepts writes, and %d of %d members have joined", s.Replicas()-len(unhealthy), s.Replicas())
		if _, remedies := diagnose.Problems(s); late || len(remedies) > 0 {
			text += ": " + diagnose.DescribeUnhealthy(s)
		}
	case r.Remote.AwaitsAuth() && !late: // A restored cluster denies Quorate's users until a later step has created them.
		text = "All members have joined. Applying spec.etcd.auth to the new cluster"
	default:
		r.Out.AgainWithin(state.RequeueImmediate)
		if resolved := r.operation.Status.ResolvedTarget; resolved != nil {
			text = fmt.Sprintf("Restored the data of %s. ", resolved)
		}
		text += fmt.Sprintf("Cluster %s started at revision %d and has %s.", status.ClusterID, status.Lineage.Revision, diagnose.Count(s.Replicas(), "healthy voter"))
		if r.Remote.AwaitsAuth() || slices.ContainsFunc(status.LastErrors, func(e v1alpha1.LastError) bool { return e.Code == v1alpha1.ErrAuthentication }) {
			text += " spec.etcd.auth is not fully applied yet, so clients may be denied. Check the Etcd's Ready condition."
		}
		return r.Operations.Report(ctx, r.operation, v1alpha1.PhaseCompleted, "", text)
	}
	if !late {
		r.Out.Failures = slices.DeleteFunc(r.Out.Failures, func(f state.Failure) bool { return f.Code == v1alpha1.ErrListMembers })
		return r.reportWait(ctx, diagnose.WithPeriod(text))
	}
	err := r.reportWait(ctx, diagnose.WithPeriod(text)+" The progress deadline has passed. Fix these members, or delete the EtcdOperation so that you can scale or restore the Etcd again.")
	r.Out.Wait.Reason = v1alpha1.ReasonDeadlineExceeded
	return err
}
