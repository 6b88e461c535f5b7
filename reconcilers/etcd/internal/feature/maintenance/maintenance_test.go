package maintenance

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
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

// A member that defragments serves nothing, so only a full database may interrupt other work.
func TestWhenMaintenanceActs(t *testing.T) {
	for _, tt := range []struct {
		name string
		full bool
		out  state.Outcome
		want bool
	}{
		{"nothing else is going on", false, state.Outcome{}, true},
		{"another step is busy, and has no text", false, state.Outcome{Activity: state.Activity{InProgress: true}}, false},
		{"a hold", false, state.Outcome{ChangesHeld: true}, false},
		{"a full database during a hold", true, state.Outcome{ChangesHeld: true, Activity: state.Activity{InProgress: true}}, true},
	} {
		s, interlock := healthy(), &closedInterlock{}
		s.View.Members[0].DatabaseSize, s.View.Members[0].DatabaseInUse = 1<<30, 1<<20
		if tt.full {
			s.View.Alarms = map[uint64][]string{1: {"NOSPACE"}}
		}
		r := &Reconciler{State: s, Out: &tt.out, Memory: &Memory{sparseSince: time.Unix(1, 0)}, Act: act.New(s, &tt.out, &act.Memory{}, act.Clients{Interlock: interlock})}
		if err := r.CompactAndDefragment(t.Context()); err != nil || interlock.asked != tt.want {
			t.Errorf("%s: began an action: %t, want %t (error: %v)", tt.name, interlock.asked, tt.want, err)
		}
	}
}

// closedInterlock refuses every action, and records that one was begun.
type closedInterlock struct{ asked bool }

func (c *closedInterlock) Wait(context.Context, string, string) (string, error) {
	c.asked = true
	return "Kubernetes is being restored.", nil
}

func TestRunningQuota(t *testing.T) {
	for _, tt := range []struct {
		name           string
		template       int64
		pods           [3]int64
		fullSize, want int64
	}{
		{"all pods have the new quota", 200, [3]int64{200, 200, 200}, 100, 200},
		{"a pod has the quota at which the database was full", 200, [3]int64{200, 200, 100}, 100, 100},
		{"the StatefulSet has the old quota too", 100, [3]int64{100, 100, 100}, 100, 100},
		{"the database is not full", 200, [3]int64{200, 200, 100}, 0, 200},
	} {
		s := healthy()
		s.Etcd.Spec.Etcd.QuotaBackendBytes = new(int64(200))
		s.Set = render.StatefulSet(render.Params{Names: s.Names, Quota: tt.template}, 3)
		for i, quota := range tt.pods {
			s.Pods[i].Annotations = render.StatefulSet(render.Params{Names: s.Names, Quota: quota}, 3).Spec.Template.Annotations
		}
		if got := runningQuota(s, tt.fullSize); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestNoTrialWhileChangesAreHeld(t *testing.T) {
	for _, held := range []bool{false, true} {
		r := &Reconciler{State: healthy(), Out: &state.Outcome{ChangesHeld: held}, Memory: &Memory{}}
		if due := r.isTrialDue(); due == held {
			t.Errorf("changes are held: %t, and a trial is due: %t", held, due)
		}
	}
}
