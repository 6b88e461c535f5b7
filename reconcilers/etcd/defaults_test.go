package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// The class and etcd's memory request of a pod with both defaults, with one, and with none.
const (
	bothDefaults = "quorate-etcd 256Mi"
	onlyPriority = "quorate-etcd 0"
	onlyRequests = " 256Mi"
	noDefaults   = " 0"
)

func requestedMemory(pods ...*corev1.Pod) (sum resource.Quantity) {
	for _, pod := range pods {
		sum.Add(resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{})[corev1.ResourceMemory])
	}
	return sum
}

func (l *life) refusePods(why string, applies func(*corev1.Pod) bool) {
	earlier := l.apiStore.podAdmission
	l.apiStore.podAdmission = func(pod *corev1.Pod) error {
		switch {
		case applies(pod):
			return apierrors.NewForbidden(corev1.Resource("pods"), pod.Name, errors.New(why))
		case earlier != nil:
			return earlier(pod)
		}
		return nil
	}
}

func (l *life) deletePriorityClass() {
	l.refusePods("no PriorityClass was found", func(pod *corev1.Pod) bool { return pod.Spec.PriorityClassName != "" })
}

func (l *life) limitMemoryRequests(amount string) {
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Name: "small"}}
	quota.Status.Hard = corev1.ResourceList{corev1.ResourceRequestsMemory: resource.MustParse(amount)}
	put(l.apiStore, quota)
	l.refusePods("failed quota: small: must specify requests.memory for: etcd", func(pod *corev1.Pod) bool {
		return pod.Spec.Containers[0].Resources.Requests.Memory().IsZero()
	})
	l.refusePods("exceeded quota: small", func(pod *corev1.Pod) bool {
		return new(requestedMemory(append(all[*corev1.Pod](l.apiStore), pod)...)).Cmp(resource.MustParse(amount)) > 0
	})
}

// fillLastNode leaves room for an agent on the third of three nodes.
func (l *life) fillLastNode() {
	nodes := l.apiStore.spareNodes()
	nodes[2].Status.Allocatable[corev1.ResourceMemory] = resource.MustParse("100Mi")
	l.apiStore.spareNodes = func() []corev1.Node { return nodes }
}

func newLifeOnThreeNodes(t *testing.T) *life {
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(int32(3)), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}})
	l.nodes = 3
	return l
}

// wantDefaults lets time pass, and checks that each member has got so many new pods, the last one with these defaults.
func (l *life) wantDefaults(want string, newPods int) {
	l.t.Helper()
	seen, created := map[types.UID]bool{}, map[string]int{}
	for pass := range 40 {
		for _, pod := range l.memberPods() {
			if !seen[pod.UID] && pass > 0 {
				created[pod.Name]++
			}
			seen[pod.UID] = true
		}
		l.pass()
	}
	l.wantReady()
	for _, pod := range l.memberPods() {
		got := fmt.Sprint(pod.Spec.PriorityClassName, " ", pod.Spec.Containers[0].Resources.Requests.Memory())
		if got != want || created[pod.Name] != newPods {
			l.fatal(fmt.Sprintf("%s has %q after %d new pods, want %q after %d", pod.Name, got, created[pod.Name], want, newPods))
		}
	}
}

func (l *life) wantOmitted(condition, words string) {
	l.t.Helper()
	if c := meta.FindStatusCondition(l.etcd().Status.Conditions, condition); c == nil || !strings.Contains(c.Message, words) {
		l.fatal(fmt.Sprintf("%s is %+v, want it to say %q", condition, c, words))
	}
}

// obstaclesToDefaults keep pods with a default from starting.
var obstaclesToDefaults = map[string]struct {
	add                    func(*life)
	want, condition, words string
}{
	"missing class": {(*life).deletePriorityClass, onlyRequests, v1alpha1.ConditionPriorityOmitted, "no PriorityClass was found"},
	"full node":     {(*life).fillLastNode, onlyPriority, v1alpha1.ConditionRequestsOmitted, "node node-2 has insufficient memory"},
	"missing class and full node": {func(l *life) {
		l.deletePriorityClass()
		l.fillLastNode()
	}, noDefaults, v1alpha1.ConditionRequestsOmitted, "node node-2 has insufficient memory"},
}

func TestMembersGetTheDefaults(t *testing.T) {
	l := newLifeOnThreeNodes(t)
	l.wantDefaults(bothDefaults, 1)
	if l.events(v1alpha1.EventDefaultOmitted) > 0 {
		l.fatal("an event says that a default was omitted")
	}
}

func TestNewEtcdOmitsHarmfulDefaults(t *testing.T) {
	for name, c := range obstaclesToDefaults {
		t.Run(name, func(t *testing.T) {
			l := newLifeOnThreeNodes(t)
			c.add(l)
			l.wantDefaults(c.want, 1)
			l.wantOmitted(c.condition, c.words)
		})
	}
}

// The members of an earlier release restart once, also if only the last of them has no room for a default.
func TestUpgradeOmitsHarmfulDefaults(t *testing.T) {
	for name, c := range obstaclesToDefaults {
		t.Run(name, func(t *testing.T) {
			l := newLifeOnThreeNodes(t)
			for _, omitted := range []string{v1alpha1.ConditionPriorityOmitted, v1alpha1.ConditionRequestsOmitted} {
				meta.SetStatusCondition(&l.etcd().Status.Conditions, metav1.Condition{Type: omitted, Status: metav1.ConditionTrue})
			}
			l.wantDefaults(noDefaults, 1)
			c.add(l)
			meta.RemoveStatusCondition(&l.etcd().Status.Conditions, v1alpha1.ConditionPriorityOmitted)
			meta.RemoveStatusCondition(&l.etcd().Status.Conditions, v1alpha1.ConditionRequestsOmitted)
			l.r.Images.Agent = "agent:2"
			l.r.memories.Clear()
			l.wantDefaults(c.want, 1)
			l.wantOmitted(c.condition, c.words)
		})
	}
}

