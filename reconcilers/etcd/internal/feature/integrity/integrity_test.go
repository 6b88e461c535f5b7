package integrity

import (
	"slices"
	"strings"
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

// dispute gives member 1 other data than members 2 and 3, and chooses that of member 1.
func dispute(s *state.Observed) {
	s.Etcd.Status.Repair = v1alpha1.RepairStatus{DataDisputed: true, DisputedSince: s.Now(), DataGroups: []v1alpha1.DataGroup{{Members: formatIDs([]uint64{1})}, {Members: formatIDs([]uint64{2, 3})}}}
	_, choice, _ := strings.Cut(guard.TrustCommand(s.Etcd, etcdclient.FormatID(1)), v1alpha1.AnnotationTrustMember+"=")
	s.Etcd.Annotations = map[string]string{v1alpha1.AnnotationTrustMember: strings.Fields(choice)[0]}
}

func TestNextUntrusted(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*state.Observed)
		want   string
	}{
		{"the first member with other data", func(*state.Observed) {}, "main-1"},
		{"nobody has chosen", func(s *state.Observed) { s.Etcd.Annotations = nil }, ""},
		{"a repair is under way", func(s *state.Observed) { s.Etcd.Status.Repair.CorruptMembers = formatIDs([]uint64{2}) }, ""},
		{"the quorum needs both", func(s *state.Observed) { s.View.Members[0].Healthy = false }, ""},
		{"the quorum does not need one that is down", func(s *state.Observed) { s.View.Members[2].Healthy = false }, "main-2"},
	} {
		s := healthy()
		dispute(s)
		tt.change(s)
		m, _ := nextUntrusted(s)
		got := m.Name
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestWhoseDataCounts(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*state.Observed)
		want   []uint64
	}{
		{"all were confirmed", func(*state.Observed) {}, []uint64{1, 2, 3}},
		{"one has restarted, and may have received a copy", func(s *state.Observed) { s.Pods[1].UID = "new" }, []uint64{1, 3}},
		{"one is out of touch", func(s *state.Observed) { s.View.Members[0].Healthy = false }, []uint64{2, 3}},
		{"one is corrupt", func(s *state.Observed) { s.Etcd.Status.Repair.CorruptMembers = formatIDs([]uint64{3}) }, []uint64{1, 2}},
		{"no majority overrules a choice", func(s *state.Observed) {
			confirmed := s.Etcd.Status.Repair.IndependentMembers
			dispute(s)
			s.Etcd.Status.Repair.IndependentMembers = confirmed
		}, nil},
	} {
		s := healthy()
		recordIndependent(s, &Memory{revision: latest}, &s.Etcd.Status.Repair, []uint64{1, 2, 3})
		tt.change(s)
		forgetOutdated(s, &Memory{}, &s.Etcd.Status.Repair)
		got := historyOf(s).Independent
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
