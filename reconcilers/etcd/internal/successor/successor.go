// Package successor checks whether the pods that would take the place of running ones can start. It
// changes nothing: its only writes are dry runs. Package act decides which pods need the check.
package successor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// checkTimeout leaves the reconcile time to act, or to report that the check did not finish.
const checkTimeout = 70 * time.Second

// Successor is a pod that has yet to be created.
type Successor struct {
	Pod *corev1.Pod
	// Ordinal is that of the member whose place the pod takes.
	Ordinal int
	// NewVolume is set if the pod gets a new PVC instead of that member's.
	NewVolume bool
}

// Of returns the pod that the StatefulSet controller would create for an ordinal.
func Of(n render.Names, set *appsv1.StatefulSet, ordinal int) Successor {
	template, name := set.Spec.Template.DeepCopy(), n.Pod(ordinal)
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.Namespace, pod.Name, pod.GenerateName = n.Etcd.Namespace, name, set.Name+"-"
	pod.Labels = labels.Merge(pod.Labels, labels.Set{
		appsv1.StatefulSetPodNameLabel: name, appsv1.PodIndexLabel: fmt.Sprint(ordinal), appsv1.ControllerRevisionHashLabelKey: set.Status.UpdateRevision,
	})
	// Policies often refuse pods that have no controller.
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: set.Name, UID: set.UID, Controller: new(true)}}
	pod.Spec.Hostname, pod.Spec.Subdomain = name, set.Spec.ServiceName
	for _, claim := range set.Spec.VolumeClaimTemplates {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: claim.Name, VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name + "-" + name},
		}})
	}
	return Successor{Pod: pod, Ordinal: ordinal}
}

// Planned returns the StatefulSet that p gives, as the owner of successors. The live one may be missing, or have an older template.
func Planned(s *state.Observed, p render.Params) *appsv1.StatefulSet {
	set := render.StatefulSet(p, s.Replicas())
	set.UID = s.Etcd.UID // An owner reference needs one.
	if s.Set != nil {
		set.UID = s.Set.UID
	}
	return set
}

// Checker checks the successors of one Etcd's pods.
type Checker struct {
	State  *state.Observed
	Client apply.Client
	Live   client.Reader
}

// Check returns nil if all successors can start together once the stopping pods are gone. Otherwise the
// error names the obstacle, or the part of the check that could not be made.
func (c *Checker) Check(ctx context.Context, stopping []*corev1.Pod, successors ...Successor) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	// Each dry run may have to wait for a slow webhook.
	admitted := parallel.Map(successors, func(next Successor) admission { return c.admit(ctx, next) })
	overQuota := false
	for _, a := range admitted {
		if a.err != nil {
			return a.err
		}
		overQuota = overQuota || a.overQuota
		if err := c.checkSecrets(ctx, a.Successor); err != nil {
			return err
		}
	}
	if overQuota || len(admitted) > 1 { // Each dry run has counted only its own pod.
		if err := c.checkQuotas(ctx, func(quota *corev1.ResourceQuota) error { return checkPodQuota(quota, stopping, admitted) }); err != nil {
			return err
		}
	}
	return c.checkNodes(ctx, stopping, admitted)
}

// admission is the result of a successor's dry runs. Its Pod has the changes of mutating admission.
type admission struct {
	Successor
	// overQuota is set if only a ResourceQuota has refused the pod, and requested has what the refusal
	// says that the pod needs. The pods that are about to stop still count against the quota.
	overQuota bool
	requested corev1.ResourceList
	err       error
}

// admit creates the pod in a dry run. The API server looks for a pod of that name only after admission,
// so a conflict with the predecessor means that the pod was admitted.
func (c *Checker) admit(ctx context.Context, next Successor) admission {
	a, old := admission{Successor: next}, c.State.Pod(next.Ordinal)
	if next.NewVolume {
		if a.err = c.admitPVC(ctx, next.Ordinal); a.err != nil {
			return a
		}
	}
	a.Pod = next.Pod.DeepCopy()
	switch err := c.Client.Create(ctx, a.Pod, client.DryRunAll); {
	case err == nil:
		return a
	case apierrors.IsAlreadyExists(err): // Only a dry run with a free name returns the mutated pod.
		a.Pod = next.Pod.DeepCopy()
		a.Pod.Name += "-next"
		if c.Client.Create(ctx, a.Pod, client.DryRunAll) == nil {
			a.Pod.Name = next.Pod.Name
			return a
		}
	case IsOverQuota(err):
		a.overQuota, a.requested = true, requestedIn(err)
	default:
		a.err = describeRefusal("pod "+next.Pod.Name, err)
	}
	a.Pod = withMutationsOf(old, next.Pod)
	return a
}

