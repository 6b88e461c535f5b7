package successor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// HarmfulDefaults returns the defaults in p without which more of the members could start, each with an obstacle that it causes.
// An error means that the check could not be made.
func (c *Checker) HarmfulDefaults(ctx context.Context, p render.Params) (map[render.Default]error, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	running, err := c.runningPods(ctx)
	if err != nil {
		return nil, err
	}
	try := func(defaults []render.Default) trial {
		set := c.setWith(p, defaults)
		return trial{defaults, append(c.obstacles(ctx, running, set), c.admitSet(ctx, set))}
	}
	trials := []trial{try(p.Defaults)}
	if trials[0].count() == 0 {
		return nil, nil
	}
	trials = append(trials, parallel.Map(subsetsOf(p.Defaults), try)...)
	for _, t := range trials {
		if i := slices.IndexFunc(t.obstacles, isFailedCall); i >= 0 {
			return nil, t.obstacles[i]
		}
	}
	// A quota may have counted a pod that the check did not know of.
	if now, err := c.runningPods(ctx); err != nil || !slices.EqualFunc(now, running, func(a, b *corev1.Pod) bool { return a.UID == b.UID }) {
		return nil, cmp.Or(err, errors.New("the pods have changed during the check"))
	}
	return blame(trials), nil
}

// SetsRequests reports whether admission gives etcd requests that the spec does not have, as a LimitRange does.
func (c *Checker) SetsRequests(ctx context.Context, p render.Params) (bool, error) {
	next := Of(c.State.Names, c.setWith(p, nil), 0)
	a := c.admit(ctx, next)
	if isFailedCall(a.err) {
		return false, a.err
	}
	return a.err == nil && len(etcdRequestsOf(a.Pod)) > len(etcdRequestsOf(withMutationsOf(nil, next.Pod))), nil
}

func (c *Checker) setWith(p render.Params, defaults []render.Default) *appsv1.StatefulSet {
	p.Defaults = defaults
	return Planned(c.State, p)
}

// admitSet is for policies that check the templates of workloads instead of their pods.
func (c *Checker) admitSet(ctx context.Context, set *appsv1.StatefulSet) error {
	set.Name, set.GenerateName, set.UID = "", set.Name+"-", ""
	if err := c.Client.Create(ctx, set, client.DryRunAll); err != nil {
		return describeRefusal("the StatefulSet", err)
	}
	return nil
}

// runningPods returns the members' and the restores' pods that count against a quota. The cache may lack some.
func (c *Checker) runningPods(ctx context.Context) (running []*corev1.Pod, _ error) {
	var pods corev1.PodList
	own := client.MatchingLabels{render.LabelInstance: c.State.Etcd.Name, render.LabelManagedBy: render.ManagedBy}
	if err := c.Live.List(ctx, &pods, client.InNamespace(c.State.Etcd.Namespace), own); err != nil {
		return nil, fmt.Errorf("list the pods: %w", err)
	}
	for i := range pods.Items {
		if !hasEnded(&pods.Items[i]) {
			running = append(running, &pods.Items[i])
		}
	}
	return running, nil
}

// obstacles has the result of each check in a fixed order, with nil for one that has passed. It checks admission apart from
// the nodes, and each member also by itself, so that an obstacle with another cause, such as a dead node, hides none.
func (c *Checker) obstacles(ctx context.Context, running []*corev1.Pod, set *appsv1.StatefulSet) (results []error) {
	check := func(stopping []*corev1.Pod, starting ...admission) {
		overQuota := c.checkQuotas(ctx, func(quota *corev1.ResourceQuota) error { return checkPodQuota(quota, stopping, starting) })
		results = append(results, cmp.Or(starting[0].err, overQuota), c.checkNodes(ctx, stopping, starting))
	}
	admitted := make([]admission, c.State.Replicas())
	parallel.For(len(admitted), func(i int) { admitted[i] = c.admit(ctx, Of(c.State.Names, set, i)) })
	for _, a := range admitted {
		check(slices.DeleteFunc(slices.Clone(running), func(pod *corev1.Pod) bool { return pod.Name != a.Pod.Name }), a)
	}
	check(running, admitted...)
	return results
}

// isFailedCall relies on refusals being the only obstacles that wrap an error of the API server.
func isFailedCall(result error) bool { return errors.Unwrap(result) != nil && !state.IsRefusal(result) }

// trial has the obstacles to the members' pods with some of the defaults.
type trial struct {
	defaults  []render.Default
	obstacles []error
}

func (t trial) count() int {
	return len(slices.DeleteFunc(slices.Clone(t.obstacles), func(err error) bool { return err == nil }))
}

// subsetsOf returns the proper subsets of one or two defaults, the best one first.
func subsetsOf(defaults []render.Default) [][]render.Default {
	if len(defaults) == 1 {
		return [][]render.Default{nil}
	}
	return [][]render.Default{defaults[:1], defaults[1:], nil}
}

// blame chooses the first of the trials with the fewest obstacles, and returns the defaults that it lacks. Omitting
// all of them is not always best, because a quota or a policy may demand one. The trials are in the order of preference.
func blame(trials []trial) map[render.Default]error {
	best := slices.MinFunc(trials, func(a, b trial) int { return a.count() - b.count() })
	harmful := map[render.Default]error{}
	for _, t := range trials {
		added := slices.DeleteFunc(slices.Clone(t.defaults), func(d render.Default) bool { return slices.Contains(best.defaults, d) })
		if len(added) != 1 || len(t.defaults) != len(best.defaults)+1 {
			continue
		}
		for i, obstacle := range t.obstacles {
			if obstacle != nil && best.obstacles[i] == nil {
				harmful[added[0]] = cmp.Or(harmful[added[0]], obstacle)
			}
		}
	}
	return harmful
}
