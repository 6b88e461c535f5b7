package render

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
)

// etcdResources has no default limits, because etcd would be killed exactly when it is busiest. A resource
// with a limit gets no default request, because Kubernetes then requests the limit.
func etcdResources(s v1alpha1.PodSettings, defaults corev1.ResourceList) corev1.ResourceRequirements {
	own := ptr.Deref(s.Resources, v1alpha1.PodResources{})
	out := corev1.ResourceRequirements{Requests: corev1.ResourceList{}, Limits: resourceList(own.Limits)}
	for name, amount := range defaults {
		if _, limited := out.Limits[name]; !limited {
			out.Requests[name] = amount
		}
	}
	maps.Copy(out.Requests, resourceList(own.Requests))
	return out
}

// resourcesWith returns etcdResources, with these requests if the pods get default requests.
func (p Params) resourcesWith(defaults corev1.ResourceList) corev1.ResourceRequirements {
	if !slices.Contains(p.Defaults, DefaultRequests) {
		defaults = nil
	}
	return etcdResources(p.podSettings(), defaults)
}

// agentResources has default limits, so that a ResourceQuota on limits admits the pods. If the spec
// sets only a request or only a limit, the other one moves as far as it must.
func agentResources(s v1alpha1.PodSettings) corev1.ResourceRequirements {
	out := corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m"), corev1.ResourceMemory: resource.MustParse("32Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("500m"), corev1.ResourceMemory: resource.MustParse("256Mi")},
	}
	if s.AgentResources == nil {
		return out
	}
	requests, limits := resourceList(s.AgentResources.Requests), resourceList(s.AgentResources.Limits)
	for name := range out.Requests {
		request, requested := requests[name]
		if !requested {
			request = out.Requests[name]
		}
		limit, limited := limits[name]
		if !limited {
			limit = out.Limits[name]
		}
		if over := request.Cmp(limit) > 0; over && !requested {
			request = limit
		} else if over && !limited {
			limit = request
		}
		out.Requests[name], out.Limits[name] = request, limit
	}
	return out
}

func resourceList(r *v1alpha1.ComputeResources) corev1.ResourceList {
	if r == nil {
		return nil
	}
	out := corev1.ResourceList{}
	if r.CPU != nil {
		out[corev1.ResourceCPU] = *r.CPU
	}
	if r.Memory != nil {
		out[corev1.ResourceMemory] = *r.Memory
	}
	return out
}
