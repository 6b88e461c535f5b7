// Package diagnose explains what is wrong with the cluster of an ExternalEtcd, and what a person can do about it. Each exported method of
// Observed returns one problem, which is zero if the cluster does not have it. The package does no I/O.
//
// A person may run all the steps of a problem in one go, or read the status again after any of them, so every state on the way has steps
// of its own.
package diagnose

import (
	"cmp"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/base/conditions"
)

const (
	// patience is how long a member may be down with a visible cause, such as a crash, before that is a problem.
	patience = 30 * time.Second
	// stableAfter is how long a container has to run until its earlier crashes no longer count.
	stableAfter = time.Minute
	// startTimeout is how long a pod may take to start without a visible cause. Bitnami's readiness probe alone waits for a minute.
	startTimeout = 2 * time.Minute
)

// Observed is what one check has found.
type Observed struct {
	// Object has the status of this check.
	Object *v1alpha1.ExternalEtcd
	Set    *appsv1.StatefulSet
	// Pods are in the order of their ordinals.
	Pods []*corev1.Pod
	PVCs []*corev1.PersistentVolumeClaim
	// Cluster is the list of members on which admission decides.
	Cluster members.Cluster

	// HasMemberList is true if etcd has listed its members in this check. The three fields after it come with that list.
	HasMemberList bool
	PeerURLs      map[v1alpha1.HexID][]string
	Alarms        map[v1alpha1.HexID][]string
	Revision      int64
	// Errors says why a pod has not answered, by the pod's name.
	Errors map[string]error
	// CredentialKeys are the keys in the Secret of spec.credentialsRef.
	CredentialKeys []string

	// Services has those of ServiceNames that could be read.
	Services []Service

	Now time.Time
}

type (
	steps  = []v1alpha1.ProblemStep
	member = v1alpha1.ExternalEtcdMember
	claim  = corev1.PersistentVolumeClaim
)

var do, run = conditions.Do, conditions.Run

func find[T any](all []T, is func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(all, is); i >= 0 {
		return all[i], true
	}
	return found, false
}

func filter[T any](all []T, is func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !is(one) })
}

func namesOf(pods []*corev1.Pod) (names []string) {
	for _, pod := range pods {
		names = append(names, pod.Name)
	}
	return names
}

// named returns a noun with its names, such as "pods a, b".
func named(noun string, names []string) string {
	if len(names) > 1 {
		noun += "s"
	}
	return noun + " " + conditions.List(names, 5)
}

func (o *Observed) pod(name string) *corev1.Pod {
	pod, _ := find(o.Pods, func(pod *corev1.Pod) bool { return pod.Name == name })
	return pod
}

func (o *Observed) memberOf(pod string) (member, bool) {
	return find(o.Object.Status.Members, func(m member) bool { return m.Pod == pod })
}

func (o *Observed) answerOf(pod string) v1alpha1.ExternalEtcdPod {
	answer, _ := find(o.Object.Status.Pods, func(p v1alpha1.ExternalEtcdPod) bool { return p.Name == pod })
	return answer
}

// wantedPods returns the pods that the StatefulSet wants, and that are not being deleted.
func (o *Observed) wantedPods() []*corev1.Pod {
	replicas := members.PodNames(o.Set)
	return filter(o.Pods, func(pod *corev1.Pod) bool { return pod.DeletionTimestamp == nil && slices.Contains(replicas, pod.Name) })
}

func (o *Observed) pvcsOf(pod string) []*claim {
	return filter(o.PVCs, func(pvc *claim) bool {
		return slices.ContainsFunc(o.Set.Spec.VolumeClaimTemplates, func(t claim) bool { return pvc.Name == t.Name+"-"+pod })
	})
}

// healthyPods returns the pods of the healthy voters. The leader is last, because it is the most costly to disturb.
func (o *Observed) healthyPods() (pods []*corev1.Pod) {
	var leader []*corev1.Pod
	for _, pod := range o.Pods {
		if !slices.ContainsFunc(o.Cluster.Members, func(m members.Member) bool { return m.Name == pod.Name && m.Votes && m.IsHealthy }) {
			continue
		}
		if m, _ := o.memberOf(pod.Name); m.Leader {
			leader = append(leader, pod)
		} else {
			pods = append(pods, pod)
		}
	}
	return append(pods, leader...)
}

func (o *Observed) hasLasted(since time.Time, d time.Duration) bool {
	return !since.IsZero() && o.Now.Sub(since) >= d
}

// etcdStatus returns the status of the container that runs etcd.
func etcdStatus(pod *corev1.Pod) corev1.ContainerStatus {
	name := startup.OfPod(pod).Container.Name
	status, _ := find(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Name == name })
	return status
}

// isCrashing reports whether etcd's container has restarted at least so often, and has not run for long since.
func (o *Observed) isCrashing(pod *corev1.Pod, restarts int32) bool {
	status := etcdStatus(pod)
	return status.RestartCount >= restarts && (status.State.Running == nil || !o.hasRunFor(pod, stableAfter))
}

func (o *Observed) hasRunFor(pod *corev1.Pod, d time.Duration) bool {
	running := etcdStatus(pod).State.Running
	return running != nil && o.hasLasted(running.StartedAt.Time, d)
}

// readinessChangedAt returns when a pod last became ready or unready, or else when it was created.
func readinessChangedAt(pod *corev1.Pod) time.Time {
	ready, _ := find(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady })
	return cmp.Or(ready.LastTransitionTime, pod.CreationTimestamp).Time
}
