package etcd

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

var preferred = edits.Edit{Name: "antiAffinity: Preferred", Do: func(s *v1alpha1.EtcdSpec) {
	s.Pod = &v1alpha1.PodSettings{AntiAffinity: v1alpha1.AntiAffinityPreferred}
}}

func lifeOnNodes(t *testing.T, replicas int32, nodes int) *life {
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: &replicas, Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}})
	l.nodes = nodes
	for range waits {
		l.pass()
	}
	return l
}

func (l *life) wantUnschedulable(says string) {
	l.t.Helper()
	stalled := meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionStalled)
	if stalled == nil || stalled.Reason != v1alpha1.ReasonUnschedulable || !strings.Contains(stalled.Message, says) {
		l.fatal("the Etcd is not Stalled with " + says)
	}
}

func (l *life) wantAsAsked() {
	l.t.Helper()
	if broken := l.settle(); broken != "" || len(l.lacking()) > 0 {
		l.fatal("the Etcd is not as asked: " + broken)
	}
}

func TestScaleOutWithoutNodes(t *testing.T) {
	for name, restart := range map[string]func(*life){
		"a voter restarts": func(l *life) { l.mustDelete(one[*corev1.Pod](l.apiStore, "main-1")) },
		"two voters lose their nodes while no manager runs": func(l *life) {
			l.mustDelete(one[*corev1.Pod](l.apiStore, "main-0"))
			l.mustDelete(one[*corev1.Pod](l.apiStore, "main-1"))
			l.kubernetes()
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, l := newGate(t), lifeOnNodes(t, 3, 3)
			l.mustChange(g, edits.Replicas(5))
			l.passWithQuorum(4) // a minute
			l.wantUnschedulable("main-3, main-4: 0/3 nodes are available.")
			restart(l)
			for range 4 {
				l.pass()
				l.wantUnschedulable("set spec.replicas back to 3")
			}
			if !l.up(0) || !l.up(1) {
				l.fatal("a voter has no node")
			}
			l.mustChange(g, edits.Replicas(3))
			l.wantAsAsked()
		})
	}
}

func TestScaleOutGoesOnWhenNodesAreAdded(t *testing.T) {
	l := lifeOnNodes(t, 3, 3)
	l.mustChange(newGate(t), edits.Replicas(5))
	l.passWithQuorum(waits)
	l.nodes = 5
	l.wantAsAsked()
}

func TestThreeMembersOnOneNode(t *testing.T) {
	g := newGate(t)
	created := lifeOnNodes(t, 3, 1)
	created.wantUnschedulable("spec.pod.antiAffinity: Preferred")
	created.mustChange(g, preferred)
	created.wantAsAsked()

	grown := lifeOnNodes(t, 1, 1)
	grown.mustChange(g, preferred, edits.Replicas(3))
	grown.wantAsAsked()
}

// The initial members are fixed by then, so the ones beyond spec.replicas have to start before they can be removed.
func TestScaleInBeforeTheClusterHasFormed(t *testing.T) {
	l, g := lifeWithSettings(t, v1alpha1.EtcdConfig{}), newGate(t)
	l.mustChange(g, edits.Class("missing"))
	l.passFor(time.Minute)
	l.mustChange(g, edits.Replicas(1))
	l.passFor(time.Minute)
	l.mustChange(g, edits.Class(edits.DefaultClass))
	l.wantAsAsked()
}

// Stalled repeats what Quorate or Ready say of the same pods, and sharing a node helps only if the volumes are not the obstacle.
func TestStalledScaleOutIsOneProblem(t *testing.T) {
	const share = "spec.pod.antiAffinity: Preferred"
	for name, c := range map[string]struct {
		stall        func(*testing.T) *life
		says         string
		advisesShare bool
	}{
		"a creation without its StorageClass": {func(t *testing.T) *life {
			l := lifeWithSettings(t, v1alpha1.EtcdConfig{})
			l.mustChange(newGate(t), edits.Class(edits.MissingClass))
			return l
		}, "1. Check spec.storage.class", false},
		"a scale-out without its StorageClass": {func(t *testing.T) *life {
			l := lifeOnNodes(t, 3, 5)
			l.mustChange(newGate(t), edits.Class(edits.MissingClass), edits.Replicas(5))
			return l
		}, "1. Check spec.storage.class", false},
		"a creation without nodes": {func(t *testing.T) *life { return lifeOnNodes(t, 3, 1) }, "1. Each member needs its own node", true},
		"a scale-out without nodes": {func(t *testing.T) *life {
			l := lifeOnNodes(t, 3, 3)
			l.mustChange(newGate(t), edits.Replicas(5))
			return l
		}, "1. Each member needs its own node", true},
	} {
		t.Run(name, func(t *testing.T) {
			l := c.stall(t)
			l.declareOpen()
			l.passFor(time.Minute)
			for _, when := range []string{"at first", "after the progress deadline"} {
				e := l.etcd()
				stalled := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionStalled)
				if stalled == nil {
					l.fatal("the Etcd is not Stalled " + when)
					return
				}
				if stalled.Reason == v1alpha1.ReasonUnschedulable && strings.Contains(stalled.Message, share) != c.advisesShare {
					t.Errorf("Stalled says %q; want advice to share a node: %t", stalled.Message, c.advisesShare)
				}
				output := statusScreen(e)
				if strings.Count(output, "Problem: ") != 1 || !strings.Contains(output, "stalled") {
					t.Errorf("%s: want one problem, which says that the Etcd is stalled:\n%s", when, output)
				}
				statusscreen.Check(t, output, "kubectl ", c.says)
				l.passFor(11 * time.Minute)
			}
		})
	}
}
