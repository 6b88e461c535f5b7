package snapshots

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// healthy returns an Etcd with three healthy voters on etcd 3.6.16. Their IDs are 1 to 3.
func healthy() *state.Observed {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(3)), Etcd: &v1alpha1.EtcdConfig{}}}
	e.Status.ClusterID, e.Status.Version = "c1", "3.6.16"
	s := &state.Observed{
		Etcd: e, Names: render.Names{Etcd: e}, Clock: clocktesting.NewFakePassiveClock(time.Unix(1e9, 0)),
		EtcdImage: "etcd:v{version}", View: &etcdclient.View{ClusterVersion: "3.6.0"},
	}
	s.Set = render.StatefulSet(render.Params{Names: s.Names, EtcdImage: "etcd:v3.6.16"}, 3)
	for i, slot := range s.Names.Slots(3) {
		pod, pvc := corev1.Pod{ObjectMeta: s.Names.Meta(slot.Name)}, render.PVC(s.Names, i)
		pod.Status.Conditions, pvc.Status.Phase = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}, corev1.ClaimBound
		s.Pods, s.PVCs = append(s.Pods, pod), append(s.PVCs, *pvc)
		s.View.Members = append(s.View.Members, guard.Member{ID: uint64(i + 1), Name: slot.Name, PeerURLs: slot.PeerURLs, Started: true, Healthy: true, Version: "3.6.16"})
	}
	return s
}

func TestRiskyChange(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*state.Observed)
		want   string
	}{
		{"no change", func(*state.Observed) {}, ""},
		{"hibernation", func(s *state.Observed) { s.Etcd.Spec.Replicas = new(int32(0)) }, "sleep"},
		{"a scale-in", func(s *state.Observed) {
			s.Etcd.Status.ScaleOperation = &v1alpha1.ScaleOperation{Type: v1alpha1.ScaleIn, To: 1}
		}, "the scale-in to 1 members"},
		{"a scale-out", func(s *state.Observed) {
			s.Etcd.Status.ScaleOperation = &v1alpha1.ScaleOperation{Type: v1alpha1.ScaleOut}
		}, ""},
		{"an upgrade", func(s *state.Observed) { s.Etcd.Spec.Etcd.Version = "3.7.0" }, "the change to etcd:v3.7.0"},
		{"a downgrade", func(s *state.Observed) { s.Etcd.Spec.Etcd.Version = "3.5.30" }, "the downgrade for etcd:v3.5.30"},
		{"no cluster yet", func(s *state.Observed) { s.Etcd.Status.ClusterID, s.Etcd.Spec.Etcd.Version = "", "3.7.0" }, ""},
	} {
		s := healthy()
		tt.change(s)
		got, _ := riskyChange(s, false)
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
