package etcd

import (
	"context"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// Nobody is restarted for a changed template at the moment when somebody else deletes
// another pod, though the cache has not heard of that.
func TestNoRestartBesideADeletion(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		d := newDestroyed(t, func(o *destroyedObjects) {
			for _, pod := range o.pods {
				pod.Labels[appsv1.ControllerRevisionHashLabelKey] = "r1"
			}
		})
		d.r.Live = interceptor.NewClient(d.api, interceptor.Funcs{
			List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
				err := c.List(ctx, list, opts...)
				if pods, ok := list.(*corev1.PodList); ok && deleted {
					pods.Items[1].DeletionTimestamp = &metav1.Time{Time: destroyedAt}
				}
				return err
			},
		})
		d.cycles(3)
		if restarted := slices.Contains(d.done, "eviction of main-0"); restarted == deleted {
			t.Errorf("another pod is deleted: %t; done: %q", deleted, d.done)
		}
	}
}

// A member answers for some seconds after its pod was deleted. No removal counts on it.
func TestNoRemovalBesideADeletion(t *testing.T) {
	d := newDestroyed(t, func(o *destroyedObjects) {
		o.etcd.Spec.Replicas = new(int32(2))
		o.pods[1].DeletionTimestamp, o.pods[1].Finalizers = &metav1.Time{Time: destroyedAt.Add(time.Hour)}, []string{"example.com/kept"}
	})
	if d.cycles(5); len(d.done) > 0 {
		t.Errorf("done: %q", d.done)
	}
}
