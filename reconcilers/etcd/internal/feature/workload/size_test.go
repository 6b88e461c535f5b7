package workload

import (
	"slices"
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

func TestSurplusPVCs(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*state.Observed)
		want   []string
	}{
		{"the member has left", func(*state.Observed) {}, []string{"data-main-2"}},
		{"the member is still listed", func(s *state.Observed) { s.View = healthy().View }, nil},
		{"no member list", func(s *state.Observed) { s.View = nil }, nil},
		{"no scale operation", func(s *state.Observed) { s.Etcd.Status.ScaleOperation = nil }, nil},
		{"a scale-out", func(s *state.Observed) { s.Etcd.Status.ScaleOperation.Type = v1alpha1.ScaleOut }, nil},
		{"hibernation", func(s *state.Observed) { s.Etcd.Spec.Replicas, s.View.Members = new(int32(0)), nil }, nil},
		{"already deleted", func(s *state.Observed) { s.PVCs[2].DeletionTimestamp = new(s.Now()) }, nil},
	} {
		s := healthy()
		s.Etcd.Spec.Replicas, s.View.Members = new(int32(2)), s.View.Members[:2]
		s.Etcd.Status.ScaleOperation = &v1alpha1.ScaleOperation{Type: v1alpha1.ScaleIn}
		tt.change(s)
		var got []string
		for _, pvc := range surplusPVCs(s) {
			got = append(got, pvc.Name)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestHasUnusedPVC(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*state.Observed)
		want   bool
	}{
		{"created by this scale-out", func(*state.Observed) {}, true},
		{"older than the scale-out", func(s *state.Observed) { s.Etcd.Status.ScaleOperation.StartedAt = s.Now() }, false},
		{"its member is listed", func(s *state.Observed) { s.View = healthy().View }, false},
		{"no member list", func(s *state.Observed) { s.View = nil }, false},
		{"no scale-out", func(s *state.Observed) { s.Etcd.Status.ScaleOperation = nil }, false},
	} {
		s := healthy()
		s.View.Members = s.View.Members[:2]
		s.Etcd.Status.ScaleOperation = &v1alpha1.ScaleOperation{Type: v1alpha1.ScaleOut}
		tt.change(s)
		got := hasUnusedPVC(s, 2)
		if got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