func (c *Checker) admitPVC(ctx context.Context, ordinal int) error {
	pvc := render.PVC(c.State.Names, ordinal)
	switch err := client.IgnoreAlreadyExists(c.Client.Create(ctx, pvc.DeepCopy(), client.DryRunAll)); {
	case IsOverQuota(err): // The old PVC still counts.
		return c.checkQuotas(ctx, func(quota *corev1.ResourceQuota) error { return checkPVCQuota(quota, c.State.PVC(ordinal), pvc) })
	case err != nil:
		return describeRefusal("PVC "+pvc.Name, err)
	}
	return nil
}

func describeRefusal(what string, err error) error {
	if state.IsRefusal(err) {
		return fmt.Errorf("the API server would refuse %s: %w", what, err)
	}
	return fmt.Errorf("the dry run of %s failed: %w", what, err)
}

// withMutationsOf estimates what admission would add to a pod from what it added to the predecessor:
// default resources, injected containers, tolerations, the overhead and the priority.
func withMutationsOf(old, pod *corev1.Pod) *corev1.Pod {
	out := pod.DeepCopy()
	if old == nil {
		old = &corev1.Pod{}
	}
	old = withoutDefaults(old)
	out.Spec.InitContainers = withResourcesOf(old.Spec.InitContainers, out.Spec.InitContainers)
	out.Spec.Containers = withResourcesOf(old.Spec.Containers, out.Spec.Containers)
	out.Spec.Overhead, out.Spec.Tolerations = old.Spec.Overhead, append(out.Spec.Tolerations, old.Spec.Tolerations...)
	out.Spec.PriorityClassName = cmp.Or(out.Spec.PriorityClassName, old.Spec.PriorityClassName)
	if out.Spec.PriorityClassName == old.Spec.PriorityClassName {
		out.Spec.Priority, out.Spec.PreemptionPolicy = old.Spec.Priority, old.Spec.PreemptionPolicy
	}
	return out
}

// withoutDefaults keeps Quorate's own defaults from being taken for what admission has added.
func withoutDefaults(pod *corev1.Pod) *corev1.Pod {
	out := pod.DeepCopy()
	if render.DefaultPriority.IsIn(pod.Annotations) {
		out.Spec.PriorityClassName, out.Spec.Priority, out.Spec.PreemptionPolicy = "", nil, nil
	}
	if render.DefaultRequests.IsIn(pod.Annotations) {
		clear(etcdRequestsOf(out))
	}
	return out
}

func etcdRequestsOf(pod *corev1.Pod) corev1.ResourceList {
	for _, c := range pod.Spec.Containers {
		if c.Name == render.EtcdContainer {
			return c.Resources.Requests
		}
	}
	return nil
}

func withResourcesOf(old, containers []corev1.Container) []corev1.Container {
	for i := range containers {
		r := &containers[i].Resources
		r.Requests = withDefaults(r.Requests, r.Limits) // The API server does that before any admission.
	}
	for _, before := range old {
		if i := slices.IndexFunc(containers, func(c corev1.Container) bool { return c.Name == before.Name }); i >= 0 {
			r := &containers[i].Resources
			r.Requests, r.Limits = withDefaults(r.Requests, before.Resources.Requests), withDefaults(r.Limits, before.Resources.Limits)
		} else if !render.IsMemberContainer(before.Name) {
			containers = append(containers, before)
		}
	}
	return containers
}

func withDefaults(list, defaults corev1.ResourceList) corev1.ResourceList {
	out := corev1.ResourceList{}
	maps.Copy(out, defaults)
	maps.Copy(out, list)
	return out
}
