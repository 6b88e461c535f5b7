package etcd

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// roll restarts the pods of an older template one at a time: first those that serve
// nothing, which may heal by it, then the others while the rest has a quorum without
// them, the leader last. A pod that does not become ready with the new template ends
// the rollout there.
func (c *etcdCycle) roll(ctx context.Context) error {
	if c.acted || c.set == nil || c.recorded().StatefulSet == 0 {
		return nil
	}
	if c.set.Status.ObservedGeneration != c.set.Generation {
		if c.etcd.Status.ScaleOperation == nil {
			c.rolling, c.doing = true, "The StatefulSet was changed; which pods are of an older template is not known yet."
		}
		return nil
	}
	if len(c.outdated(c.podStates())) > 0 {
		// A cache may not have heard yet of a pod that somebody else has just deleted.
		if err := c.readPods(ctx, c.Live); err != nil {
			return err
		}
	}
	states := c.podStates()
	next, waits := nextToHeal(states, standing{
		formed: c.etcd.Status.ClusterID != "", quorate: c.view != nil && guard.CountOf(c.view.Members).Quorate(),
	})
	old := c.outdated(states)
	if len(old) == 0 {
		c.lastOne(waits)
		return nil
	}
	c.rolling = true
	if waits, err := c.untouched(ctx); err != nil || waits {
		return err
	}
	if c.etcd.Status.ClusterID == "" && c.isRelaxingAffinity() {
		// No pod with the new template could be scheduled beside these, and there is no data yet.
		if i := slices.IndexFunc(old, func(i int) bool { return requiresOwnNode(c.podOf(i)) }); i >= 0 {
			next = old[i]
		}
	}
	switch {
	case next >= 0:
		return c.restarted(c.podOf(next), c.deleteExactly(ctx, c.podOf(next)))
	case waits != "":
		c.doing = c.waitingFor(waits)
		c.AgainWithin(busy)
		return nil
	case c.view == nil: // whom the quorum can miss is not known
		c.AgainWithin(busy)
		return nil
	}
	return c.rollNext(ctx, old)
}

// outdated are the ordinals whose pods are of an older template.
func (c *etcdCycle) outdated(states []podState) (old []int) {
	for i, s := range states {
		if !s.fresh {
			old = append(old, i)
		}
	}
	return old
}

// lastOne keeps the Etcd from being called ready before the pod that was restarted last
// is: its member may answer before that. Nobody waits for the pods of an Etcd at rest.
func (c *etcdCycle) lastOne(waits string) {
	if waits == "" || c.etcd.Status.ScaleOperation != nil || c.gone() {
		return
	}
	replaced := false
	for i := range c.recorded().StatefulSet {
		pod := c.podOf(i)
		replaced = replaced || pod != nil && !pod.DeletionTimestamp.IsZero() && !isFresh(pod, c.set)
	}
	if replaced || !isTrue(c.etcd, v1alpha1.ConditionReady) {
		c.rolling, c.doing = true, "Pod "+waits+" was restarted and is waited for."
		c.AgainWithin(busy)
	}
}

// waitingFor says why nobody else gets the changed template, and the way out.
func (c *etcdCycle) waitingFor(name string) string {
	why, disk := "", ""
	if ordinal, own := c.ordinalOf(name); own {
		why = c.podTrouble(ordinal)
		if pod := c.podOf(ordinal); pod != nil && c.crash(pod) != "" && c.dispensable(ordinal) {
			disk = "; if the member's disk is, replace it: " + c.deleteCommand(ordinal)
		}
	}
	return fmt.Sprintf("A changed template is rolled out; %s is waited for%s. No other pod gets the template before that one is ready: if the template is at fault, correct it%s.", name, why, disk)
}

// rollNext restarts a pod that serves, the leader's last.
func (c *etcdCycle) rollNext(ctx context.Context, old []int) error {
	if old = slices.DeleteFunc(old, c.holdsNeededData); len(old) == 0 {
		c.doing = "The rollout waits until the members with Terminating PVCs are replaced."
		return nil
	}
	pod, member, _ := c.memberAt(old[0])
	for _, ordinal := range old {
		if p, m, _ := c.memberAt(ordinal); !m.Leader {
			pod, member = p, m
			break
		}
	}
	if safe, why := guard.MayRestart(c.view.Members, member.ID); !safe {
		c.doing = fmt.Sprintf("Pod %s is not restarted for a changed template yet: %s.", pod.Name, why)
		c.AgainWithin(busy)
		return nil
	}
	if member.Leader && c.yield(ctx, member) {
		return nil
	}
	return c.evict(ctx, pod)
}

// yield moves leadership off a member before its restart, and tells whether the pod
// has to wait for that.
func (c *etcdCycle) yield(ctx context.Context, leader guard.Member) bool {
	to, ok := guard.Successor(c.view.Members, []guard.Member{leader})
	if !ok {
		return false
	}
	c.handOver(ctx, leader, to)
	return true
}

// evictionTimeout is shorter than the 10 s after which the API server, while it has not
// looked at a changed budget yet, lets client-go ask again by itself.
const evictionTimeout = 5 * time.Second

// evict restarts a pod that serves, so that every budget has its say. Our own lets none of
// one or two members go, ever, and the API server evicts no pod that two budgets cover: there
// the pod is deleted once the budgets that count spare one.
func (c *etcdCycle) evict(ctx context.Context, pod *corev1.Pod) error {
	budgets, err := c.budgetsOf(ctx, *pod)
	if err != nil {
		return err
	}
	size := c.recorded().StatefulSet
	few := guard.Quorum(size) == size
	if few {
		budgets = slices.DeleteFunc(budgets, c.isOwn)
	}
	if few || len(budgets) > 1 {
		if i := slices.IndexFunc(budgets, sparesNobody); i >= 0 {
			c.doing = fmt.Sprintf("Pod %s is not restarted for a changed template yet: PodDisruptionBudget %s lets no pod go. Let it spare one, or delete the pod yourself.", pod.Name, budgets[i].Name)
			c.AgainWithin(busy)
			return nil
		}
		return c.restarted(pod, c.deleteExactly(ctx, pod))
	}
	ctx, cancel := context.WithTimeout(ctx, evictionTimeout)
	defer cancel()
	err = c.Client.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name},
		DeleteOptions: &metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(pod.UID))},
	})
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return c.restarted(pod, nil)
	}
	c.doing = fmt.Sprintf("Pod %s is not restarted for a changed template yet, since it is not evicted: %s.", pod.Name, oneLine(err))
	c.AgainWithin(busy)
	return nil
}

// restarted tells of a pod that was deleted for a changed template.
func (c *etcdCycle) restarted(pod *corev1.Pod, err error) error {
	c.acted = true
	c.AgainWithin(busy)
	if err == nil {
		c.Inform(v1alpha1.EventPodRestarted, fmt.Sprintf("Pod %s is restarted for a changed template.", pod.Name))
	}
	return err
}
