package hostile

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
)

// foreignObjects has an object of each built-in kind that the manager caches.
func foreignObjects() []client.Object {
	app := map[string]string{"app": "foreign"}
	pod := corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app"}}}
	return []client.Object{
		&corev1.ConfigMap{}, &corev1.ServiceAccount{}, &corev1.Pod{Spec: pod}, &policyv1.PodDisruptionBudget{},
		&corev1.Service{Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone}},
		&corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		}},
		&appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{
			Selector: &metav1.LabelSelector{MatchLabels: app}, Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: app}, Spec: pod},
		}},
	}
}

// Each kind gets a control plane of its own, because etcd's quota has room for only one of them.
func TestLargeForeignObjects(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it reads the manager's memory from /proc")
	}
	// An annotation is the one large field that every kind has.
	const total, size, allowed = 1 << 30, 255 << 10, 30 << 20
	padding := map[string]string{"padding": strings.Repeat("x", size)}
	for _, example := range foreignObjects() {
		t.Run(reflect.TypeOf(example).Elem().Name(), func(t *testing.T) {
			w, api := start(t, world.Options{Controllers: true})
			awaitReconcile(t, api, "first")
			before := memory(t, w.Managers()[0].PID(), "RssAnon:")
			group, ctx := errgroup.WithContext(t.Context())
			group.SetLimit(4)
			for i := range total/size + 1 {
				group.Go(func() error {
					o, instance := example.DeepCopyObject().(client.Object), fmt.Sprint("foreign-", i)
					o.SetNamespace("default")
					o.SetName(instance + "-0")
					o.SetLabels(map[string]string{"app.kubernetes.io/name": "etcd", "app.kubernetes.io/instance": instance, "app.kubernetes.io/managed-by": "quorate"})
					o.SetAnnotations(padding)
					return api.Create(ctx, o)
				})
			}
			must(t, group.Wait())
			awaitReconcile(t, api, "second")
			grown := lastingGrowth(t, w.Managers()[0].PID(), before, allowed)
			atMost := peak(t, w.Managers()[0].PID())

			must(t, w.Managers()[0].Stop())
			w.SetManagers()
			must(t, w.StartManagers(t.Context()))
			awaitReconcile(t, api, "third")
			atStart := peak(t, w.Managers()[0].PID())
			t.Logf("the manager grew by %d MiB from %d MiB, and had at most %d MiB; a new one had at most %d MiB",
				grown>>20, before>>20, atMost>>20, atStart>>20)
			if grown >= allowed || max(atMost, atStart) > limit {
				t.Errorf("want less than %d MiB of growth, and at most %d MiB", allowed>>20, limit>>20)
			}
		})
	}
}

// lastingGrowth returns how far a process's memory is above before, and gives the process time to get below allowed.
// Decoding the objects makes three times their size in garbage, and how much of that is still resident depends on the last collection.
// An idle Go process collects every two minutes.
func lastingGrowth(t *testing.T, pid, before, allowed int) (grown int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	t.Logf("with its garbage, the manager grew by %d MiB", (memory(t, pid, "RssAnon:")-before)>>20)
	_ = cluster.UntilStable(ctx, "a garbage collection", func(context.Context) error { // The caller checks the last value.
		if grown = memory(t, pid, "RssAnon:") - before; grown >= allowed {
			return errors.New("the memory is still resident")
		}
		return nil
	})
	return grown
}

// awaitReconcile proves that the manager leads, and that its caches have synced.
func awaitReconcile(t *testing.T, api client.Client, name string) {
	t.Helper()
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-public", Name: name}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(1))}}
	must(t, cluster.UntilStable(t.Context(), "a reconcile of "+name, func(ctx context.Context) error {
		if e.UID == "" {
			return errors.Join(api.Create(ctx, e), errors.New("the Etcd is new"))
		}
		if err := api.Get(ctx, client.ObjectKeyFromObject(e), e); err != nil || e.Status.ObservedGeneration > 0 {
			return err
		}
		return errors.New("the Etcd has no status")
	}))
}
