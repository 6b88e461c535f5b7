package manager

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// DefaultAgentImage is the image with quorate-guard in it for a manager that runs
	// outside of a pod and is told no other.
	DefaultAgentImage = "quorate:latest"
	// DefaultEtcdImage is the one that the etcd project publishes.
	DefaultEtcdImage = "gcr.io/etcd-development/etcd:v{version}"
)

// managerContainer is the manager's own container, in the Deployment of the manifests.
const managerContainer = "manager"

// podTimeout bounds the read of the manager's own pod.
const podTimeout = 10 * time.Second

// agentImage is the image that members' pods run quorate-guard from. Unless the manager is
// told one, it is the image of the manager's own pod: whatever has changed that image, the
// members' agent is of the same version.
func agentImage(ctx context.Context, live client.Reader, o Options) (string, error) {
	if o.AgentImage != "" {
		return o.AgentImage, nil
	}
	if o.PodName == "" {
		return DefaultAgentImage, nil
	}
	ctx, cancel := context.WithTimeout(ctx, podTimeout)
	defer cancel()
	pod := &corev1.Pod{}
	if err := live.Get(ctx, client.ObjectKey{Namespace: o.Namespace, Name: o.PodName}, pod); err != nil {
		return "", fmt.Errorf("read the agent image from the manager's pod %s/%s (set --agent-image to skip this lookup): %w", o.Namespace, o.PodName, err)
	}
	return imageOf(pod)
}

var errNoManagerContainer = errors.New("no container is named " + managerContainer + ": set the agent image with --agent-image")

// imageOf is the image of the manager's container. A pod may have others, which a service
// mesh adds for example.
func imageOf(pod *corev1.Pod) (string, error) {
	for _, c := range pod.Spec.Containers {
		if c.Name == managerContainer || len(pod.Spec.Containers) == 1 {
			return c.Image, nil
		}
	}
	return "", fmt.Errorf("pod %s/%s: %w", pod.Namespace, pod.Name, errNoManagerContainer)
}
