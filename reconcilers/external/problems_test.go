package external

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd"
)

// wantProblem returns the only problem, which exactly these conditions have.
func wantProblem(t *testing.T, e *v1alpha1.ExternalEtcd, cause string, kinds ...string) v1alpha1.Problem {
	t.Helper()
	all := e.Status.Problems
	if len(all) != 1 || !strings.Contains(all[0].Cause, cause) || !slices.Equal(all[0].Conditions, kinds) {
		t.Fatalf("got %+v, want only %q in %v", all, cause, kinds)
	}
	return all[0]
}

func TestSplitIsOneCriticalProblemUntilItEnds(t *testing.T) {
	w := newWorld(t)
	w.revision = 70
	w.check(0)
	w.strays["etcd-2"] = etcd.ProbeResult{ClusterID: 0xc2, MemberID: 9, Revision: 3, Members: []etcd.Listed{{ID: 9}}}
	p := wantProblem(t, w.check(time.Second), "split", v1alpha1.ConditionReady, v1alpha1.ConditionClusterSplit)
	const detail = "Quorate protects cluster c1 at revision 70 in pods etcd-0, etcd-1. " +
		"The other side is cluster c2 at revision 3 in pod etcd-2."
	if p.Severity != v1alpha1.SeverityCritical || p.Detail != detail ||
		!strings.Contains(p.Message, "pvc/disk-etcd-2 pod/etcd-2 quorate.dev/") {
		t.Errorf("got %+v", p)
	}
	clear(w.strays)
	if e := w.check(time.Second); meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionClusterSplit) != nil {
		t.Errorf("got %+v", e.Status.Problems)
	}
}

func TestLostServiceIsAProblemOfAReadyCluster(t *testing.T) {
	w := newWorld(t)
	w.check(0)
	must(t, w.Client.Delete(t.Context(), &corev1.Service{ObjectMeta: named("peers")}))
	e := w.check(renewEvery)
	w.want(e, allWell, allHealthy)
	wantProblem(t, e, "Service peers does not exist", v1alpha1.ConditionServiceUnavailable)
}

func TestServiceThatHasMovedToOtherPodsIsNoProblem(t *testing.T) {
	w, service := newWorld(t), &corev1.Service{ObjectMeta: named("peers")}
	service.Spec.Selector = map[string]string{"app": "new"}
	must(t, w.Client.Update(t.Context(), service))
	wantProblem(t, w.check(0), "Service peers has no endpoints", v1alpha1.ConditionServiceUnavailable)

	pod := &corev1.Pod{ObjectMeta: named("new-0")}
	pod.Labels = service.Spec.Selector
	must(t, w.Client.Create(t.Context(), pod))
	if all := w.check(time.Second).Status.Problems; len(all) > 0 {
		t.Errorf("got %+v", all)
	}
}

func TestRiskPromisesNoMoreThanTheGateDoes(t *testing.T) {
	const protected = "Pods. The volumes stay protected."
	for want, c := range map[string]struct {
		outcome   external.Outcome
		overrides []v1alpha1.Override
	}{
		protected: {},
		protected + " Neither holds for the objects in status.overrides.": {overrides: []v1alpha1.Override{{}}},
		"The gate only warns of dangerous requests.":                      {outcome: external.Outcome{IsWarning: true}},
		"The gate checks no request.":                                     {outcome: external.Outcome{Err: external.ErrOff}},
	} {
		check := &check{object: &v1alpha1.ExternalEtcd{Status: v1alpha1.ExternalEtcdStatus{Overrides: c.overrides}}}
		if got := check.gateRisk("Pods.", c.outcome); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNoCommandIsCutShort(t *testing.T) {
	long := conditions.Run("Run", strings.Repeat("x", conditions.MaxMessage/2))
	if p := fit(v1alpha1.Problem{Cause: "Broken.", Steps: slices.Repeat(long, 3)}); len(p.Steps) != 3 || strings.Contains(p.Message, "xx") ||
		!strings.Contains(p.Message, "status.problems") {
		t.Errorf("got the message %q and %d steps", p.Message, len(p.Steps))
	}
	for _, steps := range [][]v1alpha1.ProblemStep{slices.Repeat(long, 33), conditions.Run("Run", strings.Repeat(long[0].Command, 3))} {
		if p := fit(v1alpha1.Problem{Cause: "Broken.", Steps: steps}); len(p.Steps) != 1 || p.Steps[0].Command != "" {
			t.Errorf("got %d steps", len(p.Steps))
		}
	}
}
