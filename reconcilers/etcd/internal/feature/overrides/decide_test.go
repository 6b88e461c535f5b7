package overrides

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/internal/override"
)

var (
	now   = metav1.NewTime(time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC))
	names = render.Names{Etcd: &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}}}
)

func annotated(o client.Object, name, value string) client.Object {
	o.SetName(name)
	o.SetLabels(names.Labels())
	o.SetAnnotations(map[string]string{v1alpha1.AnnotationSkipProtection: value})
	return o
}

func TestOnlyAnnotationsWithAnEffectAreOverrides(t *testing.T) {
	unlabeled := annotated(&corev1.Service{}, "main", "true")
	unlabeled.SetLabels(nil)
	for o, want := range map[client.Object]bool{
		annotated(&corev1.Pod{}, "main-8", "true"):                       true,
		annotated(&corev1.PersistentVolumeClaim{}, "wal-main-0", "true"): true,
		annotated(&corev1.Pod{}, "main-0", "True"):                       false,
		annotated(&corev1.Pod{}, "debug", "true"):                        false,
		annotated(&corev1.PersistentVolumeClaim{}, "copy", "true"):       false,
		annotated(&appsv1.StatefulSet{}, "other", "true"):                false,
		annotated(&corev1.ServiceAccount{}, "main", "true"):              false,
		annotated(&v1alpha1.Etcd{}, "main", "true"):                      false,
		unlabeled: false,
	} {
		if _, got := overrideOn(o, names, now); got != want {
			t.Errorf("%T %s: got %t, want %t", o, o.GetName(), got, want)
		}
	}
}

func TestOnlyAPossibleTimeIsTakenFromManagedFields(t *testing.T) {
	for changed, want := range map[time.Duration]time.Duration{-time.Hour: -time.Hour, time.Hour: 0, -3 * time.Hour: 0} {
		pod := annotated(&corev1.Pod{}, "main-0", "true")
		pod.SetCreationTimestamp(metav1.NewTime(now.Add(-2 * time.Hour)))
		pod.SetManagedFields([]metav1.ManagedFieldsEntry{{
			Time:     new(metav1.NewTime(now.Add(changed))),
			FieldsV1: metav1.NewFieldsV1(`{"f:metadata":{"f:annotations":{"f:quorate.dev/skip-protection":{}}}}`),
		}})
		if got, _ := overrideOn(pod, names, now); got.Since.Sub(now.Time) != want {
			t.Errorf("changed at %s: since is %s, want %s", changed, got.Since.Sub(now.Time), want)
		}
	}
}

func TestSecretsAreReadOnlyIfQuorateIssuesTheCertificates(t *testing.T) {
	issued := render.Names{Etcd: names.Etcd.DeepCopy()}
	issued.Etcd.Spec.Etcd = &v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}}
	const want = "[{secrets main-quorate-client-ca} {secrets main-quorate-peer-ca} {secrets main-quorate-server} " +
		"{secrets main-quorate-peer} {secrets main-quorate-root}]"
	if got := unwatchedObjects(issued, nil); fmt.Sprint(got) != want {
		t.Errorf("got %v", got)
	}
	if got := unwatchedObjects(names, nil); got != nil {
		t.Errorf("without TLS, got %v", got)
	}
}

func TestMemoryIsBounded(t *testing.T) {
	var m Memory
	for i := range 100 {
		pod := annotated(&corev1.Pod{}, "main-0", "true")
		pod.SetUID(types.UID(fmt.Sprint(i)))
		m.Note(pod, now)
		m.Note(pod, now)
	}
	if seen := m.list(); len(seen) != override.Max || seen[1].UID != "1" {
		t.Errorf("got %v", seen)
	}
}
