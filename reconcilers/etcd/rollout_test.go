package etcd

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// The first pod with a template proves it; until then nobody else is restarted for it
// who could be missed later.
func TestNextToHeal(t *testing.T) {
	const (
		founding = iota
		quorate
		lost
	)
	all := map[int]standing{founding: {}, quorate: {formed: true, quorate: true}, lost: {formed: true}}
	old := podState{ready: true, serves: true, runs: true}
	idle, stuck := podState{runs: true}, podState{runs: true, silent: healAfter}
	down := podState{down: true}
	fresh := func(s podState) podState { s.fresh = true; return s }
	waiting := fresh(podState{held: true})
	trying, runs, proved := fresh(podState{}), fresh(podState{runs: true}), fresh(old)
	for _, c := range []struct {
		name   string
		all    int
		states []podState
		next   int
		waits  string
	}{
		{"all serve", quorate, []podState{old, old, old}, -1, ""},
		{"one is dead and goes first", quorate, []podState{old, old, idle}, 2, ""},
		{"the dead one did not heal", quorate, []podState{old, old, runs}, -1, "2"},
		{"a second dead one waits for the first", quorate, []podState{old, old, old, down, runs}, -1, "4"},
		{"a second dead one of a template that is proved", quorate, []podState{proved, old, old, down, runs}, 3, "4"},

		{"a new member joins only once the dead one is back", quorate, []podState{old, waiting, down, old}, 2, "1"},
		{"a new member joins by itself", quorate, []podState{old, waiting, old, old}, -1, "1"},

		{"the image exists nowhere, and no list is to be had", lost, []podState{trying, stuck, stuck}, -1, "0"},
		{"the image exists nowhere, and the others are down too", lost, []podState{trying, down, down}, -1, "0"},
		{"it runs, but never becomes ready: the last good ones stay", lost, []podState{runs, stuck, stuck}, -1, "0"},
		{"no list for a moment", lost, []podState{idle, idle, idle}, -1, ""},
		{"no quorum for long", lost, []podState{idle, stuck, stuck}, 1, ""},
		{"the correction goes to one that is down", lost, []podState{stuck, down, down}, 1, ""},
		{"and to the next one before there is a quorum", lost, []podState{stuck, runs, down}, 2, "1"},
		{"all are down for an older template", lost, []podState{down, down, down}, 0, ""},

		{"nothing has formed", founding, []podState{idle, idle, idle}, 0, ""},
		{"nothing has formed, and the first has yet to start", founding, []podState{trying, idle, down}, -1, "0"},
		{"nothing has formed, and the first runs", founding, []podState{runs, idle, down}, 2, "0"},
		{"nothing has formed, and two run", founding, []podState{runs, idle, runs}, 1, "2"},
		{"all have it", founding, []podState{runs, runs, runs}, -1, "2"},
	} {
		for i := range c.states {
			c.states[i].name = string(rune('0' + i))
		}
		if next, waits := nextToHeal(c.states, all[c.all]); next != c.next || waits != c.waits {
			t.Errorf("%s: restart %d and wait for %q, want %d and %q", c.name, next, waits, c.next, c.waits)
		}
	}
}

// An Etcd is not called ready before the last pod of an older template is replaced and ready,
// though its member may answer all the time.
func TestReadyAfterTheLastPodIsReplaced(t *testing.T) {
	c := told(func(*destroyedObjects) {})
	c.view = &etcdclient.View{ClusterID: 0xc1, Members: newDestroyedObjects().members}
	last := c.pods[2]
	old, unready := *last.DeepCopy(), *last.DeepCopy()
	old.Labels[appsv1.ControllerRevisionHashLabelKey] = "r1"
	old.DeletionTimestamp = ptr.To(metav1.NewTime(destroyedAt))
	unready.Status.Conditions = nil
	for _, look := range []struct {
		what string
		last []corev1.Pod
		want metav1.ConditionStatus
	}{
		{"before", []corev1.Pod{last}, metav1.ConditionTrue},
		{"the old pod is being deleted", []corev1.Pod{old}, metav1.ConditionFalse},
		{"there is no pod", nil, metav1.ConditionFalse},
		{"the new pod is not ready", []corev1.Pod{unready}, metav1.ConditionFalse},
		{"the new pod is ready", []corev1.Pod{last}, metav1.ConditionTrue},
	} {
		c.pods, c.rolling, c.doing = slices.Concat(c.pods[:2:2], look.last), false, ""
		if err := c.roll(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.quorate()
		c.ready()
		if got := c.Condition(v1alpha1.ConditionReady); got.Status != look.want || got.Status == metav1.ConditionFalse && got.Reason != v1alpha1.ReasonRollingOut {
			t.Errorf("%s: Ready is %s (%s: %s), want %s", look.what, got.Status, got.Reason, got.Message, look.want)
		}
	}
}
