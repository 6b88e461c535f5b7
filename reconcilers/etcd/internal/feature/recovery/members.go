package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// stopTimeout is how long a pod may outlast its grace period before its node counts as unreachable.
const stopTimeout = time.Minute

func isStuckTerminating(s *state.Observed, pod *corev1.Pod) bool {
	return pod.DeletionTimestamp != nil && s.Clock.Since(pod.DeletionTimestamp.Time) > stopTimeout
}

// members stops the old cluster's members, and waits for those of the new one.
type members struct{ *job }

func (r members) keepVolumes(ctx context.Context) replacing.Result {
	r.keepAbandonedVolumes(ctx)
	if err := r.KeepVolumes(ctx); err != nil || r.State.SetReplicas() == 0 {
		return resultOfCall(err)
	}
	return resultOfWrite(r.RetentionError()) // Stopping the members would destroy that volume.
}

// stop scales the StatefulSet to 0. It is done once no member runs and none can start.
func (r members) stop(ctx context.Context) replacing.Result {
	s := r.State
	r.Out.ChangesHeld = r.kind != replacing.RestoreFrom // A new Etcd may still get a corrected version.
	wanted := render.StatefulSet(desired.Params(s, r.Out), 0)
	if s.Set != nil {
		wanted.Spec.VolumeClaimTemplates = s.Set.Spec.VolumeClaimTemplates
	}
	if s.SetReplicas() > 0 && r.Apply.DryRun(ctx, wanted) == nil {
		r.stopPodsQuickly(ctx)
	}
	if _, err := r.Apply.Apply(ctx, wanted); err != nil {
		return resultOfWrite(err)
	}
	if err := r.Observe.RefreshStatefulSet(ctx); err != nil {
		return resultOfCall(err)
	}
	if s.Set == nil || s.SetReplicas() > 0 || s.Set.Status.ObservedGeneration != s.Set.Generation {
		return working("Stopping the members.")
	}
	if err := r.Observe.RefreshPods(ctx); err != nil {
		return resultOfCall(err)
	}
	if err := r.forceDeleteAbandonedPods(ctx); err != nil {
		return resultOfCall(err)
	}
	return judgeTermination(s)
}

func judgeTermination(s *state.Observed) replacing.Result {
	var left []string
	var stuck []*corev1.Pod
	for _, pod := range s.Pods {
		if _, own := s.Names.Ordinal(pod.Name); !own {
			continue
		}
		left = append(left, pod.Name)
		switch {
		case !isStuckTerminating(s, &pod):
		case len(pod.Finalizers) > 0:
			return heldByFinalizers(&pod)
		case !slices.Contains(s.Etcd.Status.Recovery.Abandoned, pod.Name):
			stuck = append(stuck, &pod)
		}
	}
	switch {
	case len(stuck) > 0:
		return cannotTerminate(s, stuck)
	case len(left) > 0:
		return working("Waiting for these pods to terminate: " + strings.Join(left, ", ") + ".")
	}
	return done
}

