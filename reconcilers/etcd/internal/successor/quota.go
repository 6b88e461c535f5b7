package successor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// IsOverQuota reports whether a ResourceQuota has no room for an object. Quotas are the last step of
// admission, so everything else has admitted the object. Only the text tells this refusal from others.
func IsOverQuota(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "is forbidden: exceeded quota: ")
}

// requestedIn returns the amounts in a refusal such as "exceeded quota: q, requested: pods=1,cpu=2, used: …".
func requestedIn(refusal error) corev1.ResourceList {
	_, text, _ := strings.Cut(refusal.Error(), ", requested: ")
	text, _, _ = strings.Cut(text, ", used: ")
	out := corev1.ResourceList{}
	for entry := range strings.SplitSeq(text, ",") {
		name, amount, _ := strings.Cut(entry, "=")
		if quantity, err := resource.ParseQuantity(amount); err == nil {
			out[corev1.ResourceName(name)] = quantity
		}
	}
	return out
}

func (c *Checker) checkQuotas(ctx context.Context, check func(*corev1.ResourceQuota) error) error {
	var quotas corev1.ResourceQuotaList
	if err := c.Live.List(ctx, &quotas, client.InNamespace(c.State.Etcd.Namespace)); err != nil {
		return fmt.Errorf("list the ResourceQuotas: %w", err)
	}
	for _, quota := range quotas.Items {
		if err := check(&quota); err != nil {
			return err
		}
	}
	return nil
}

// checkPodQuota fails if a quota has no room for the starting pods, even without the stopping ones.
func checkPodQuota(quota *corev1.ResourceQuota, stopping []*corev1.Pod, starting []admission) error {
	var freed, needed []corev1.ResourceList
	for _, pod := range stopping {
		if isInScope(quota, pod) {
			freed = append(freed, usageOf(pod))
		}
	}
	for _, a := range starting {
		if isInScope(quota, a.Pod) {
			needed = append(needed, withDefaults(a.requested, usageOf(a.Pod)))
		}
	}
	return checkRoom(quota, freed, needed)
}

// checkPVCQuota fails if a quota has no room for the next PVC, even without the old one, which may be nil.
func checkPVCQuota(quota *corev1.ResourceQuota, old, next *corev1.PersistentVolumeClaim) error {
	var freed []corev1.ResourceList
	class := next.Spec.StorageClassName
	if old != nil {
		freed = append(freed, usageOfPVC(old, old.Spec.StorageClassName))
		class = cmp.Or(class, old.Spec.StorageClassName) // The API server adds the default class.
	}
	return checkRoom(quota, freed, []corev1.ResourceList{usageOfPVC(next, class)})
}

func checkRoom(quota *corev1.ResourceQuota, freed, needed []corev1.ResourceList) error {
	for _, name := range slices.Sorted(maps.Keys(quota.Status.Hard)) {
		var excess resource.Quantity
		for _, usage := range needed {
			excess.Add(usage[name])
		}
		if excess.IsZero() {
			continue
		}
		for _, usage := range freed {
			excess.Sub(usage[name])
		}
		excess.Add(quota.Status.Used[name])
		if excess.Sub(quota.Status.Hard[name]); excess.Sign() > 0 {
			return fmt.Errorf("ResourceQuota %s would be exceeded by %s=%s", quota.Name, name, &excess)
		}
	}
	return nil
}

func usageOfPVC(pvc *corev1.PersistentVolumeClaim, class *string) corev1.ResourceList {
	usage := corev1.ResourceList{"count/persistentvolumeclaims": resource.MustParse("1")}
	for _, prefix := range []corev1.ResourceName{"", corev1.ResourceName(ptr.Deref(class, "")) + ".storageclass.storage.k8s.io/"} {
		usage[prefix+corev1.ResourcePersistentVolumeClaims] = resource.MustParse("1")
		usage[prefix+corev1.ResourceRequestsStorage] = *pvc.Spec.Resources.Requests.Storage()
	}
	return usage
}

// usageOf returns what a pod counts for, by the names that quotas use.
func usageOf(pod *corev1.Pod) corev1.ResourceList {
	usage := corev1.ResourceList{corev1.ResourcePods: resource.MustParse("1"), "count/pods": resource.MustParse("1")}
	for name, quantity := range resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{}) {
		usage[name], usage["requests."+name] = quantity, quantity
	}
	for name, quantity := range resourcehelper.PodLimits(pod, resourcehelper.PodResourcesOptions{}) {
		usage["limits."+name] = quantity
	}
	return usage
}

func isInScope(quota *corev1.ResourceQuota, pod *corev1.Pod) bool {
	scopes := slices.Clone(ptr.Deref(quota.Spec.ScopeSelector, corev1.ScopeSelector{}).MatchExpressions)
	for _, name := range quota.Spec.Scopes {
		scopes = append(scopes, corev1.ScopedResourceSelectorRequirement{ScopeName: name, Operator: corev1.ScopeSelectorOpExists})
	}
	return !slices.ContainsFunc(scopes, func(scope corev1.ScopedResourceSelectorRequirement) bool { return !matchesScope(scope, pod) })
}

// matchesScope relies on what all of an Etcd's pods have in common: no deadline, and no affinity to other namespaces.
func matchesScope(scope corev1.ScopedResourceSelectorRequirement, pod *corev1.Pod) bool {
	switch class := pod.Spec.PriorityClassName; scope.ScopeName {
	case corev1.ResourceQuotaScopeNotTerminating:
		return true
	case corev1.ResourceQuotaScopeBestEffort, corev1.ResourceQuotaScopeNotBestEffort:
		hasResources := slices.ContainsFunc(containersOf(pod), func(c corev1.Container) bool { return len(c.Resources.Requests)+len(c.Resources.Limits) > 0 })
		return hasResources == (scope.ScopeName == corev1.ResourceQuotaScopeNotBestEffort)
	case corev1.ResourceQuotaScopePriorityClass:
		if scope.Operator == corev1.ScopeSelectorOpIn || scope.Operator == corev1.ScopeSelectorOpNotIn {
			return slices.Contains(scope.Values, class) == (scope.Operator == corev1.ScopeSelectorOpIn)
		}
		return (class != "") == (scope.Operator == corev1.ScopeSelectorOpExists)
	}
	return false
}
