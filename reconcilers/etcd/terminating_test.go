package etcd

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
)

func (l *life) mustDelete(o client.Object) {
	l.t.Helper()
	if err := l.apiStore.Delete(l.t.Context(), o); err != nil {
		l.t.Fatal(err)
	}
}

func (l *life) mustChange(g *admission, asked ...edits.Edit) {
	l.t.Helper()
	if !l.change(g, asked) {
		l.fatal("the change was refused")
	}
}

func (l *life) fatal(why string) {
	l.t.Helper()
	l.t.Fatalf("%s\n%s\n%s", why, strings.Join(l.story, "\n"), edits.Says(l.etcd().Status))
}

// passWithQuorum fails if the cluster is without a quorum after any of these passes.
func (l *life) passWithQuorum(passes int) {
	l.t.Helper()
	for range passes {
		if l.pass(); !l.quorate() {
			l.fatal("the quorum is lost")
		}
	}
}

func (l *life) wantError(code v1alpha1.ErrorCode, says string) {
	l.t.Helper()
	if !slices.ContainsFunc(l.etcd().Status.LastErrors, func(e v1alpha1.LastError) bool { return e.Code == code && strings.Contains(e.Description, says) }) {
		l.fatal("no " + string(code) + " that says " + says)
	}
}

func (l *life) wantNewVolumes() {
	l.t.Helper()
	l.passWithQuorum(longest)
	for _, claim := range all[*corev1.PersistentVolumeClaim](l.apiStore) {
		if !claim.DeletionTimestamp.IsZero() {
			l.fatal(claim.Name + " is still Terminating")
		}
	}
	if lacking := l.lacking(); len(lacking) > 0 || len(l.etcd().Status.LastErrors) > 0 {
		l.fatal("the Etcd is not as asked")
	}
}

func TestMembersWithTerminatingPVCsAreReplacedInTurn(t *testing.T) {
	g := newGate(t)
	for name, meanwhile := range map[string][]edits.Edit{
		"alone": nil, "during a rollout": {edits.ClientPort(4001)}, "during a scale-out": {edits.Replicas(5)},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			for i := range 3 {
				l.mustDelete(l.claim(i))
			}
			l.mustChange(g, meanwhile...)
			l.passWithQuorum(1)
			l.wantError(v1alpha1.ErrVolumeTerminating, "data-main-0, data-main-1, data-main-2")
			if least := one[*policyv1.PodDisruptionBudget](l.apiStore, "main").Spec.MinAvailable.IntValue(); least < 3 {
				t.Errorf("the budget keeps %d pods, so it allows an eviction", least)
			}
			l.wantNewVolumes()
		})
	}
}

func TestScaleInKeepsTheLastingVolumes(t *testing.T) {
	l := settledLife(t, 3)
	l.mustDelete(l.claim(0))
	l.mustChange(newGate(t), edits.Replicas(1))
	l.wantNewVolumes()
}

func TestOnlyMemberWithATerminatingPVC(t *testing.T) {
	g, l := newGate(t), settledLife(t, 1)
	l.mustDelete(l.claim(0))
	l.mustChange(g, edits.Label("example.com/team"))
	l.passWithQuorum(waits)
	l.wantError(v1alpha1.ErrVolumeTerminating, "kubectl scale -n plant etcd/main --replicas=3")
	l.mustChange(g, edits.Replicas(3))
	l.wantNewVolumes()
}

func TestHibernationWaitsForTerminatingPVCs(t *testing.T) {
	g, l := newGate(t), settledLife(t, 3)
	l.mustDelete(l.claim(0))
	l.mustDelete(l.claim(2))
	l.mustChange(g, edits.Replicas(0))
	l.passWithQuorum(waits)
	l.wantError(v1alpha1.ErrVolumeTerminating, "set spec.replicas back to 3")
	l.mustChange(g, edits.Replicas(3))
	l.wantNewVolumes()

	l.mustDelete(l.claim(1)) // The other two are a quorum.
	l.mustChange(g, edits.Replicas(0))
	l.pass()
	if *one[*appsv1.StatefulSet](l.apiStore, "main").Spec.Replicas != 0 {
		l.fatal("hibernation waits for data that is not needed")
	}
}

func TestCrashingPodKeepsItsTerminatingPVC(t *testing.T) {
	l := settledLife(t, 1)
	before := one[*corev1.Pod](l.apiStore, "main-0").UID
	l.mustDelete(l.claim(0))
	l.diskOf(0).stale = true
	for range waits {
		l.pass()
	}
	if one[*corev1.Pod](l.apiStore, "main-0").UID != before {
		l.fatal("the pod was restarted")
	}
}
