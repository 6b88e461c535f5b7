package render

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/store"
)

// JobStatus returns the status of the container that does a restore's work. The pod's phase says less, because an injected sidecar keeps the pod Running.
func JobStatus(pod *corev1.Pod) corev1.ContainerStatus {
	for _, c := range pod.Status.ContainerStatuses {
		if c.Name == SeedContainer {
			return c
		}
	}
	return corev1.ContainerStatus{}
}

// LinkOf returns the link in a pod's job, or the zero Link.
func LinkOf(pod *corev1.Pod) store.Link {
	for _, c := range pod.Spec.Containers {
		for _, variable := range c.Env {
			var job seed.Job
			if variable.Name == seed.JobVariable && json.Unmarshal([]byte(variable.Value), &job) == nil && job.Snapshot != nil {
				return job.Snapshot.Link
			}
		}
	}
	return store.Link{}
}
