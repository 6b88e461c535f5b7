package etcd

import (
	"errors"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// Whoever covers the pods by a budget has a say when they are restarted, however few they
// are.
func TestRestartsAskEveryBudget(t *testing.T) {
	other := func(spares int32, labels map[string]string) *policyv1.PodDisruptionBudget {
		return &policyv1.PodDisruptionBudget{
			ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "other"},
			Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}},
			Status:     policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: spares},
		}
	}
	main, foreign := map[string]string{render.LabelInstance: "main"}, map[string]string{render.LabelInstance: "web"}
	const deleted = "delete *v1.Pod main-0"
	for _, c := range []struct {
		name    string
		members int
		other   *policyv1.PodDisruptionBudget
		ownHas  int32
		does    string
	}{
		{"one member", 1, nil, 0, deleted},
		{"one member, and another budget spares it", 1, other(1, main), 0, deleted},
		{"one member, and another budget does not", 1, other(0, main), 0, ""},
		{"one member, and the budget is for other pods", 1, other(0, foreign), 0, deleted},
		{"three members", 3, nil, 1, "eviction of main-0"},
		{"three members, and another budget spares one", 3, other(1, main), 1, deleted},
		{"three members, and another budget does not", 3, other(0, main), 1, ""},
		{"three members, and the own budget does not", 3, other(1, main), 0, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := newDestroyed(t, func(o *destroyedObjects) {
				o.etcd.Spec.Replicas, o.etcd.Status.HibernatedReplicas = new(int32(c.members)), new(int32(c.members))
				o.set.Spec.Replicas = new(int32(c.members))
				o.pods, o.claims, o.members = o.pods[:c.members], o.claims[:c.members], o.members[:c.members]
			})
			d.cycles(1) // it makes the own budget
			own, pod := &policyv1.PodDisruptionBudget{}, &corev1.Pod{}
			err := errors.Join(
				d.api.Get(t.Context(), client.ObjectKey{Namespace: "plant", Name: "main"}, own),
				d.api.Get(t.Context(), client.ObjectKey{Namespace: "plant", Name: "main-0"}, pod),
			)
			own.Status.DisruptionsAllowed, pod.Labels[appsv1.ControllerRevisionHashLabelKey] = c.ownHas, "r1"
			err = errors.Join(err, d.api.Status().Update(t.Context(), own), d.api.Update(t.Context(), pod))
			if c.other != nil {
				err = errors.Join(err, d.api.Create(t.Context(), c.other))
			}
			if err != nil {
				t.Fatal(err)
			}
			d.cycles(2)
			restarted := slices.Contains(d.done, c.does)
			said := d.etcd().Status.LastOperation
			if c.does != "" && !restarted || c.does == "" && (len(d.done) > 0 || !waitsForBudget(said)) {
				t.Errorf("done: %q, said: %+v; want %q", d.done, said, c.does)
			}
		})
	}
}

func waitsForBudget(said *v1alpha1.LastOperation) bool {
	return said != nil && strings.Contains(said.Description, "The rolling update cannot restart pod main-0 yet: PodDisruptionBudget ")
}
