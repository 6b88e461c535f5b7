package apply

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func TestSidecarLeavesTheInitContainersWhoeverCreatedThem(t *testing.T) {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main", UID: "etcd"}}
	s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}}
	wanted := render.StatefulSet(render.Params{Names: s.Names}, 3)
	old := wanted.DeepCopy()
	pod := &old.Spec.Template.Spec
	pod.InitContainers, pod.Containers = append(pod.InitContainers, pod.Containers[1]), pod.Containers[:1]
	server := fake.NewClientBuilder().WithReturnManagedFields().Build()
	if err := server.Create(t.Context(), old.DeepCopy(), client.FieldOwner("backup-tool")); err != nil {
		t.Fatal(err)
	}
	s.Set = old
	a := &Applier{State: s, Memory: Memory{}, Client: server, Live: server}
	for _, set := range []*appsv1.StatefulSet{old, wanted} {
		if _, err := a.Apply(t.Context(), set); err != nil {
			t.Fatal(err)
		}
	}
	got := &appsv1.StatefulSet{}
	if err := server.Get(t.Context(), client.ObjectKeyFromObject(wanted), got); err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, list := range [][]corev1.Container{got.Spec.Template.Spec.InitContainers, got.Spec.Template.Spec.Containers} {
		for _, c := range list {
			names = append(names, c.Name)
		}
	}
	if want := []string{"prepare", "etcd", "guard"}; !slices.Equal(names, want) {
		t.Errorf("the containers are %v, want %v", names, want)
	}
}

func TestDefaultsLeaveTheTemplateWhoeverCreatedIt(t *testing.T) {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main", UID: "etcd"}}
	s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}}
	s.Set = render.StatefulSet(render.Params{Names: s.Names, Defaults: render.AllDefaults}, 3)
	server := fake.NewClientBuilder().WithReturnManagedFields().Build()
	if err := server.Create(t.Context(), s.Set.DeepCopy(), client.FieldOwner("backup-tool")); err != nil {
		t.Fatal(err)
	}
	a := &Applier{State: s, Memory: Memory{}, Client: server, Live: server}
	if _, err := a.Apply(t.Context(), render.StatefulSet(render.Params{Names: s.Names}, 3)); err != nil {
		t.Fatal(err)
	}
	got := &appsv1.StatefulSet{}
	if err := server.Get(t.Context(), client.ObjectKeyFromObject(s.Set), got); err != nil {
		t.Fatal(err)
	}
	if pod := got.Spec.Template.Spec; pod.PriorityClassName != "" || len(pod.Containers[0].Resources.Requests) > 0 {
		t.Errorf("the template has kept the class %q and the requests %v", pod.PriorityClassName, pod.Containers[0].Resources.Requests)
	}
}
