package storage

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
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

func TestStaleUnboundPVCs(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*state.Observed)
		want   []int
	}{
		{"unbound, and older than the StatefulSet", func(*state.Observed) {}, []int{1}},
		{"no StatefulSet", func(s *state.Observed) { s.Set = nil }, []int{1}},
		{"bound", func(s *state.Observed) { s.PVCs[1].Status.Phase = corev1.ClaimBound }, nil},
		{"about to be bound to a retained volume", func(s *state.Observed) { s.PVCs[1].Spec.VolumeName = "retained" }, nil},
		{"created by this StatefulSet", func(s *state.Observed) { s.PVCs[1].CreationTimestamp = s.Now() }, nil},
		{"the StatefulSet is being deleted", func(s *state.Observed) { s.Set.DeletionTimestamp = new(s.Now()) }, nil},
	} {
		s := healthy()
		s.Set.CreationTimestamp, s.PVCs[1].Status.Phase = s.Now(), corev1.ClaimPending
		tt.change(s)
		got := staleUnboundPVCs(s)
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestCanReplaceMember(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*state.Observed)
		want   bool
	}{
		{"healthy", func(*state.Observed) {}, true},
		{"not asked for", func(s *state.Observed) { s.Etcd.Spec.Storage.OnResize = "" }, false},
		{"two members", func(s *state.Observed) { s.Etcd.Spec.Replicas = new(int32(2)) }, false},
		{"an unhealthy member", func(s *state.Observed) { s.View.Members[0].Healthy = false }, false},
		{"different data", func(s *state.Observed) { s.Etcd.Status.Repair.DataDisputed = true }, false},
		{"a scale operation", func(s *state.Observed) {
			s.Etcd.Status.ScaleOperation = &v1alpha1.ScaleOperation{Type: v1alpha1.ScaleIn}
		}, false},
		{"the template has the old size", func(s *state.Observed) { s.Etcd.Spec.Storage.Size = new(resource.MustParse("20Gi")) }, false},
	} {
		s := healthy()
		s.Etcd.Spec.Storage.OnResize = v1alpha1.ResizeReplace
		tt.change(s)
		got := canReplaceMember(s)
		if got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
