package etcd

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/reservation"
	"github.com/quorate/quorate/internal/testing/edits"
)

// These tests are about pods whose conditions say something else than etcd does, or will soon.

// reportDown makes the member list have a member as unhealthy for as long as its current pod exists. That pod stays ready.
func (l *life) reportDown(ordinal int) {
	name, uid := l.pod(ordinal).Name, l.pod(ordinal).UID
	l.alterEtcd(func(v *etcdclient.View) {
		if pod := l.pod(ordinal); pod != nil && pod.UID == uid {
			v.Members[slices.IndexFunc(v.Members, func(m guard.Member) bool { return m.Name == name })].Healthy = false
		}
	}, nil)
}

func TestBudgetDoesNotCountAMemberThatIsDown(t *testing.T) {
	for _, paused := range []bool{false, true} {
		t.Run(fmt.Sprint("paused ", paused), func(t *testing.T) {
			l := settledLife(t, 3)
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = paused })
			l.reportDown(1)
			l.pass()
			l.wantBudget(3)

			l.loseMemberList() // A manager that reaches nobody knows nothing about one member.
			l.pass()
			l.wantBudget(2)
		})
	}
}

func TestRollingUpdateRestartsAMemberThatIsDownBehindAReadyPod(t *testing.T) {
	l := settledLife(t, 3)
	l.reportDown(1) // The leader is main-0, so this pod is the first to be updated.
	down := l.pod(1).UID
	l.mustChange(newGate(t), edits.Label("example.com/team"))
	l.passFor(time.Minute)
	if pod := l.pod(1); pod != nil && pod.UID == down {
		l.fatal("the PDB has held the restart of the member that it does not count")
	}
}

func TestStatusConfirmsHealthyMembersWithUnreadyPods(t *testing.T) {
	l := settledLife(t, 3)
	if at := l.etcd().Status.MembersCheckedAt; !at.IsZero() {
		t.Fatalf("membersCheckedAt is %v although all pods are ready, so an idle Etcd would be written again and again", at)
	}
	l.setUnready("main-0", "main-1")
	for range 3 {
		l.clock.SetTime(l.clock.Now().Add(time.Minute))
		l.reconcileOnly(1)
		if age := l.clock.Since(l.etcd().Status.MembersCheckedAt.Time); age > 10*time.Second {
			t.Fatalf("membersCheckedAt is %v old", age)
		}
	}
	l.loseMemberList()
	l.reconcileOnly(1)
	if at := l.etcd().Status.MembersCheckedAt; !at.IsZero() {
		t.Errorf("membersCheckedAt is %v although the manager reaches nobody", at)
	}
}

const repairTaint = "example.com/repair"

// taintFor moves a pod with these tolerations to a Node that has a NoExecute taint.
func (l *life) taintFor(ordinal int, tolerations ...corev1.Toleration) *corev1.Node {
	node := l.addNode("tainted", corev1.ConditionTrue)
	node.Spec.Taints = []corev1.Taint{{Key: repairTaint, Effect: corev1.TaintEffectNoExecute}}
	l.pod(ordinal).Spec.NodeName, l.pod(ordinal).Spec.Tolerations = node.Name, tolerations
	return node
}

func TestPodStaysReservedWhileItsTolerationRunsOut(t *testing.T) {
	l := settledLife(t, 3)
	node := l.taintFor(0, corev1.Toleration{Key: repairTaint, TolerationSeconds: new(int64(3600))})
	l.pod(1).Spec.NodeName, l.pod(1).Spec.Tolerations = "other", l.pod(0).Spec.Tolerations
	l.passFor(5 * reservation.Lifetime)
	if open := l.reservations(); len(open) != 1 || open[0].Member != "main-0" {
		t.Fatalf("got the reservations %v, want one for main-0", open)
	}
	node.Spec.Taints = nil
	l.passFor(2 * reservation.Lifetime)
	if open := l.reservations(); len(open) != 0 {
		t.Errorf("got the reservations %v after the taint was removed", open)
	}
}

// The member may still vote, and the tainted one is about to stop.
func TestRestartBehindAReadyPodWaitsForOtherDisruptions(t *testing.T) {
	l := settledLife(t, 3)
	l.taintFor(2, corev1.Toleration{Key: repairTaint, TolerationSeconds: new(int64(3600))})
	l.addNode("free", corev1.ConditionTrue) // Otherwise the restart waits for a node.
	l.pass()
	l.reportDown(1)
	down := l.pod(1).UID
	l.mustChange(newGate(t), edits.Label("example.com/team"))
	l.passFor(time.Minute)
	if pod := l.pod(1); pod == nil || pod.UID != down {
		l.fatal("the rolling update has restarted a second member")
	}
}

func TestPodThatToleratesATaintForEverIsNotReserved(t *testing.T) {
	l := settledLife(t, 3)
	l.taintFor(0, corev1.Toleration{Operator: corev1.TolerationOpExists}, corev1.Toleration{Key: repairTaint,
		TolerationSeconds: new(int64(1))})
	l.pass()
	if open := l.reservations(); len(open) != 0 {
		t.Errorf("got the reservations %v, although Kubernetes goes by the first toleration", open)
	}
}