func TestLaterObstacleOmitsADefaultOnlyForANewPod(t *testing.T) {
	for name, c := range obstaclesToDefaults {
		for cause, needPod := range map[string]func(*life){
			"deleted pod":    func(l *life) { l.mustDelete(l.pod(2)) },
			"rolling update": (*life).changeTemplate,
		} {
			if cause == "rolling update" && strings.Contains(name, "full node") {
				continue // A successor that is no larger than its predecessor fits.
			}
			t.Run(name+", "+cause, func(t *testing.T) {
				l := newLifeOnThreeNodes(t)
				l.wantDefaults(bothDefaults, 1)
				c.add(l)
				l.r.memories.Clear()
				l.wantDefaults(bothDefaults, 0)
				needPod(l)
				l.passFor(10 * time.Minute)
				l.wantDefaults(c.want, 0)
				l.wantOmitted(c.condition, "The members do not get the default")
			})
		}
	}
}

func TestOnlyTheSpecBringsADefaultBack(t *testing.T) {
	l := newLifeOnThreeNodes(t)
	l.deletePriorityClass()
	l.wantDefaults(onlyRequests, 1)
	l.apiStore.podAdmission = nil
	l.r.memories.Clear()
	l.wantDefaults(onlyRequests, 0)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Pod = &v1alpha1.PodSettings{PriorityClassName: render.PriorityClass} })
	l.wantDefaults(bothDefaults, 1)
	if meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionPriorityOmitted) != nil {
		l.fatal("the condition PriorityOmitted has stayed")
	}
}

func TestDefaultsStayUnlessTheyAreTheCause(t *testing.T) {
	for name, admission := range map[string]func(*corev1.Pod) error{
		"every pod is refused": func(*corev1.Pod) error { return errNoPods },
		"dry runs time out": func(pod *corev1.Pod) error {
			if pod.Spec.PriorityClassName != "" {
				return context.DeadlineExceeded
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLifeOnThreeNodes(t)
			l.apiStore.podAdmission = admission
			l.passFor(5 * time.Minute)
			l.apiStore.podAdmission = nil
			l.wantDefaults(bothDefaults, 1)
		})
	}
}

func TestPolicyForStatefulSetsOmitsADefault(t *testing.T) {
	l := newLifeOnThreeNodes(t)
	l.apiStore.refusesPriority = true
	l.wantDefaults(onlyRequests, 1)
	l.wantOmitted(v1alpha1.ConditionPriorityOmitted, "would refuse the StatefulSet")
}

func TestDefaultRequestsDoNotReplaceThoseOfALimitRange(t *testing.T) {
	for name, before := range map[string]func(*life){
		"new": func(*life) {},
		"after a hibernation": func(l *life) {
			l.passFor(time.Minute)
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(0)) })
			l.passFor(time.Minute)
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(3)) })
		},
		"after a failed dry run": func(l *life) {
			l.apiStore.podAdmission = func(*corev1.Pod) error { return context.DeadlineExceeded }
			l.passFor(time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLifeOnThreeNodes(t)
			before(l)
			l.apiStore.podAdmission = func(pod *corev1.Pod) error {
				if r := &pod.Spec.Containers[0].Resources; r.Requests.Memory().IsZero() {
					r.Requests = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("2Gi")}
				}
				return nil
			}
			l.passFor(10 * time.Minute)
			l.wantDefaults("quorate-etcd 2Gi", 0)
			l.wantOmitted(v1alpha1.ConditionRequestsOmitted, "from a LimitRange")
		})
	}
}

func TestPendingPodWaitsForAnAutoscaler(t *testing.T) {
	l := newLifeOnThreeNodes(t)
	l.wantDefaults(bothDefaults, 1)
	roomy := l.apiStore.spareNodes
	l.fillLastNode()
	l.mustDelete(l.pod(2))
	l.passFor(2 * time.Minute)
	l.apiStore.spareNodes = roomy
	l.passFor(time.Minute)
	l.wantDefaults(bothDefaults, 0)
}

// A quota on requests refuses a container that has none, so omitting them would stop the members that do fit.
func TestQuotaOnRequestsKeepsTheDefault(t *testing.T) {
	l := newLifeOnThreeNodes(t)
	l.limitMemoryRequests("800Mi")
	l.passFor(10 * time.Minute)
	if meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionRequestsOmitted) != nil || len(l.memberPods()) != 2 {
		l.fatal("want two pods with the default requests")
	}
}

func TestRestoreOmitsAHarmfulDefault(t *testing.T) {
	l := settledLife(t, 3)
	l.deletePriorityClass()
	op := l.restore(l.withBackup().add(1, nil))
	l.reconcileRestore(time.Minute + restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
	l.wantDefaults(onlyRequests, 0)
}

func TestDefragmentationOmitsAHarmfulDefault(t *testing.T) {
	l, _ := sparseLife(t, v1alpha1.Defragmentation{})
	l.deletePriorityClass()
	l.passFor(90 * time.Minute)
	l.wantDefragmented(3)
}
