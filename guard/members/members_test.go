package members

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
)

// The rules' cases and the explorations in webhooks and reconcilers/external test the list through its verdicts. These tests have what
// no verdict shows.

var noon = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)

func named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, UID: types.UID("uid-" + name)}
}

// chart returns three healthy members, whose pods have been ready for an hour.
func chart() *State {
	s := &State{
		External: &v1alpha1.ExternalEtcd{}, Now: noon,
		StatefulSet: &appsv1.StatefulSet{ObjectMeta: named("etcd"), Spec: appsv1.StatefulSetSpec{Replicas: new(int32(3))}},
	}
	status := &s.External.Status
	status.MembersCheckedAt, status.PodsCheckedAt = metav1.NewTime(noon), metav1.NewTime(noon)
	status.StatefulSet = &v1alpha1.ExternalStatefulSet{Replicas: 3, ClaimTemplates: []string{"data"}}
	for i := range 3 {
		pod := &corev1.Pod{ObjectMeta: named(fmt.Sprint("etcd-", i)), Spec: corev1.PodSpec{NodeName: fmt.Sprint("node-", i)}}
		pod.Status.Conditions = []corev1.PodCondition{
			{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(noon.Add(-time.Hour))},
		}
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
		pvc := &corev1.PersistentVolumeClaim{ObjectMeta: named("data-" + pod.Name), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: pod.Name}}
		s.Pods, s.PVCs = append(s.Pods, pod), append(s.PVCs, pvc)
		voter := v1alpha1.EtcdMember{ID: v1alpha1.HexID(fmt.Sprint("a", i)), Name: pod.Name, Role: v1alpha1.RoleVoter, Healthy: true}
		status.Members = append(status.Members, v1alpha1.ExternalEtcdMember{EtcdMember: voter, Pod: pod.Name, PodUID: pod.UID})
		status.Pods = append(status.Pods, v1alpha1.ExternalEtcdPod{Name: pod.Name, UID: pod.UID, Answer: v1alpha1.AnswerMember, Steady: true})
	}
	return s
}

// answer gives each pod a steady answer. It leaves the manager without a member list unless a member is healthy.
func (s *State) answer(answers ...v1alpha1.PodAnswer) {
	status := &s.External.Status
	status.MembersCheckedAt = metav1.Time{}
	for i, a := range answers {
		if status.Pods[i].Answer, status.Members[i].Healthy = a, a == v1alpha1.AnswerMember; status.Members[i].Healthy {
			status.MembersCheckedAt = metav1.NewTime(noon)
		}
	}
}

func (s *State) makeUnready(ordinals ...int) {
	for _, i := range ordinals {
		s.Pods[i].Status.Conditions[0].Status = corev1.ConditionFalse
	}
}

func describe(c Cluster) string {
	var words []string
	for _, m := range c.Members {
		words = append(words, map[[2]bool]string{{true, true}: "counted", {true, false}: "maybe", {}: "down"}[[2]bool{m.MayServe, m.IsCountedOn}])
	}
	if c.IsQuorumLost {
		words = append(words, "lost")
	}
	return strings.Join(words, " ")
}