// stopPodsQuickly deletes the members' pods with a short grace period, before the StatefulSet controller
// does so with the usual one. That period lets clients and the leadership move to other members, and none is left.
func (r members) stopPodsQuickly(ctx context.Context) {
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

// keepAbandonedVolumes precedes the deletion of their pods, with which a Terminating PVC would go. A failure holds nothing up: every
// reconcile tries again, and the commit reports it.
func (r members) keepAbandonedVolumes(ctx context.Context) {
	for _, name := range r.Out.Status.Recovery.Abandoned {
		if ordinal, own := r.State.Names.Ordinal(name); own {
			if err := r.KeepForAWeek(ctx, ordinal); err != nil {
				r.Out.Log.Info("cannot retain the volume of a member that is given up", "member", name, "why", err.Error())
			}
		}
	}
}

// warnOfUnkept names the volumes that go with their PVCs.
func (r members) warnOfUnkept(pvcs []*corev1.PersistentVolumeClaim) {
	for _, pvc := range pvcs {
		isKept := slices.ContainsFunc(r.Out.Status.Repair.KeptVolumes, func(k v1alpha1.KeptVolume) bool { return k.Volume == pvc.Spec.VolumeName })
		if !isKept && pvc.Status.Phase == corev1.ClaimBound {
			r.Out.Warn(v1alpha1.EventVolumeRetained, fmt.Sprintf("PersistentVolume %s is gone or could not be retained, "+
				"so its reclaim policy applies now that PVC %s is deleted.", pvc.Spec.VolumeName, pvc.Name))
		}
	}
}

// forceDeleteAbandonedPods does not wait for the kubelet, because the nodes of these pods are gone.
func (r members) forceDeleteAbandonedPods(ctx context.Context) error {
	return act.ForEach(ctx, r.Act, abandoned(r.State, r.State.Pod), func(action *act.Action, pod *corev1.Pod) error {
		return action.DeletePod(ctx, pod, client.GracePeriodSeconds(0))
	})
}

// startOld scales the StatefulSet up with the template that it has. A later step would do so too, but
// the cause of the failure may keep that step from running.
func (r members) startOld(ctx context.Context) replacing.Result {
	s := r.State
	if err := errors.Join(r.Observe.RefreshStatefulSet(ctx), r.Observe.RefreshPods(ctx)); err != nil {
		return resultOfCall(err)
	}
	if !s.HasFormed() || s.Set == nil || s.SetReplicas() > 0 || s.AwaitedPVC() != "" {
		return done
	}
	// The seed pod may have the quota or the volume that a member needs. If it stays, the others can still serve.
	_ = helperPods(r).delete(ctx, r.Live, s.Names.SeedPod())
	scaled := s.Set.DeepCopy()
	scaled.Spec.Replicas = new(int32(guard.TargetSize(s.Recorded(), s.Progress())))
	if err := r.Apply.Client.Patch(ctx, scaled, client.MergeFrom(s.Set)); err != nil && !state.IsRefusal(err) { // The later step reports a refusal.
		return resultOfCall(err)
	}
	return resultOfCall(r.Observe.RefreshStatefulSet(ctx))
}

// awaitRejoin reports progress while the later steps start the members. Those without the new data join the others.
func (r members) awaitRejoin(ctx context.Context) replacing.Result {
	if err := helperPods(r).delete(ctx, r.Live, r.State.Names.SeedPod()); err != nil {
		return resultOfCall(err)
	}
	s, status := r.State, r.Out.Status
	late := s.Clock.Since(status.Recovery.Since.Time) >= s.ProgressDeadline()
	var text string
	switch unhealthy := diagnose.UnhealthyMembers(s); {
	case s.Replicas() == 0:
		return working("The Etcd is hibernated. The members will join when it resumes.")
	case s.View == nil:
		founder, _ := s.Names.Ordinal(status.Recovery.Founder.Name)
		text = "Starting the new cluster on " + foundersOf(status.Recovery) + diagnose.ProblemSuffix(s, founder)
	case len(unhealthy) > 0:
		text = fmt.Sprintf("The new cluster accepts writes, and %d of %d members have joined", s.Replicas()-len(unhealthy), s.Replicas())
		if _, remedies := diagnose.Problems(s); late || len(remedies) > 0 {
			p := diagnose.Unhealthy(s)
			if n := len(p.Steps); n > 0 && p.Steps[n-1].Command != "" { // A period follows the text, and must not join a command.
				p.Steps = append(p.Steps, v1alpha1.ProblemStep{Text: "Wait for the members to join"})
			}
			text = conditions.Describe(v1alpha1.Problem{Cause: text, Detail: p.Detail, Steps: p.Steps})
		}
	case r.Remote.AwaitsAuth() && !late: // A restored cluster denies Quorate's users until a later step has created them.
		text = "All members have joined. Applying spec.etcd.auth to the new cluster"
	default:
		if resolved := r.operation.Status.ResolvedTarget; resolved != nil {
			text = describeRestored(resolved)
		}
		text += fmt.Sprintf("Cluster %s started at revision %d and has %s.", status.ClusterID, status.Lineage.Revision, diagnose.Count(s.Replicas(), "healthy voter"))
		if r.Remote.AwaitsAuth() || slices.ContainsFunc(status.LastErrors, func(e v1alpha1.LastError) bool { return e.Code == v1alpha1.ErrAuthentication }) {
			text += " spec.etcd.auth is not fully applied yet, so clients may be denied. Check the Etcd's Ready condition."
		}
		return replacing.Result{Verdict: replacing.Done, Text: text}
	}
	if !late {
		r.Out.DropFailures(v1alpha1.ErrListMembers)
		return working(diagnose.WithPeriod(text))
	}
	text = diagnose.WithPeriod(text) + " The progress deadline has passed. Fix these members, or delete the EtcdOperation so that you can scale or restore the Etcd again: " +
		shell.Command("kubectl", "delete", "-n", s.Etcd.Namespace, "etcdoperation/"+r.operation.Name)
	return replacing.Result{Verdict: replacing.Working, Reason: v1alpha1.ReasonDeadlineExceeded, Text: text}
}
