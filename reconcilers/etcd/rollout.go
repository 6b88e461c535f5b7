package etcd

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/conditions"
)

// podState is what the pod of one ordinal shows during a rollout.
type podState struct {
	name string
	// fresh tells that the pod has the present template, or will have it once it is made.
	fresh bool
	// ready is the pod's readiness; serves also counts a member that takes part in the
	// quorum by the live list, and one whose data would be lost with its pod.
	ready, serves bool
	// runs tells that etcd runs in the pod and has not just ended, and down that the pod
	// cannot run as it is. A pod that is neither is on its way.
	runs, down bool
	// held tells that the pod's agent waits for the other members: that says nothing of the
	// template.
	held bool
	// silent is how long the pod has not been ready.
	silent time.Duration
}

// healAfter is how long a pod may take to start, or to find its quorum again, before a
// rollout takes it for one that the changed template may heal.
const healAfter = time.Minute

// standing is what a rollout has to know of the members as a whole.
type standing struct {
	// formed is set once there is a cluster that can be lost, and quorate if the live list
	// shows that it has a quorum.
	formed, quorate bool
}

// nextToHeal decides which pod of an older template is restarted next though it serves
// nothing; -1 for none. The first pod with a template proves it: no second one gets it
// before that. waits names the pod that has yet to become ready with it.
//
// A cluster without a quorum cannot make any pod ready. There it is enough that etcd
// runs in the new pod, for those that cannot run themselves, and for all where no
// cluster has formed yet. A member that runs and only waits for the others is left
// alone: it may be one of the last good ones.
//
// A pod with the template may wait for one that cannot run: etcd lets nobody join while a
// voter is away. That one is restarted then, with the template that is not proved.
func nextToHeal(states []podState, all standing) (next int, waits string) {
	proved, runs, held := false, false, true
	for _, s := range states {
		if !s.fresh {
			continue
		}
		proved, runs = proved || s.ready, runs || s.runs
		if !s.ready && (held || !s.held) { // who waits for others is not the one to name
			waits, held = s.name, held && s.held
		}
	}
	may := func(s podState) bool {
		switch {
		case s.fresh || s.serves:
			return false
		case waits == "" || proved:
			return s.down || all.quorate || !all.formed || s.silent >= healAfter
		}
		return s.down && held || runs && !all.quorate && (s.down || !all.formed)
	}
	if next = slices.IndexFunc(states, func(s podState) bool { return s.down && may(s) }); next < 0 {
		next = slices.IndexFunc(states, may)
	}
	return next, waits
}

// serving is how many ordinals of the StatefulSet have members that are to serve. The pods
// of members that were removed, as the Etcd shrinks, go at the end of that, and nobody waits
// for them meanwhile.
func (c *etcdCycle) serving() int {
	size, op := c.recorded().StatefulSet, c.etcd.Status.ScaleOperation
	if op == nil || op.Type != v1alpha1.ScaleIn || c.view == nil {
		return size
	}
	for size > int(op.To) {
		if _, listed := c.own(size - 1); listed {
			break
		}
		size--
	}
	return size
}

// podStates are those of the ordinals whose members are to serve.
func (c *etcdCycle) podStates() []podState {
	out := make([]podState, c.serving())
	for i := range out {
		pod, m, listed := c.memberAt(i)
		out[i].name = c.names.pod(i)
		if pod == nil || !pod.DeletionTimestamp.IsZero() {
			out[i].fresh = true
			continue
		}
		out[i].fresh = isFresh(pod, c.set)
		out[i].ready, out[i].runs, out[i].silent = ready(pod), c.runs(pod), c.Clock.Since(unreadySince(pod))
		out[i].held = !out[i].ready && c.waitsForOthers(pod)
		out[i].serves = out[i].ready || listed && !m.Learner && m.Started && m.Healthy || c.holdsNeededData(i)
		out[i].down = !out[i].serves && !out[i].runs && (c.troubleOf(pod).text != "" || out[i].silent >= healAfter)
	}
	return out
}

// runs tells whether etcd runs in the pod, and is not just between two of its ends.
func (c *etcdCycle) runs(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		running := s.State.Running
		return s.Name == etcdContainer && running != nil && (s.RestartCount == 0 || c.Clock.Since(running.StartedAt.Time) >= runsLong)
	})
}

// waitsForOthers tells whether the pod's agent has looked at the others for a while, or
// gave up doing so, and has not let etcd start.
func (c *etcdCycle) waitsForOthers(pod *corev1.Pod) bool {
	if is(refusal(pod), "ErrWaited") {
		return true
	}
	return slices.ContainsFunc(pod.Status.InitContainerStatuses, func(s corev1.ContainerStatus) bool {
		return s.Name == prepareContainer && s.State.Running != nil && c.Clock.Since(s.State.Running.StartedAt.Time) >= healAfter
	})
}

func ready(pod *corev1.Pod) bool { return conditions.IsPodReady(pod) }

// unreadySince is when the pod stopped being ready; when it was made, if it never was.
func unreadySince(pod *corev1.Pod) time.Time {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodReady && condition.LastTransitionTime.After(pod.CreationTimestamp.Time) {
			return condition.LastTransitionTime.Time
		}
	}
	return pod.CreationTimestamp.Time
}
