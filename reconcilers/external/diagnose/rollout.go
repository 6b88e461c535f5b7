package diagnose

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/internal/base/conditions"
)

// retryAfter is how long a rolling update may rest although every pod is ready. Admission itself holds it for up to half of that.
const retryAfter = time.Minute

// outdatedPods returns the pods that a rolling update has yet to replace, in the order in which it does.
func (o *Observed) outdatedPods() []*corev1.Pod {
	replicas, partition := members.PodNames(o.Set), 0
	if update := o.Set.Spec.UpdateStrategy.RollingUpdate; update != nil && update.Partition != nil {
		partition = int(*update.Partition)
	}
	pods := filter(o.wantedPods(), func(pod *corev1.Pod) bool {
		revision := o.Set.Status.UpdateRevision
		return revision != "" && pod.Labels[appsv1.StatefulSetRevisionLabel] != revision && slices.Index(replicas, pod.Name) >= partition
	})
	slices.Reverse(pods)
	return pods
}

// useNewTemplate precedes the deletion of an outdated pod.
func (o *Observed) useNewTemplate() steps {
	if o.isOnDelete() || o.Set.Spec.UpdateStrategy.RollingUpdate != nil {
		return nil
	}
	return o.resume("Make Kubernetes recreate a deleted pod from the new template")
}

// Rollout is about a rolling update that does not go on by itself. A repair and an alarm have their own steps for the rolling update.
func (o *Observed) Rollout() v1alpha1.Problem {
	outdated, pods := o.outdatedPods(), o.wantedPods()
	if !o.HasMemberList && !o.Cluster.IsBlind || len(o.Alarms) > 0 || o.Repair().Cause != "" || o.Cluster.IsSplit {
		return v1alpha1.Problem{}
	}
	isWhole := len(pods) == int(*o.Set.Spec.Replicas) && len(o.healthyPods()) == len(pods)
	if o.isPaused() && isWhole {
		return v1alpha1.Problem{
			Cause: "Rolling updates are still paused for a repair.", Risk: "An upgrade of the chart may not reach the pods.",
			Steps: o.finish(o.isScriptBypassed(), true),
		}
	}
	if len(outdated) == 0 || o.isOnDelete() || len(pods) < len(o.Pods) || !o.hasLasted(o.setChangedAt(), patience) {
		return v1alpha1.Problem{}
	}
	p := v1alpha1.Problem{
		Cause: fmt.Sprintf("The rolling update has stopped at %d of %d pods", len(pods)-len(outdated), *o.Set.Spec.Replicas),
		Risk:  "The pods run with different settings.",
	}
	unready, hasUnready := find(pods, func(pod *corev1.Pod) bool { return !conditions.IsPodReady(pod) })
	switch {
	case hasUnready && !o.hasLasted(readinessChangedAt(unready), startTimeout):
		return v1alpha1.Problem{}
	case hasUnready && slices.Contains(outdated, unready):
		p.Detail = "it waits for " + unready.Name + ", which is not ready and has the old template"
		p.Steps = append(o.useNewTemplate(), run("Replace the pod", o.kubectl("delete", "pod/"+unready.Name))...)
	case hasUnready:
		p.Detail = "it waits for " + unready.Name + ", which does not become ready with the new template"
		p.Steps = append(run("Find the cause", o.kubectl("describe", "pod/"+unready.Name)),
			do("Correct the chart's values, or roll the release back")...)
	case !isWhole && o.HasMemberList || slices.ContainsFunc(pods, o.hasJustBecomeReady):
		return v1alpha1.Problem{}
	default:
		p.Detail = "every pod is ready, but Kubernetes waits for up to 17 minutes before it repeats a step that was refused"
		p.Steps = run("Any change of the StatefulSet makes it try again",
			o.kubectl("annotate", o.setRef(), "--overwrite", "retry="+o.Set.ResourceVersion))
	}
	return p
}

func (o *Observed) hasJustBecomeReady(pod *corev1.Pod) bool {
	return !o.hasLasted(readinessChangedAt(pod), retryAfter+time.Duration(o.Set.Spec.MinReadySeconds)*time.Second)
}

// setChangedAt returns when the StatefulSet or its status was last written.
func (o *Observed) setChangedAt() time.Time {
	last := o.Set.CreationTimestamp
	for _, entry := range o.Set.ManagedFields {
		if entry.Time != nil && last.Before(entry.Time) {
			last = *entry.Time
		}
	}
	return last.Time
}
