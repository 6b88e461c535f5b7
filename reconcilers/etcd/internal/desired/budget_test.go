package desired

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// side is one of two Etcds that share a cluster. Both have the same name, and so have their members.
type side struct {
	etcd    *v1alpha1.Etcd
	voters  []guard.Member
	pods    []corev1.Pod
	healthy int
}

// allSides returns the sides of up to five voters, with any of them down.
func allSides(namespace string, firstID uint64) (sides []side) {
	for size := int32(1); size <= 5; size++ {
		for down := range 1 << size {
			e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: new(size)}}
			s, names, id := side{etcd: e}, render.Names{Etcd: e}, firstID
			for i := range int(size) {
				pod, isUp := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: names.Pod(i)}}, down&(1<<i) == 0
				if isUp {
					pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
					s.healthy++
				}
				id++
				s.pods = append(s.pods, pod)
				urls := []string{names.PeerURL(pod.Name)}
				s.voters = append(s.voters, guard.Member{ID: id, Name: pod.Name, PeerURLs: urls, Started: true, Healthy: isUp})
			}
			sides = append(sides, s)
		}
	}
	return sides
}

func (s side) String() string { return fmt.Sprintf("%d of %d voters", s.healthy, len(s.voters)) }

// releasedBudget returns how many ready pods the PDB of releases up to 7e6178c2 lets go.
func (s side) releasedBudget() int { return max(0, s.healthy-guard.Quorum(len(s.voters))) }

// budgets returns how many ready pods the PDB lets go: if the manager knows the health of all the other
// side's voters, then of one fewer each time, and at last if it has no member list.
func (s side) budgets(other side) (budgets []int) {
	e := s.etcd.DeepCopy()
	observed := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Pods: s.pods}
	observed.View = &etcdclient.View{Members: slices.Concat(other.voters, s.voters)}
	record := func() { budgets = append(budgets, max(0, s.healthy-PDB(observed).Spec.MinAvailable.IntValue())) }
	record()
	for i, m := range other.voters {
		if m.Healthy {
			observed.View.Members[i].Healthy = false
			record()
		}
	}
	e.Status.ForeignMembers = state.ListedForeignMembers(observed)
	observed.View = nil
	record()
	return budgets
}

// Every state after some evictions is among the explored ones, so this also covers budgets that are computed again meanwhile.
func TestExplorationOfSharedBudgets(t *testing.T) {
	explored, targets := 0, allSides("new", 10)
	for _, source := range allSides("old", 0) {
		for _, target := range targets {
			spare := source.healthy + target.healthy - guard.Quorum(len(source.voters)+len(target.voters))
			if spare < 0 {
				continue
			}
			explored++
			budgets := source.budgets(target)
			own, other := slices.Max(budgets), slices.Max(target.budgets(source))
			switch {
			case own+other > spare:
				t.Fatalf("%s and %s can spare %d, but their budgets are %d and %d", source, target, spare, own, other)
			case own > source.releasedBudget():
				t.Fatalf("%s beside %s: a budget of %d is more than the released one", source, target, own)
			case own > 0 && own+target.releasedBudget() > spare:
				t.Fatalf("%s beside %s: a budget of %d leaves no room for the other side's released one", source, target, own)
			case budgets[0] < min(source.releasedBudget(), spare-target.releasedBudget()):
				t.Fatalf("%s beside %s: a budget of %d holds a drain without need", source, target, budgets[0])
			}
		}
	}
	t.Logf("%d splits with a quorum", explored)
}