func TestWhatTheManagerCannotSeeIsNotDown(t *testing.T) {
	const member, denied, noLeader, none = v1alpha1.AnswerMember, v1alpha1.AnswerDenied, v1alpha1.AnswerNoLeader, v1alpha1.AnswerNone
	for _, c := range []struct {
		name   string
		change func(*State)
		want   string
	}{
		{"all answer", func(*State) {}, "counted counted counted"},
		{"two ready pods are silent", func(s *State) { s.answer(member, none, none) }, "counted maybe maybe"},
		{"an unready pod is silent", func(s *State) { s.answer(member, member, none); s.makeUnready(2) }, "counted counted down"},
		{"the quorum needs one of two unready pods", func(s *State) { s.answer(member, none, none); s.makeUnready(1, 2) }, "counted maybe maybe"},
		{"all are silent", func(s *State) { s.answer(none, none, none) }, "counted counted counted"},
		{"two of those are unready", func(s *State) { s.answer(none, none, none); s.makeUnready(1, 2) }, "counted down down"},
		{"two of those have crashed", func(s *State) {
			s.answer(none, none, none)
			s.makeUnready(1, 2)
			s.Pods[1].Status.ContainerStatuses, s.Pods[2].Status.ContainerStatuses = nil, nil
		}, "counted down down lost"},
		{"the probes have the old password too", func(s *State) { s.answer(denied, denied, denied); s.makeUnready(0, 1, 2) },
			"counted counted counted"},
		{"a pod is silent beside two that deny access", func(s *State) { s.answer(denied, denied, none) }, "counted counted maybe"},
		{"one has no leader", func(s *State) { s.answer(noLeader, none, none) }, "down maybe maybe"},
		{"it confirms that an unready pod is down", func(s *State) { s.answer(noLeader, none, none); s.makeUnready(1) }, "down down maybe lost"},
		{"two have no leader", func(s *State) { s.answer(noLeader, noLeader, none) }, "down down maybe lost"},
		{"an election", func(s *State) {
			s.answer(noLeader, noLeader, none)
			s.External.Status.Pods[0].Steady, s.External.Status.Pods[1].Steady = false, false
		}, "maybe maybe maybe"},
		{"those answers are outdated", func(s *State) { s.answer(noLeader, noLeader, none); s.Now = noon.Add(MaxStatusAge) },
			"counted counted counted"},
		{"a pod has restarted since", func(s *State) { s.Pods[2].Status.ContainerStatuses[0].RestartCount++ }, "counted counted maybe"},
		{"a pod has other data", func(s *State) { s.answer(denied, denied, denied); s.External.Status.Pods[2].Diverged = true },
			"counted counted maybe"},
		{"the list is longer than the cluster", func(s *State) {
			s.answer(none, none, none)
			s.StatefulSet.Spec.Replicas, s.Pods = new(int32(1)), s.Pods[:1]
		}, "counted down down"},
	} {
		s := chart()
		if c.change(s); describe(Of(s)) != c.want {
			t.Errorf("%s: got %q, want %q", c.name, describe(Of(s)), c.want)
		}
	}
}

func TestDisruptions(t *testing.T) {
	node := &corev1.Node{ObjectMeta: named("node-1")}
	for _, c := range []struct {
		name   string
		change func(*State)
		want   string
	}{
		{"a pod", func(s *State) { s.Request.Old = s.Pods[1] }, "[{etcd-1 uid-etcd-1}]"},
		{"a pod that may come up", func(s *State) { s.answer("None", "None", "None"); s.makeUnready(1); s.Request.Old = s.Pods[1] },
			"[{etcd-1 uid-etcd-1}]"},
		{"a forged pod", func(s *State) { s.Request.Old = &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "etcd-1"}} }, "[]"},
		{"a PVC", func(s *State) { s.Request.Old = s.PVCs[1] }, "[{etcd-1 uid-data-etcd-1}]"},
		{"a forged PVC", func(s *State) {
			s.Request.Old = &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: "data-etcd-1"}}
		}, "[]"},
		{"a volume", func(s *State) { s.Request.Old = &corev1.PersistentVolume{ObjectMeta: named("etcd-1")} }, "[{etcd-1 uid-data-etcd-1}]"},
		{"a Node", func(s *State) { s.Request.Old = node }, "[{etcd-1 uid-etcd-1}]"},
		{"a Node without a quorum", func(s *State) { s.Request.Old, s.Pods = node, s.Pods[1:2] }, "[]"},
		{"a Node whose pod is going", func(s *State) { s.Request.Old, s.Pods[1].DeletionTimestamp = node, new(metav1.NewTime(noon)) }, "[]"},
		{"an override", func(s *State) {
			s.Request.Old, s.Pods[1].Annotations = s.Pods[1], map[string]string{v1alpha1.AnnotationSkipProtection: "true"}
		}, "[]"},
		{"one of two members", func(s *State) {
			s.Request.Old, s.StatefulSet.Spec.Replicas, s.External.Status.Members = s.Pods[1], new(int32(2)), s.External.Status.Members[:2]
		}, "[]"},
	} {
		s := chart()
		if c.change(s); fmt.Sprint(s.Disruptions()) != c.want {
			t.Errorf("%s: got %v, want %s", c.name, s.Disruptions(), c.want)
		}
	}
}
