package etcd

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
)

// resources are etcd's own. It gets no limits that nobody asked for: etcd needs the most
// memory when it is busiest, and would be killed just then.
func (c *etcdCycle) resources() corev1.ResourceRequirements {
	if c.etcd.Spec.Pod == nil || c.etcd.Spec.Pod.Resources == nil {
		return corev1.ResourceRequirements{}
	}
	r := c.etcd.Spec.Pod.Resources
	return corev1.ResourceRequirements{Requests: amounts(r.Requests), Limits: amounts(r.Limits)}
}

// agentResources have limits, so that a quota on them lets the pods in. A request or a
// limit that spec names moves the other one where they would contradict each other.
func (c *etcdCycle) agentResources() corev1.ResourceRequirements {
	out := corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m"), corev1.ResourceMemory: resource.MustParse("32Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("500m"), corev1.ResourceMemory: resource.MustParse("256Mi")},
	}
	if c.etcd.Spec.Pod == nil || c.etcd.Spec.Pod.AgentResources == nil {
		return out
	}
	requests, limits := amounts(c.etcd.Spec.Pod.AgentResources.Requests), amounts(c.etcd.Spec.Pod.AgentResources.Limits)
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

func amounts(r *v1alpha1.ComputeResources) corev1.ResourceList {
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
