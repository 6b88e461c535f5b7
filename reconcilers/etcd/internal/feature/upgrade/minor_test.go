package upgrade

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

func TestHoldMinorChange(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*state.Observed)
		want   bool
	}{
		{"an upgrade of a healthy cluster", func(*state.Observed) {}, false},
		{"an unhealthy member", func(s *state.Observed) { s.View.Members[0].Healthy = false }, true},
		{"a patch release may heal it", func(s *state.Observed) { s.View.Members[0].Healthy, s.Etcd.Spec.Etcd.Version = false, "3.6.17" }, false},
		{"a downgrade has converted no database", func(s *state.Observed) {
			s.Etcd.Spec.Etcd.Version, s.Etcd.Status.Downgrade, s.View.ClusterVersion = "3.5.30", "3.5.0", "3.5.0"
		}, true},
		{"a downgrade has converted all", func(s *state.Observed) {
			s.Etcd.Spec.Etcd.Version, s.Etcd.Status.Downgrade, s.View.ClusterVersion = "3.5.30", "3.5.0", "3.5.0"
			for i := range s.View.Members {
				s.View.Members[i].StorageVersion = "3.5.0"
			}
		}, false},
	} {
		s := healthy()
		s.Etcd.Spec.Etcd.Version = "3.7.0"
		tt.change(s)
		r := &Reconciler{State: s, Out: &state.Outcome{}}
		if err := r.HoldMinorChange(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := r.Out.ReleaseHeld
		if got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestIsDowngradeOver(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*state.Observed)
		want   bool
	}{
		{"the members still run the newer release", func(*state.Observed) {}, false},
		{"all run the older release", func(s *state.Observed) {
			for i := range s.View.Members {
				s.View.Members[i].Version = "3.5.30"
			}
		}, true},
		{"canceled in time", func(s *state.Observed) { s.Etcd.Spec.Etcd.Version = "3.6.16" }, true},
		{"canceled, but the template has the older release", func(s *state.Observed) {
			s.Etcd.Spec.Etcd.Version, s.Set = "3.6.16", render.StatefulSet(render.Params{Names: s.Names, EtcdImage: "etcd:v3.5.30"}, 3)
		}, false},
	} {
		s := healthy()
		s.Etcd.Spec.Etcd.Version, s.View.ClusterVersion = "3.5.30", "3.5.0"
		tt.change(s)
		got := isDowngradeOver(s, guard.ReleaseOf("3.5.0"))
		if got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
